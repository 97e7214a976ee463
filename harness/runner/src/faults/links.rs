//! Link faults. They are rules of the proxies, and the counters of the links are the evidence.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ordalia_nemesis::{CutMode, Link, LinkChange, LinkState, Outcome, compose};
use serde_json::{Value, json};

use crate::network::proxy::{LinkCounters, Mode, Network, ProxyError, Rule};
use crate::target::Transport;

/// The change of one fault on one link, and the counters when it began.
#[derive(Clone, Copy, Debug)]
struct Change {
    change: LinkChange,
    before: LinkCounters,
}

/// Injects link faults.
pub(super) struct Links<'a> {
    network: Option<&'a Network>,
    transport: Transport,
    changes: Mutex<BTreeMap<Link, BTreeMap<u64, Change>>>,
}

impl<'a> Links<'a> {
    pub(super) fn new(network: Option<&'a Network>, transport: Transport) -> Self {
        Self { network, transport, changes: Mutex::default() }
    }

    /// Applies a change to links. The rule is active when this returns. Whether it was effective is known when it
    /// ends.
    pub(super) fn change(&self, fault: u64, links: &[Link], change: LinkChange) -> Outcome {
        let Some(network) = self.network else { return Outcome::failed("there are no proxies in this test") };
        let links = existing(network, links);
        let mut changes = self.lock();
        for link in &links {
            let before = network.counters(link.from, link.to).unwrap_or_default();
            changes.entry(*link).or_default().insert(fault, Change { change, before });
            if let Err(error) = apply(network, self.transport, *link, &changes) {
                return Outcome::failed(&error);
            }
            // Messages that were in transit before the rule do not count.
            let before = network.counters(link.from, link.to).unwrap_or_default();
            changes.entry(*link).or_default().insert(fault, Change { change, before });
        }
        Outcome { evidence: json!({"links": links.len(), "rule": change}), ..Outcome::default() }
    }

    /// Takes the change back. The counters show whether it was effective.
    pub(super) fn restore(&self, fault: u64, links: &[Link], change: LinkChange) -> Outcome {
        let Some(network) = self.network else { return Outcome::failed("there are no proxies in this test") };
        let mut changes = self.lock();
        let mut seen = Vec::new();
        for link in &existing(network, links) {
            let after = network.counters(link.from, link.to).unwrap_or_default();
            if let Some(begun) = changes.entry(*link).or_default().remove(&fault) {
                seen.push((*link, begun.before, after));
            }
            if let Err(error) = apply(network, self.transport, *link, &changes) {
                return Outcome::failed(&error);
            }
        }
        if seen.is_empty() {
            // There are no links between these nodes.
            return Outcome::default();
        }
        evaluate(change, self.transport, &seen)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Link, BTreeMap<u64, Change>>> {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The links of the list that exist. Nodes that never exchange messages have none.
fn existing(network: &Network, links: &[Link]) -> Vec<Link> {
    links.iter().copied().filter(|link| network.counters(link.from, link.to).is_ok()).collect()
}

/// Sets the rule of a link from the changes of all current faults.
fn apply(
    network: &Network,
    transport: Transport,
    link: Link,
    changes: &BTreeMap<Link, BTreeMap<u64, Change>>,
) -> Result<(), ProxyError> {
    let current: Vec<LinkChange> =
        changes.get(&link).into_iter().flat_map(BTreeMap::values).map(|change| change.change).collect();
    let mut state = compose(&current);
    if transport == Transport::Datagrams && state.cut.take().is_some() {
        state.loss = 1.0;
    }
    network.set_rule(link.from, link.to, rule(&state))
}

/// The proxy's rule for the state of a link.
fn rule(state: &LinkState) -> Rule {
    Rule {
        mode: match state.cut {
            None => Mode::Pass,
            Some(CutMode::Drop) => Mode::Drop,
            Some(CutMode::Reject) => Mode::Reject,
        },
        delay: Duration::from_millis(state.delay_ms),
        jitter: Duration::from_millis(state.jitter_ms),
        loss: state.loss,
        duplicate: state.duplicate,
        reorder: state.reorder,
        bandwidth: state.bandwidth,
        jam: Duration::from_millis(state.jam_ms),
        held_types: state.held_types,
        replay: state.replay,
    }
}

/// Whether a change was effective, according to the counters. A cut was effective if none of its links delivered
/// anything, a loss if a message was lost, and so on. Without traffic, the result is unknown.
fn evaluate(
    change: LinkChange,
    transport: Transport,
    seen: &[(Link, LinkCounters, LinkCounters)],
) -> Outcome {
    let grown = |counter: fn(&LinkCounters) -> u64| -> u64 {
        seen.iter().map(|(_, before, after)| counter(after).saturating_sub(counter(before))).sum()
    };
    let delivered = grown(|counters| counters.delivered_messages);
    let offered = grown(|counters| counters.offered_messages);
    let (name, effective) = match change {
        // Messages that were delayed before the cut still arrive.
        LinkChange::Cut(_) if transport == Transport::Datagrams => {
            ("cut", (delivered == 0 || grown(|counters| counters.dropped_messages) > 0).then_some(true))
        }
        LinkChange::Cut(_) => ("cut", Some(grown(|counters| counters.delivered_bytes) == 0)),
        LinkChange::Loss(_) => ("lost", affected(grown(|counters| counters.dropped_messages), offered)),
        LinkChange::Duplicate(_) => {
            ("doubled", affected(grown(|counters| counters.duplicated_messages), offered))
        }
        LinkChange::Reorder(_) => {
            ("overtaken", affected(grown(|counters| counters.reordered_messages), offered))
        }
        LinkChange::Replay(_) => {
            ("replayed", affected(grown(|counters| counters.duplicated_messages), offered))
        }
        // Rare types may not appear at all.
        LinkChange::Hold(_) => {
            ("held", seen.iter().any(|(.., after)| after.held_messages > 0).then_some(true))
        }
        LinkChange::Delay { .. } | LinkChange::Bandwidth(_) | LinkChange::Jam { .. } => {
            ("shaped", affected(grown(|counters| counters.offered_bytes), offered))
        }
    };
    let per_link = seen.iter().map(|(link, before, after)| {
        json!({
            "link": link.to_string(),
            "delivered_before": before.delivered_messages,
            "delivered_after": after.delivered_messages,
            "dropped": after.dropped_messages.saturating_sub(before.dropped_messages),
            "duplicated": after.duplicated_messages.saturating_sub(before.duplicated_messages),
            "reordered": after.reordered_messages.saturating_sub(before.reordered_messages),
        })
    });
    let evidence = json!({
        "kind": name, "delivered": delivered, "offered": offered, "links": Value::from_iter(per_link),
    });
    Outcome { effective, evidence, error: None }
}

/// Whether a fault affected a message. With few messages and no effect the result is unknown, because that may be
/// chance.
pub(super) fn affected(count: u64, offered: u64) -> Option<bool> {
    const MIN_MESSAGES: u64 = 200;
    match count {
        0 if offered < MIN_MESSAGES => None,
        0 => Some(false),
        _ => Some(true),
    }
}

#[cfg(test)]
mod tests {
    use ordalia_node::NodeId;

    use super::*;

    fn seen(before: u64, after: u64) -> Vec<(Link, LinkCounters, LinkCounters)> {
        let counters = |delivered_messages| LinkCounters {
            delivered_messages,
            delivered_bytes: delivered_messages,
            ..LinkCounters::default()
        };
        vec![(Link { from: NodeId::new(1), to: NodeId::new(2) }, counters(before), counters(after))]
    }

    #[test]
    fn a_cut_that_delivers_a_message_is_not_effective() {
        let cut = LinkChange::Cut(CutMode::Drop);
        assert_eq!(evaluate(cut, Transport::Lines, &seen(7, 7)).effective, Some(true));
        assert_eq!(evaluate(cut, Transport::Lines, &seen(7, 8)).effective, Some(false));
    }

    #[test]
    fn a_type_that_did_not_appear_is_no_evidence() {
        let mut seen = seen(7, 800);
        assert_eq!(evaluate(LinkChange::Hold(3), Transport::Lines, &seen).effective, None);
        seen[0].2.held_messages = 1;
        assert_eq!(evaluate(LinkChange::Hold(3), Transport::Lines, &seen).effective, Some(true));
    }

    #[test]
    fn without_traffic_the_effect_of_a_loss_is_unknown() {
        assert_eq!(evaluate(LinkChange::Loss(0.5), Transport::Lines, &seen(7, 7)).effective, None);
        assert_eq!(affected(0, 1000), Some(false));
        assert_eq!(affected(3, 10), Some(true));
    }
}
