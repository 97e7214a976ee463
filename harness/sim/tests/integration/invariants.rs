//! Invariants of nodes: they hold for the durable state after a crash, and a violation ends the run.

#[allow(dead_code, reason = "shared with other tests")]
use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_history::verdict::{Budget, Verdict};
use ordalia_nemesis::{Kill, Schedule, Targets, TimedFault};
use ordalia_node::{
    Body, Effects, Env, GlobalClusterState, Input, Invariant, InvariantInfo, Node, NodeConfig, NodeGroup,
    NodeId, NodeInfo, RecoveredState, StartError, Status,
};
use ordalia_sim::{RecordingOptions, SimRun, SimSettings, simulate};
use ordalia_store::plan::Concurrency;

use crate::toy::Writes;

/// A node that counts its ticks on disk.
#[derive(Debug)]
struct Ticks {
    count: u64,
    is_forgetful: bool,
    /// Whether the invariant panics when it sees this node.
    is_fatal: bool,
    /// Whether the node asserts what is not true.
    is_wrong: bool,
}

impl Ticks {
    fn set_timer(out: &mut Effects<Self>) {
        out.set_timer(0, Duration::from_millis(5));
    }
}

impl Node for Ticks {
    type Message = ();
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo =
        NodeInfo { name: "ticks", about: "for tests", supports: &[], options: &[], bugs: &[] };
    const POINTS: &[&str] = &["a tick", "a tock"];

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<u64>,
        _: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Self::set_timer(out);
        let count = disk.records.last().copied().unwrap_or_default();
        let [is_forgetful, is_fatal, is_wrong] =
            ["forgetful", "fatal", "wrong"].map(|bug| config.has_bug(bug));
        Ok(Self { count, is_forgetful, is_fatal, is_wrong })
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        if matches!(input, Input::Timer(_)) {
            env.reachable("a tick");
            env.sometimes("ten ticks", self.count == 10);
            env.sometimes("a million ticks", self.count == 1_000_000);
            if self.is_wrong && self.count == 20 {
                env.unreachable("twenty ticks", "the count is 20");
            }
            Self::set_timer(out);
            self.count += 1;
            if self.is_forgetful { out.write_behind(self.count) } else { out.persist(self.count) }
        }
    }

    fn status(&self) -> Status {
        Status { role: "leader".to_owned(), ..Status::default() }
    }

    fn groups(nodes: u16, _: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        NodeGroup::all_leaderless(nodes)
    }

    fn invariants() -> Vec<Invariant<Self>> {
        let info = InvariantInfo {
            name: "never-back",
            source: "this test",
            about: "no count goes back",
            otherwise: "a tick is counted twice",
        };
        let mut counts: BTreeMap<NodeId, u64> = BTreeMap::new();
        let reaches = InvariantInfo { name: "counts-far", about: "every count reaches 1,000", ..info };
        let counts_far = Invariant::eventually(reaches, |cluster: &dyn GlobalClusterState<Self>| {
            cluster
                .nodes()
                .find(|(_, node)| node.count < 1_000)
                .map_or(Ok(()), |(id, _)| Err(format!("{id} is behind")))
        });
        vec![
            counts_far,
            Invariant::new(info, move |cluster: &dyn GlobalClusterState<Self>, changed| {
                assert_eq!(cluster.size(), 3);
                let Some(node) = cluster.node(changed) else { return Ok(()) };
                assert!(!node.is_fatal, "the count is {}", node.count);
                let before = counts.insert(changed, node.count).unwrap_or_default();
                if node.count >= before {
                    return Ok(());
                }
                Err(format!("{changed} has counted to {}, and had counted to {before}", node.count))
            }),
        ]
    }
}

fn settings(bugs: &[&str]) -> SimSettings {
    let kill = |at_ms| TimedFault::new(at_ms, 300, Kill { targets: Targets::Nodes(vec![NodeId::new(2)]) });
    let bugs = bugs.iter().map(|bug| (*bug).to_owned()).collect();
    let mut settings = SimSettings::under(Schedule::new(3, None, vec![kill(500), kill(1_000)]));
    settings.plan.bugs = bugs;
    settings.plan.concurrency = Some(Concurrency::Total(1));
    settings.plan.time_limit = Some(Duration::from_secs(2));
    settings.plan.client_timeout = Some(Duration::from_millis(50));
    settings
}

fn run(settings: &SimSettings) -> SimRun {
    simulate::<Ticks>(settings, &Writes, RecordingOptions::default())
}

#[test]
fn persisted_state_survives_every_crash() {
    let run = run(&settings(&[]));
    assert_eq!(run.info.findings, []);
    assert_eq!((run.info.invariants.len(), run.info.phases.len()), (2, 3));
}

#[test]
fn what_must_happen_eventually_has_the_time_limit_of_liveness() {
    let run = run(&settings(&[]).with_plan(|plan| plan.liveness = Some(Duration::from_millis(100))));
    assert_eq!(run.info.findings[0].property, "counts-far");
}

#[test]
fn a_violation_is_found_at_the_crash_and_ends_the_run() {
    let settings = settings(&["forgetful"]);
    let run = run(&settings);
    let violation = &run.info.findings[0];
    assert_eq!(
        (violation.property.as_str(), violation.time_ns().unwrap() / 1_000_000),
        ("never-back", 500),
        "{violation:?}"
    );
    assert!(violation.sentence().contains("n2 has counted to 0, and had counted to "), "{violation:?}");
    assert_eq!(run.info.phases.len(), 1, "nothing is healed after it");
    let verdict = run.judge(&settings, &Writes, &Budget::default()).unwrap();
    let invalid: Vec<&String> = verdict
        .checkers
        .iter()
        .filter(|(_, judgement)| judgement.valid == Verdict::Invalid)
        .map(|(name, _)| name)
        .collect();
    assert_eq!(invalid, ["never-back"], "{verdict:?}");
}

#[test]
fn a_run_without_invariants_is_not_ended() {
    let run = run(&settings(&["forgetful"]).with_plan(|plan| plan.no_invariants = true));
    assert_eq!((run.info.invariants.len(), run.info.phases.len()), (0, 3));
}

#[test]
fn an_invariant_that_panics_is_a_finding_of_the_harness() {
    let run = run(&settings(&["fatal"]));
    let finding = &run.info.findings[0];
    assert_eq!((finding.property.as_str(), finding.kind.as_str()), ("harness", "invariant-panicked"));
    assert!(
        finding.sentence().contains("the never-back check itself failed, not the target: it panicked at "),
        "{finding:?}"
    );
    assert!(finding.sentence().ends_with(": the count is 0"), "{finding:?}");
}

#[test]
fn a_run_says_what_was_never_reached_and_ends_at_what_must_not_be() {
    let correct = run(&settings(&[])).info;
    let missing: Vec<_> = correct.assertions.missing().collect();
    assert_eq!(missing, [("a million ticks", "never true"), ("a tock", "never reached")]);
    let settings = settings(&["wrong"]);
    let run = run(&settings);
    let finding = &run.info.findings[0];
    assert_eq!((finding.property.as_str(), finding.kind.as_str()), ("assertions", "twenty ticks"));
    assert!(finding.sentence().ends_with(": the count is 20"), "{finding:?}");
    let verdict = run.judge(&settings, &Writes, &Budget::default()).unwrap();
    assert_eq!(verdict.checkers["assertions"].valid, Verdict::Invalid);
    let unchecked = self::run(&settings.with_plan(|plan| plan.no_invariants = true));
    assert_eq!(unchecked.info.findings, []);
}
