//! Derives the kinds of test from the faults that a target tolerates.
//!
//! Each tolerated fault belongs to a [`Scenario`], so a fault kind that is added to Ordalia or declared in a target file is
//! tested without a change here.

use std::time::Duration;

use ordalia_nemesis::{FaultKind, Preset};
use ordalia_store::plan::FailoverExpectation;

use super::allowed::ToleratedFaults;
use crate::run::fitting::expects_failover;

/// The faults that end a process. The first one that a target tolerates leads its scenario.
const RESTARTS: [&str; 4] = ["kill", "power-loss", "restart-all", "crash"];
/// Stalls of single threads, which widen the races of a steady load.
pub(crate) const STALLS: &str = "pause:thread";
/// The disk errors after which a process may keep running.
pub(crate) const TRANSIENT_DISK_ERRORS: [&str; 4] =
    ["disk:failed-write", "disk:failed-sync", "disk:brief-full", "disk:short-write"];

/// The clean restarts at the moments that a restart under load does not cover.
pub(crate) const CLEAN_RESTARTS: [&str; 2] = ["upgrade:idle-restart", "upgrade:early-restart"];
/// The faults on the sockets of the clients.
const CLIENT_FAULTS: [&str; 5] = [
    "client-cut:lost-response",
    "client-cut:partial-response",
    "client-cut:reset",
    "client-cut:slow",
    "client-cut:one",
];
/// A cut of a link that carries traffic. In many topologies, most links carry none.
const BUSY_LINK: &str = "partition:busy";

/// The damage to stored data that a target file declares with its `[disk]` table.
pub(super) const CORRUPTION: &str = "disk:flip";

/// A power loss that waits until a file grows, which takes large values.
const FILE_GROWTH: &str = "power-loss:growth";

/// The longest failover or recovery of a system that gets all dense presets, and gets them first.
const MAX_DENSE_TIME: Duration = Duration::from_secs(4);
/// The longest failover or recovery of a system on which dense presets are cheap, and need not wait for each recovery.
const MAX_QUICK_TIME: Duration = Duration::from_secs(1);
/// The number of tests with rounds that a quick system gets before a search can be valid.
const FIRST_ROUNDS_TESTS: usize = 8;

/// One kind of test. Faults are named as in `--faults`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Scenario {
    /// The name in the output of a search.
    pub name: String,
    pub focus: Focus,
    /// The faults that each of its tests has.
    pub needs: Vec<String>,
    /// The faults that its tests take turns to add.
    pub adds: Vec<String>,
    /// The faults that may run in the background of its tests, because they take no node away.
    pub companions: Vec<String>,
    /// Its share of the tests, relative to the other scenarios.
    pub weight: u64,
    /// The number of tests that it gets in the first round, before its magnitudes grow.
    pub first_tests: usize,
    /// Whether a search must run it to be valid.
    pub is_required: bool,
    /// Whether its first test comes after all tests that a valid verdict needs.
    pub can_wait: bool,
}

/// What the tests of a scenario exercise, which determines the magnitudes that grow from one test to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Focus {
    /// Replication and failover.
    Protocol,
    /// As many elections as possible. Nothing grows, because large values and volumes would leave time for few rounds.
    Elections,
    /// Recovery, with many faults. The first test has small values, which allow a high rate.
    DenseStorage,
    /// Recovery, with large values and volumes from the first test on.
    Storage,
    /// Recovery from faults that need many writes, each of several pages.
    MultiPage,
    /// Recovery from a compaction, in a system that compacts its files only when it holds a lot of data.
    Compaction,
    /// Processes that grow old under a steady load.
    Age,
    /// Nodes that stay away for a long time.
    Outage,
}

impl Scenario {
    /// Creates an optional scenario without further faults.
    pub fn new(name: &str, focus: Focus, needs: &[&str]) -> Self {
        Self {
            name: name.to_owned(),
            focus,
            needs: needs.iter().map(|name| (*name).to_owned()).collect(),
            adds: Vec::new(),
            companions: Vec::new(),
            weight: 1,
            first_tests: 1,
            is_required: false,
            can_wait: false,
        }
    }

    /// The only scenario of a test whose `faults` the user has chosen.
    pub fn given(faults: Option<&str>) -> Self {
        let has_rounds = faults.is_some_and(|list| list.split(',').any(|name| name == Preset::Rounds.name()));
        Self::new("given", if has_rounds { Focus::Elections } else { Focus::DenseStorage }, &[])
    }

    fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Lets the tests add the `candidates` that are `tolerated`.
    fn adding(self, candidates: &[&str], tolerated: &[String]) -> Self {
        let adds = candidates.iter().map(|name| (*name).to_owned());
        Self {
            adds: adds.filter(|name| tolerated.contains(name) && !self.needs.contains(name)).collect(),
            ..self
        }
    }
}

/// Returns the scenarios of a cluster, in the order in which a search first runs them.
pub(super) fn scenarios(allowed: &ToleratedFaults<'_>) -> Vec<Scenario> {
    let plan = allowed.plan;
    let slowest = plan.failover_time.and_then(FailoverExpectation::time).max(plan.recovery_time);
    let tolerated = allowed.names();
    let mut companions = allowed.custom_events();
    companions.extend(tolerated.iter().filter(|name| *name == FaultKind::Clock.name()).cloned());

    let mut dense = dense(allowed, slowest);
    let mut sparse = sparse(allowed, &tolerated);
    add_companions(&mut sparse, &companions);
    // Only a quick system can follow a dense preset and its companions at once.
    if slowest <= Some(MAX_QUICK_TIME) {
        add_companions(&mut dense, &companions);
    }

    // Dense presets find the most bugs, but take minutes on a slow system.
    if slowest > Some(MAX_DENSE_TIME) { [sparse, dense].concat() } else { [dense, sparse].concat() }
}

fn add_companions(scenarios: &mut [Scenario], companions: &[String]) {
    for scenario in scenarios {
        if !matches!(scenario.focus, Focus::Age | Focus::Outage) {
            scenario.companions =
                companions.iter().filter(|name| !scenario.needs.contains(name)).cloned().collect();
        }
    }
}

/// One scenario for each preset that suits the cluster. `slowest` is its failover or recovery time.
fn dense(allowed: &ToleratedFaults<'_>, slowest: Option<Duration>) -> Vec<Scenario> {
    let is_slow = slowest > Some(MAX_DENSE_TIME);
    let fails_over = allowed.plan.failover_time != Some(FailoverExpectation::Never)
        && expects_failover(&allowed.cluster.under_test.groups, allowed.cluster.is_external);
    let is_quick = slowest <= Some(MAX_QUICK_TIME);
    let mut weight = if is_quick { 2 } else { 1 };
    // A cluster without failover has about half of the presets, so each gets twice the tests.
    if !fails_over && allowed.nodes > 1 {
        weight *= 2;
    }
    let has_rounds = fails_over && allowed.has(Preset::Rounds.name());
    let begins_with_rounds = has_rounds && !is_slow;
    let presets = [
        (Preset::Rounds, Focus::Elections, has_rounds, if is_slow { 2 } else { 4 * weight }),
        (Preset::Churn, Focus::Protocol, !begins_with_rounds, weight),
        (Preset::Blackouts, Focus::DenseStorage, !is_slow, weight),
        (Preset::CrashPoints, Focus::DenseStorage, true, weight),
        // Rounds find most of the same bugs, so the disks come first.
        (Preset::Churn, Focus::Protocol, begins_with_rounds, weight),
        (Preset::SplitChange, Focus::Protocol, true, 1),
        (Preset::Triggers, Focus::Protocol, true, 1),
    ];

    let mut scenarios = Vec::new();
    for (preset, focus, is_suitable, weight) in presets {
        if is_suitable && allowed.has(preset.name()) {
            let first_tests = match preset {
                Preset::Rounds if is_quick => FIRST_ROUNDS_TESTS,
                // Elections and snapshot transfers have more crash points than one test can reach.
                Preset::CrashPoints if is_quick && fails_over => 2,
                // Without rounds, only these tests interrupt a request that spans several nodes.
                Preset::Churn | Preset::Blackouts if is_quick && !fails_over && allowed.nodes > 1 => 3,
                _ => 1,
            };
            // Each election of a slow system takes seconds, so its rounds get only the time that the required tests leave.
            let is_required = preset != Preset::Rounds || !is_slow;
            scenarios.push(Scenario {
                weight,
                first_tests,
                is_required,
                ..Scenario::new(preset.name(), focus, &[preset.name()])
            });
        }
    }
    scenarios
}

/// The scenarios with one or two faults at a time. Together they have all `tolerated` faults.
fn sparse(allowed: &ToleratedFaults<'_>, tolerated: &[String]) -> Vec<Scenario> {
    let mut scenarios = storage(allowed, tolerated);

    // These tests have no restart, which could repair what a partition has broken.
    let links =
        Vec::from_iter(allowed.kinds.iter().filter(|kind| kind.is_of_links()).map(|kind| kind.name()));
    if let Some(main) = first_allowed(allowed, &["partition"]).or_else(|| first_allowed(allowed, &links)) {
        let scenario = Scenario::new("network", Focus::Protocol, &[main]).required();
        scenarios.push(scenario.adding(&[&links[..], &["pause"]].concat(), tolerated));
    }

    scenarios.extend(events(allowed));

    let stalls = Vec::from_iter(allowed.has_optional(STALLS).then_some(STALLS));
    // Without other nodes, races between threads are the only concurrency that there is.
    let weight = if allowed.nodes == 1 { 4 } else { 1 };
    scenarios.push(Scenario { weight, ..Scenario::new("steady", Focus::Age, &stalls).required() });
    if allowed.has("kill") && CLEAN_RESTARTS.iter().all(|name| allowed.has_optional(name)) {
        scenarios.push(Scenario::new("clean-restarts", Focus::DenseStorage, &CLEAN_RESTARTS).required());
    }
    scenarios.extend(client_faults(allowed));
    if allowed.has(BUSY_LINK) {
        scenarios.push(Scenario::new("busy-links", Focus::Protocol, &[BUSY_LINK]));
    }

    for name in tolerated.iter().map(String::as_str) {
        if !RESTARTS.contains(&name) && !links.contains(&name) {
            // It costs less to cover a fault in a test that is required anyway.
            let can_wait = scenarios
                .iter()
                .any(|other| other.is_required && other.adds.iter().any(|added| added == name));
            scenarios.push(Scenario { can_wait, ..led_by(name, tolerated) });
        }
    }
    if let Some(main) = first_allowed(allowed, &[Preset::Blackouts.name(), "power-loss"]) {
        scenarios
            .push(Scenario { can_wait: true, ..Scenario::new("compaction", Focus::Compaction, &[main]) });
    }

    // Long outages are optional, so they come last. But roles depend on each other in ways that no other scenario tests, and
    // the wait for a stuck one can take minutes.
    if allowed.cluster.under_test.groups.len() > 1 {
        scenarios.splice(..0, outages(allowed));
    } else {
        scenarios.extend(outages(allowed).map(|scenario| Scenario { can_wait: true, ..scenario }));
    }
    scenarios
}

fn first_allowed<'n>(allowed: &ToleratedFaults<'_>, names: &[&'n str]) -> Option<&'n str> {
    names.iter().copied().find(|name| allowed.has(name))
}

/// The scenarios in which nodes recover from their files.
fn storage(allowed: &ToleratedFaults<'_>, tolerated: &[String]) -> Vec<Scenario> {
    let mut scenarios = Vec::new();
    if let Some(main) = first_allowed(allowed, &RESTARTS) {
        let scenario = Scenario::new("restarts", Focus::Storage, &[main]).required();
        scenarios.push(scenario.adding(&[&RESTARTS[..], &["partition"]].concat(), tolerated));
    }

    let mut needs =
        Vec::from_iter(TRANSIENT_DISK_ERRORS.into_iter().filter(|name| allowed.has_optional(name)));
    if !needs.is_empty() && allowed.has("power-loss") {
        // The damage of a mishandled error shows only after a restart.
        needs.push("power-loss");
        scenarios.push(Scenario::new("disk-errors", Focus::MultiPage, &needs).required());
    }
    if declares_corruption(allowed) {
        scenarios.push(Scenario::new("corruption", Focus::DenseStorage, &[CORRUPTION]).required());
    }
    if allowed.has(FILE_GROWTH) {
        scenarios.push(Scenario::new("file-growth", Focus::MultiPage, &[FILE_GROWTH]));
    }
    scenarios
}

/// Whether the target claims to tolerate damage to its stored data.
pub(super) fn declares_corruption(allowed: &ToleratedFaults<'_>) -> bool {
    allowed.variants().get(FaultKind::Disk.name()).into_iter().flatten().any(|name| name == CORRUPTION)
}

/// The scenario of a fault that leads no other scenario. There it meets partitions and restarts.
fn led_by(name: &str, tolerated: &[String]) -> Scenario {
    if name == FaultKind::Disk.name() {
        return Scenario::new(name, Focus::MultiPage, &[name]).adding(&["power-loss", "kill"], tolerated);
    }
    Scenario::new(name, Focus::Protocol, &[name]).adding(&["partition", "kill"], tolerated)
}

/// The scenario with the target's one-off events, such as shard moves, and no fault that takes a node away. During such a fault,
/// a system rejects most administrative operations. `None` if the target has no events.
fn events(allowed: &ToleratedFaults<'_>) -> Option<Scenario> {
    let needs = allowed.custom_events();
    // The second test gets the workload with the requests that the first one lacks.
    let scenario = Scenario { needs, first_tests: 2, ..Scenario::new("events", Focus::Protocol, &[]) };
    (!scenario.needs.is_empty()).then(|| scenario.required())
}

/// The scenario with faults on client connections. `None` unless the nodes are local, because a proxy changes their address.
fn client_faults(allowed: &ToleratedFaults<'_>) -> Option<Scenario> {
    let info = allowed.target.info();
    let is_possible = info.site.is_here() && CLIENT_FAULTS.iter().all(|name| allowed.has_optional(name));
    // The built-in clients never retry, so without a client library only the nodes are tested.
    let scenario = Scenario::new("client-faults", Focus::Protocol, &CLIENT_FAULTS);
    is_possible.then_some(Scenario { is_required: info.has_client_programs, ..scenario })
}

/// The scenario in which nodes stay away for long. `None` if nothing could notice that.
fn outages(allowed: &ToleratedFaults<'_>) -> Option<Scenario> {
    if allowed.nodes < 2 && !allowed.target.info().has_client_programs {
        return None;
    }
    // The nodes of one role depend on another role as a whole. Replicas depend on each other, and most of all on their leader.
    let groups = &allowed.cluster.under_test.groups;
    let names: Vec<String> = if groups.len() > 1 {
        groups
            .iter()
            .flat_map(|group| ["kill", "partition"].map(|kind| format!("{kind}:{}:all", group.name)))
            .collect()
    } else {
        ["partition:leader", "kill:one", "partition:one", "pause:one"].map(str::to_owned).into()
    };
    let adds = Vec::from_iter(names.into_iter().filter(|name| allowed.has(name)));
    (!adds.is_empty()).then(|| Scenario { adds, ..Scenario::new("long-outage", Focus::Outage, &[]) })
}
