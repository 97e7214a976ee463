//! The states of nodes over time: role and term, killed or paused.

use std::collections::BTreeMap;

use ordalia_history::{FaultEffect, FaultPhase};
use ordalia_node::NodeId;
use ordalia_store::record::{FaultRecord, StatusSample};

/// The state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The node reported this role.
    Role(String),
    /// The node did not report its status, and no fault explains that.
    Silent,
    /// The node was paused by a fault.
    Paused,
    /// The node was killed by a fault.
    Killed,
}

/// A span in which a node's state and term did not change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    /// The start of the segment, in nanoseconds since the start of the load.
    pub start_ns: u64,
    /// The end of the segment, in nanoseconds since the start of the load.
    pub end_ns: u64,
    /// The node's state.
    pub state: State,
    /// The node's term, if it has one.
    pub term: Option<u64>,
}

/// A span in which a fault kept a node from running.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outage {
    /// The node that the fault stopped.
    pub node: NodeId,
    /// Whether the node was killed or paused.
    pub state: State,
    /// When the fault took effect.
    pub start_ns: u64,
    /// When the fault was healed, or the end of the run.
    pub end_ns: u64,
}

/// A span in which a node reported that it was the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leadership {
    /// The node that was the leader.
    pub node: NodeId,
    /// The term, if there is one.
    pub term: Option<u64>,
    /// The first sample in which it was the leader.
    pub start_ns: u64,
    /// The time of the next sample in which the node was not the leader.
    pub end_ns: u64,
}

/// The outages that faults caused, in the order of the faults' records.
pub(crate) fn outages(records: &[FaultRecord], end_ns: u64) -> Vec<Outage> {
    let started = records.iter().rev().filter(|record| record.phase == FaultPhase::Started);
    let started_ns: BTreeMap<u64, u64> = started.map(|record| (record.fault, record.time)).collect();
    let mut outages = Vec::new();
    for fault in FaultRecord::windows(records) {
        let state = match fault.kills_at_start() {
            true => State::Killed,
            false if fault.has(FaultEffect::Pauses) => State::Paused,
            false => continue,
        };
        let start_ns = started_ns.get(&fault.fault).copied().unwrap_or(fault.start_ns);
        let end_ns = fault.end_ns.unwrap_or(end_ns);
        let nodes = fault.nodes.iter().filter_map(|node| node.parse().ok());
        outages.extend(nodes.map(|node| Outage { node, state: state.clone(), start_ns, end_ns }));
    }
    outages
}

/// The states of one node over the run: its status samples, replaced by its outages.
///
/// A sample is valid until the next one. Before the first sample there is no state.
pub(crate) fn segments(
    node: NodeId,
    samples: &[StatusSample],
    outages: &[Outage],
    end_ns: u64,
) -> Vec<Segment> {
    let mut reported: Vec<Segment> = Vec::new();
    for sample in samples.iter().filter(|sample| sample.node == node) {
        let (state, term) = match &sample.status {
            Some(status) => (State::Role(status.role.clone()), status.term),
            None => (State::Silent, None),
        };
        if let Some(last) = reported.last_mut() {
            last.end_ns = sample.time;
            if last.state == state && last.term == term {
                continue;
            }
        }
        reported.push(Segment { start_ns: sample.time, end_ns: sample.time, state, term });
    }
    if let Some(last) = reported.last_mut() {
        last.end_ns = end_ns.max(last.start_ns);
    }
    let own = outages.iter().filter(|outage| outage.node == node);
    own.fold(reported, overlay)
}

/// Replaces the part of the segments that an outage covers.
fn overlay(mut segments: Vec<Segment>, outage: &Outage) -> Vec<Segment> {
    let first = segments.partition_point(|segment| segment.end_ns < outage.start_ns);
    let touched =
        first..first + segments[first..].partition_point(|segment| segment.start_ns <= outage.end_ns);
    let mut kept = Vec::new();
    for segment in &segments[touched.clone()] {
        if segment.start_ns < outage.start_ns {
            let end_ns = segment.end_ns.min(outage.start_ns);
            kept.push(Segment { end_ns, ..segment.clone() });
        }
        if segment.end_ns > outage.end_ns {
            let start_ns = segment.start_ns.max(outage.end_ns);
            kept.push(Segment { start_ns, ..segment.clone() });
        }
    }
    let start_ns = outage.start_ns;
    let end_ns = outage.end_ns;
    kept.push(Segment { start_ns, end_ns, state: outage.state.clone(), term: None });
    kept.sort_by_key(|segment| segment.start_ns);
    segments.splice(touched, kept);
    segments
}

/// The spans in which a node was the leader.
pub(crate) fn leaderships(node: NodeId, segments: &[Segment]) -> Vec<Leadership> {
    let leads = |segment: &&Segment| matches!(&segment.state, State::Role(role) if role == "leader");
    let leadership = |segment: &Segment| Leadership {
        node,
        term: segment.term,
        start_ns: segment.start_ns,
        end_ns: segment.end_ns,
    };
    segments.iter().filter(leads).map(leadership).collect()
}

/// The terms in which more than one node reported that it was the leader, with those nodes.
pub(crate) fn terms_with_several_leaders(leaderships: &[Leadership]) -> Vec<(u64, Vec<NodeId>)> {
    let mut by_term: BTreeMap<u64, Vec<NodeId>> = BTreeMap::new();
    for leadership in leaderships {
        let Some(term) = leadership.term else { continue };
        let nodes = by_term.entry(term).or_default();
        if !nodes.contains(&leadership.node) {
            nodes.push(leadership.node);
        }
    }
    by_term.into_iter().filter(|(_, nodes)| nodes.len() > 1).collect()
}

#[cfg(test)]
mod tests {
    use ordalia_node::Status;
    use serde_json::json;

    use super::*;

    fn sample(time: u64, node: u16, role: &str, term: u64) -> StatusSample {
        let status = Status { role: role.into(), term: Some(term), ..Status::default() };
        StatusSample { time, node: NodeId::new(node), status: Some(status), pid: None }
    }

    fn record(time: u64, phase: FaultPhase, resolved: serde_json::Value) -> FaultRecord {
        let kind = "kill".into();
        let label = "kill n1".into();
        let effective = None;
        let error = None;
        let evidence = ordalia_nemesis::Evidence::default();
        FaultRecord {
            time,
            fault: 4,
            kind,
            phase,
            label,
            effects: Vec::new(),
            resolved,
            effective,
            evidence,
            error,
        }
    }

    fn spans(segments: &[Segment]) -> Vec<(u64, u64, &str)> {
        let name = |state: &State| match state {
            State::Role(role) if role == "leader" => "leader",
            State::Role(_) => "other",
            State::Silent => "silent",
            State::Paused => "paused",
            State::Killed => "killed",
        };
        segments.iter().map(|s| (s.start_ns, s.end_ns, name(&s.state))).collect()
    }

    #[test]
    fn equal_samples_are_merged_and_outages_replace_them() {
        let n1 = NodeId::new(1);
        let mut samples =
            vec![sample(0, 1, "follower", 1), sample(10, 1, "leader", 2), sample(20, 1, "leader", 2)];
        samples.push(StatusSample { time: 30, node: n1, status: None, pid: None });
        samples.push(sample(50, 1, "follower", 3));
        let kill = json!({"kill": ["n1"]});
        let records = [
            record(23, FaultPhase::Start, kill),
            record(25, FaultPhase::Started, json!(null)),
            record(45, FaultPhase::Healed, json!(null)),
        ];
        let outages = outages(&records, 60);
        assert_eq!(outages, [Outage { node: n1, state: State::Killed, start_ns: 25, end_ns: 45 }]);
        let segments = segments(n1, &samples, &outages, 60);
        assert_eq!(
            spans(&segments),
            [(0, 10, "other"), (10, 25, "leader"), (25, 45, "killed"), (45, 50, "silent"), (50, 60, "other")]
        );
        let leaderships = leaderships(n1, &segments);
        assert_eq!((leaderships[0].start_ns, leaderships[0].end_ns, leaderships[0].term), (10, 25, Some(2)));
    }

    #[test]
    fn a_fault_of_an_unknown_kind_is_an_outage_by_its_effects() {
        let started = record(5, FaultPhase::Started, json!({"pause": ["n2"]}));
        let outages = outages(
            &[FaultRecord { kind: "freeze".into(), effects: vec![FaultEffect::Pauses], ..started }],
            9,
        );
        assert_eq!((outages[0].state.clone(), outages[0].end_ns), (State::Paused, 9));
    }

    #[test]
    fn two_leaders_in_one_term_are_found() {
        let led =
            |node, term| Leadership { node: NodeId::new(node), term: Some(term), start_ns: 0, end_ns: 1 };
        let found = terms_with_several_leaders(&[led(1, 2), led(2, 3), led(1, 3), led(1, 3)]);
        assert_eq!(found, [(3, vec![NodeId::new(2), NodeId::new(1)])]);
    }
}
