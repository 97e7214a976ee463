//! Describes what happened in each round of a run.

use std::ops::Range;

use ordalia_history::FaultPhase;
use ordalia_node::NodeId;
use serde::Deserialize;

use super::{Round, Series};
use crate::fault::clause::named;
use crate::fault::label::{links_label, sides};
use crate::{CutMode, FaultRecord, Injection, Link, LinkChange, Schedule, TimedFault};

/// A round that started during a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlayedRound {
    /// The round's faults.
    pub round: Round,
    /// When the round's partition started, in nanoseconds since the start of the load.
    pub start_ns: u64,
    /// When the partition was healed. `None` if the run ended first.
    pub end_ns: Option<u64>,
    /// What happened: `n2 lost power and restarted; n2 and n3 ran without n1 until n3 became the leader`.
    pub description: String,
}

impl PlayedRound {
    /// Returns the rounds that most likely caused a finding that spans `finding_ns`. They come from the first series
    /// that overlaps the finding, or else from the last series before it. Rounds that started after the finding are
    /// omitted.
    pub fn leading_to(all_series: &[Vec<Self>], finding_ns: Range<u64>) -> &[Self] {
        let mut latest: &[Self] = &[];
        for series in all_series {
            let earlier = &series[..series.partition_point(|round| round.start_ns <= finding_ns.end)];
            let Some(last) = earlier.last() else { break };
            latest = earlier;
            if last.end_ns.is_none_or(|end_ns| end_ns >= finding_ns.start) {
                break;
            }
        }
        latest
    }
}

impl Schedule {
    /// Returns the rounds in `series` that started, according to a run's fault records.
    pub fn played_rounds(&self, series: &Series, records: &[FaultRecord]) -> Vec<PlayedRound> {
        series.rounds.iter().filter_map(|round| self.played_round(round, records)).collect()
    }

    fn played_round(&self, round: &Round, records: &[FaultRecord]) -> Option<PlayedRound> {
        let record = |position: usize, phase| {
            records.iter().find(|record| record.fault == position as u64 && record.phase == phase)
        };
        let injection =
            |position| Injection::deserialize(&record(position, FaultPhase::Start)?.resolved).ok();
        let Injection::Links { links, change } = injection(round.partition)? else { return None };
        let heal = record(round.partition, FaultPhase::Heal);

        let mut clauses = Vec::from_iter(
            round.companions.iter().filter_map(|position| injection(*position)).map(companion),
        );
        let partition = &self.faults[round.partition];
        clauses.extend(backlog(partition, &links));
        clauses.push(format!("{} {}", connected(&links), ending(partition, heal)));
        match change {
            LinkChange::Cut(CutMode::Discard) => clauses.push("messages across the cut were lost".to_owned()),
            LinkChange::Cut(CutMode::Abandon) => clauses.push("messages across the cut came late".to_owned()),
            _ => {}
        }
        Some(PlayedRound {
            round: round.clone(),
            start_ns: record(round.partition, FaultPhase::Start)?.time,
            end_ns: heal.map(|heal| heal.time),
            description: clauses.join("; "),
        })
    }
}

fn companion(injection: Injection) -> String {
    match injection {
        Injection::Kill(nodes) => format!("{} was killed and restarted", named(&nodes)),
        Injection::PowerLoss { nodes, .. } => format!("{} lost power and restarted", named(&nodes)),
        Injection::Links { links, change: LinkChange::Delay { delay_ms, .. } } if has_one_sender(&links) => {
            format!("messages from {} took {delay_ms} ms longer", links[0].from)
        }
        other => other.clause(&Default::default()),
    }
}

/// Describes the extra client requests sent at the start of a round. Returns `None` unless there are several and they
/// go to a leader in the minority, which cannot commit them.
fn backlog(partition: &TimedFault, cut: &[Link]) -> Option<String> {
    let leader = partition.leader?;
    let [_, excluded] = sides_by_size(cut)?;
    (excluded.contains(&leader) && partition.requests > 1)
        .then(|| format!("{leader} was sent up to {} requests", partition.requests))
}

fn has_one_sender(links: &[Link]) -> bool {
    links.first().is_some_and(|first| links.iter().all(|link| link.from == first.from))
}

/// Returns both sides of a cut, larger side first, or `None` unless the cut splits the cluster in two.
fn sides_by_size(cut: &[Link]) -> Option<[Vec<NodeId>; 2]> {
    let ([near, far], true) = sides(cut)? else { return None };
    Some(if near.len() >= far.len() { [near, far] } else { [far, near] })
}

fn connected(cut: &[Link]) -> String {
    match sides_by_size(cut) {
        Some([quorum, excluded]) => format!("{} ran without {}", named(&quorum), named(&excluded)),
        None => format!("links were cut ({})", links_label(cut)),
    }
}

/// Describes how a round ended, given its `heal` record.
fn ending(partition: &TimedFault, heal: Option<&FaultRecord>) -> String {
    let Some(heal) = heal else { return "until the run ended".to_owned() };
    let Some(until) = &partition.until else { return format!("for {} ms", partition.for_ms) };
    let Some(node) = heal.evidence.trigger_node() else {
        return match until.trigger.as_str() {
            TimedFault::NEW_LEADER => "(no new leader was elected)".to_owned(),
            TimedFault::ACKNOWLEDGED if until.count == 1 => "(no write was acknowledged)".to_owned(),
            trigger if until.count == 1 => format!("({trigger} did not fire)"),
            trigger => format!("({trigger} fired fewer than {} times)", until.count),
        };
    };

    let event = match (until.trigger.as_str(), until.count) {
        (TimedFault::NEW_LEADER, _) => format!("{node} became the leader"),
        (TimedFault::ACKNOWLEDGED, 1) => format!("{node} acknowledged a write"),
        (TimedFault::ACKNOWLEDGED, count) => format!("{count} writes were acknowledged, the last by {node}"),
        (TimedFault::DISK_WRITE, 1) => format!("{node} wrote to its disk"),
        (TimedFault::DISK_WRITE, count) => format!("{count} disk writes had occurred, the last on {node}"),
        (trigger, _) => format!("{node} fired {trigger}"),
    };
    match until.delay_ms {
        0 => format!("until {event}"),
        delay_ms => format!("until {delay_ms} ms after {event}"),
    }
}
