//! `leader`: clients query each node for the cluster's leader.
//!
//! Every response contains a leader and its epoch (a term, view or ballot), and no epoch may have two
//! leaders. A partitioned node may report the leader of an old epoch, and a node with no known leader rejects
//! the request. Once all faults are healed, all nodes must report the same leader, and that leader must
//! respond.
//!
//! To test elections among the clients of a coordination service, use the `election` workload.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::wording::listed;
use ordalia_checker::{
    Budget, Checker, CheckerInfo, HistoryView, Judgement, Metric, MetricInputs, MetricUnit, Verdict, message,
    models, wording,
};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::{Operation, Outcome, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode};
use ordalia_vocabulary::leader::{LeaderRequest, LeaderResponse};
use serde_json::json;

use crate::shared::averages::mean;
use crate::shared::outages::Outages;
use crate::shared::settings::{retried, with_general};

/// The name on the command line. The only operation has the same name.
pub(crate) const NAME: &str = "leader";

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = LeaderRequest::TYPES;

/// The value of the final reads, by which the checker finds them.
const FINALLY: &str = "finally";

/// The checker of this workload.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: "same-leader",
    about: "once all faults are healed, all nodes report the same leader, and that leader responds",
    make: |_| Box::new(SameLeader),
}];

/// The `leader` workload.
pub struct Leader(pub WorkloadSettings);

fn ask(value: Value) -> Op {
    Op { f: NAME, key: None, value }
}

impl Workload for Leader {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        self.0.paced(generators::repeat(ask(Value::Null)))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::each_thread(|_| retried(ask(FINALLY.into()))))
    }

    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&LeaderRequest::ClusterLeader)
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.response() {
            Some(LeaderResponse::ClusterLeaderOk { leader, epoch }) => Completion::ok(json!([epoch, leader])),
            None => Completion::unread(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default().expecting([NAME]);
        with_general(vec![models::Leader.checker(), Box::new(SameLeader)], stats)
    }
}

/// Once all faults are healed, all nodes report the same leader, and that leader responds.
///
/// Only nodes with clients are checked: there may be more nodes than clients, or a leader that accepts no
/// clients.
struct SameLeader;

impl Checker for SameLeader {
    fn name(&self) -> &str {
        "same-leader"
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        let last: Vec<&Operation> =
            history.operations.iter().filter(|operation| operation.input == FINALLY).collect();
        let named_leader = |operation: &&Operation| {
            Some((operation.node.clone()?, operation.output.get(1)?.as_str()?.to_owned()))
        };
        let answered = last.iter().filter(|operation| operation.outcome == Outcome::Ok);
        let named: BTreeMap<_, String> = answered.filter_map(named_leader).collect();
        judgement.detail("named_by", &named);
        let leaders: BTreeSet<&str> = named.values().map(String::as_str).collect();
        if leaders.is_empty() {
            judgement.observed_nothing("no node reported a leader after all faults were healed");
        }
        if leaders.len() > 1 {
            let responses =
                named.iter().map(|(node, leader)| message!("{} reports {leader}", wording::node(node)));
            let reason = message!(
                "the nodes disagree on the leader after all faults were healed: {}",
                listed(responses)
            );
            judgement.broken("several-leaders", reason);
        }
        for leader in leaders {
            let mut own =
                last.iter().filter(|operation| operation.node.as_deref() == Some(leader)).peekable();
            if own.peek().is_some() && !own.any(|operation| runs(operation)) {
                judgement.broken(
                    "dead-leader",
                    message!("{} is reported as the leader but does not respond", wording::node(leader)),
                );
            }
        }
        judgement
    }

    /// A node is without a leader if it knows none, or one that is down. Each new epoch is an election.
    fn metrics(&self, run: &MetricInputs<'_>) -> Vec<Metric> {
        let outages = Outages::new(&run.history.events);
        let is_without = |read: &Operation| {
            read.output[1].as_str().is_none_or(|leader| outages.kill(leader, read.invoked_ns).is_some())
        };
        let without_ms =
            mean(run.load(NAME).filter(|read| runs(read)).map(is_without)) * run.load_ns as f64 / 1e6;
        let epochs: BTreeSet<u64> = run.load(NAME).filter_map(|read| read.output[0].as_u64()).collect();
        let messages = run.messages_per(epochs.len().saturating_sub(1), |sent| sent.election);
        vec![
            Metric::cost(
                "leaderless_ms",
                "time without a leader per fault",
                MetricUnit::Milliseconds,
                without_ms / outages.all.len() as f64,
            ),
            Metric::cost("messages_per_election", "messages per election", MetricUnit::Count, messages),
        ]
    }
}

/// Whether the node responded, even if it knows of no leader.
fn runs(read: &Operation) -> bool {
    read.outcome == Outcome::Ok || read.has_error(ErrorCode::TemporarilyUnavailable.name())
}

#[cfg(test)]
mod tests {
    use ordalia_checker::History;
    use ordalia_history::{Event, EventType, OpError, Process};

    use super::*;

    /// Checks final reads: each has a node, and the leader that it named or `None` if it did not answer.
    fn judged(responses: &[(&str, Option<&str>)]) -> (Verdict, Vec<String>) {
        let event = |kind, node: &str, value, error| Event {
            index: 0,
            time: 0,
            process: Process::Client(0),
            kind,
            f: NAME.into(),
            key: None,
            value,
            error,
            node: Some(node.into()),
            intended: None,
        };
        let read_events = |(node, leader): &(&str, Option<&str>)| {
            let end = match leader {
                Some(leader) => event(EventType::Ok, node, json!([7, leader]), None),
                None => {
                    event(EventType::Fail, node, FINALLY.into(), Some(OpError::new("connection-refused")))
                }
            };
            [event(EventType::Invoke, node, FINALLY.into(), None), end]
        };
        let events =
            responses.iter().flat_map(read_events).zip(0..).map(|(event, index)| Event { index, ..event });
        let history = History::new(events.collect()).unwrap();
        let judgement = SameLeader.check(&history, &Budget::default());
        (judgement.valid, judgement.kinds().into_iter().map(str::to_owned).collect())
    }

    #[test]
    fn nodes_must_agree_on_a_leader_that_answers() {
        assert_eq!(judged(&[("n1", Some("n2")), ("n2", Some("n2"))]), (Verdict::Valid, vec![]));
        assert_eq!(judged(&[("n1", Some("n3"))]).0, Verdict::Valid, "no client read from n3");
        assert_eq!(judged(&[]).0, Verdict::Unknown);
        let several = vec!["several-leaders".to_owned()];
        assert_eq!(judged(&[("n1", Some("n1")), ("n2", Some("n2"))]), (Verdict::Invalid, several));
        let dead = vec!["dead-leader".to_owned()];
        assert_eq!(judged(&[("n2", None), ("n1", Some("n2"))]), (Verdict::Invalid, dead));
    }
}
