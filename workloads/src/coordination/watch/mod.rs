//! Watches: clients write to a few nodes and read the logs of their persistent watches on those nodes.
//!
//! In the final phase, each client first waits to reconnect to its own node, because other nodes hold
//! different watches. It reads the logs to ensure that its watches are set, and then writes. Finally, it
//! reads the logs once per second for a while, which keeps its session open and allows time for the last
//! changes to be reported.

mod checker;

use ordalia_checker::{Budget, Checker, CheckerInfo, CheckerScope, FindingCollector, HistoryView, Judgement};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Thread, Workload, WorkloadSettings};
use ordalia_history::Event;
use ordalia_history::verdict::Finding;
use ordalia_judge::Stats;
use ordalia_node::Body;
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse};
use ordalia_vocabulary::recipes::{RecipeRequest, RecipeResponse};
use serde_json::json;

use crate::sensors::checkers::SessionExpiryChecker;
use crate::shared::keys::{Keys, OperationSampler, key, keyed, owner};
use crate::shared::settings::{has_elements, key_text, request_key, with_general};

/// The checker of persistent watches.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: "watch-log",
    about: "an agent's persistent watch reports every change in order and within the time limit",
    make: |_| Box::new(checker::Watch::default()),
}];

/// The percentage of writes.
const WRITES: u32 = 35;

/// How often each client reads its logs at the end, and the pause between reads. Together this is longer than a change
/// may take to be reported.
const FINAL_READS: u64 = 8;
const PAUSE_NS: u64 = 1_000_000_000;

/// The `watch` workload.
pub struct Watch {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Watch {
    /// Creates the workload. Each node receives only a few operations, because every log lists all of the
    /// node's changes.
    pub fn new(settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, keys: Keys::new(3, 400, settings) }
    }
}

/// `sessions-kept`, for systems with sessions. An installed system's watches need no session, and its nodes
/// record no events. In both cases, `watch-log` provides the evidence that watches work.
#[derive(Default)]
struct AnySessionsKept(SessionExpiryChecker);

impl Checker for AnySessionsKept {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn is_about_time(&self, finding: &Finding) -> bool {
        self.0.is_about_time(finding)
    }

    fn scope(&self) -> CheckerScope {
        self.0.scope()
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        if history.operations.iter().any(|operation| operation.f == "session") {
            return self.0.judge(history, budget);
        }
        let mut findings = FindingCollector::new(&[]);
        findings.detail("sessions", 0_usize);
        findings.conclude()
    }
}

/// Generates the operations of one thread.
struct Client(OperationSampler);

impl ClientGenerator for Client {
    fn next(&mut self, _: Option<&Event>) -> Option<Op> {
        let (number, choice) = self.0.operation();
        if choice >= WRITES {
            return Some(keyed("watch_log", number));
        }
        let value = self.0.fresh();
        Some(Op { f: "write", key: Some(key(number)), value })
    }
}

/// The write of a thread after all have read their logs, to one of the last nodes.
fn last_write(last: std::ops::Range<u64>, thread: Thread) -> Op {
    let number = last.start + thread as u64 % last.end.saturating_sub(last.start).max(1);
    Op { f: "write", key: Some(key(number)), value: json!(format!("{thread}.last")) }
}

impl Workload for Watch {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        self.settings.paced(self.keys.begin().clients(self.settings.seed, Client))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let last = self.keys.last();
        Box::new(generators::each_thread(move |thread| {
            let round = |last: std::ops::Range<u64>| -> Vec<Box<dyn Generator>> {
                vec![
                    Box::new(generators::ops(last.map(|number| keyed("watch_log", number)))),
                    Box::new(generators::sleep(PAUSE_NS)),
                ]
            };
            let mut phases: Vec<Box<dyn Generator>> = vec![Box::new(generators::sleep(PAUSE_NS))];
            phases.extend(round(last.clone()));
            phases.push(Box::new(generators::ops(std::iter::once(last_write(last.clone(), thread)))));
            phases.extend((0..FINAL_READS).flat_map(|_| round(last.clone())));
            generators::phases(phases)
        }))
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        match op.f {
            "write" => Body::new(&CoordinationRequest::SimpleSet {
                path: format!("/w/{}", key_text(op)),
                value: op.value.clone(),
            }),
            _ => Body::new(&RecipeRequest::WatchLog { key: request_key(op), owner: owner(process) }),
        }
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        if op.f == "write" {
            return match reply.response() {
                Some(CoordinationResponse::SetDone { stat }) => Completion::ok(stat.version.into()),
                _ => Completion::without_response(op, reply),
            };
        }
        match reply.response() {
            Some(RecipeResponse::Seen { versions }) => {
                Completion::ok(json!({"owner": request.get("owner"), "versions": versions}))
            }
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["write", "watch_log"])
            .observing(&["write"], |operation| has_elements(&operation.output["versions"]));
        with_general(vec![Box::new(checker::Watch::default()), Box::new(AnySessionsKept::default())], stats)
    }
}

#[cfg(test)]
mod tests {
    use ordalia_checker::{History, Verdict};

    use super::*;

    #[test]
    fn a_system_without_sessions_has_none_to_keep() {
        let history = History::new(Vec::new()).unwrap();
        let verdict = |checker: &dyn Checker| checker.check(&history, &Budget::default()).valid;
        assert_eq!(verdict(&SessionExpiryChecker::default()), Verdict::Unknown);
        assert_eq!(verdict(&AnySessionsKept::default()), Verdict::Valid);
    }
}
