//! The links between nodes.
//!
//! A link is a connection: messages arrive in order, unless a fault reorders them. A cut link holds its messages
//! until it is healed, like a TCP connection behind a firewall that drops packets. If the connection is reset
//! instead, the messages are lost. A link of limited bandwidth has a queue. Its messages are sent when they are due,
//! or at once when the limit is removed. Messages of a held type, and copies that are to be delivered again, wait until
//! the fault ends.

use std::collections::{BTreeMap, VecDeque};

use ordalia_nemesis::{CutMode, Link, LinkChange, LinkState, compose};
use ordalia_node::{MessageTypes, NodeId};

use crate::Latency;
use crate::late::{LateMessages, Retention};
use crate::rng::Rng;

/// The maximum number of messages that a cut link holds. Beyond that, the oldest is dropped.
const HELD: usize = 4096;

/// A link keeps copies to deliver again only up to this number of held messages. So they are old ones.
const REPLAYED: usize = 16;

/// The size of a message on the wire without its body, in bytes.
const ENVELOPE: u64 = 40;

/// The state of a link.
#[derive(Debug)]
struct Connection<M> {
    changes: BTreeMap<u64, LinkChange>,
    state: LinkState,
    /// What the faults that end at a trigger keep. They are not in `changes`.
    late: BTreeMap<u64, LateMessages<M>>,
    /// Whether there is any fault.
    is_faulty: bool,
    /// The types of its messages, while some are held.
    types: MessageTypes,
    /// The arrival of the last message. No later message overtakes it.
    last_ns: u64,
    /// When the last queued message will be sent, if the bandwidth is limited.
    busy_until_ns: u64,
    /// How long the link carries nothing from its next message on.
    jam_ns: u64,
    held: VecDeque<(u64, M)>,
    /// Messages that wait because the bandwidth is limited, with the time at which each is due.
    queued: VecDeque<(u64, u64, M)>,
    sent: u64,
    delivered: u64,
    affected: u64,
}

impl<M> Default for Connection<M> {
    fn default() -> Self {
        Self {
            changes: BTreeMap::new(),
            state: LinkState::default(),
            late: BTreeMap::new(),
            is_faulty: false,
            types: MessageTypes::default(),
            last_ns: 0,
            busy_until_ns: 0,
            jam_ns: 0,
            held: VecDeque::new(),
            queued: VecDeque::new(),
            sent: 0,
            delivered: 0,
            affected: 0,
        }
    }
}

/// How a message is delivered.
#[derive(Debug)]
pub(crate) enum Delivery<M> {
    /// The message arrives at this time.
    At(u64, M),
    /// The message arrives twice, at these times.
    Twice([u64; 2], M),
    /// The message waits in the link's queue. If it is the first there, this has the time at which it is due.
    Queued(Option<u64>),
    /// The message is lost, or held by a cut link.
    NotSent,
}

/// All links.
#[derive(Debug)]
pub(crate) struct Network<M> {
    nodes: usize,
    connections: Vec<Connection<M>>,
    latency: Latency,
    pub(crate) rng: Rng,
}

impl<M: Clone> Network<M> {
    pub(crate) fn new(nodes: u16, latency: Latency, rng: Rng) -> Self {
        let nodes = usize::from(nodes);
        let connections = (0..nodes * nodes).map(|_| Connection::default()).collect();
        Self { nodes, connections, latency, rng }
    }

    fn at(&self, link: Link) -> usize {
        link.from.index() * self.nodes + link.to.index()
    }

    /// Sends a message. `json` gives its text, for faults that depend on its size or type. `number` is kept with a held
    /// or queued message.
    #[inline]
    pub(crate) fn send(
        &mut self,
        link: Link,
        now_ns: u64,
        number: u64,
        message: M,
        json: impl Fn(&M) -> Vec<u8>,
    ) -> Delivery<M> {
        let at = self.at(link);
        let connection = &mut self.connections[at];
        connection.sent += 1;
        if connection.is_faulty {
            return self.send_under_faults(link, now_ns, number, message, json);
        }
        let arrival_ns = now_ns.saturating_add(self.rng.latency(self.latency));
        connection.last_ns = connection.last_ns.max(arrival_ns);
        connection.delivered += 1;
        Delivery::At(connection.last_ns, message)
    }

    fn send_under_faults(
        &mut self,
        link: Link,
        now_ns: u64,
        number: u64,
        message: M,
        json: impl Fn(&M) -> Vec<u8>,
    ) -> Delivery<M> {
        let at = self.at(link);
        let connection = &mut self.connections[at];
        let rng = &mut self.rng;

        // A cut that drops packets holds the message, because TCP would send it again. A cut that rejects them loses it.
        let state = connection.state;
        match state.cut {
            Some(CutMode::Reject) => {
                connection.affected += 1;
                return Delivery::NotSent;
            }
            Some(_) => return connection.hold(number, message),
            None => {}
        }

        // Faults that select single messages may keep this one for later.
        if connection.offer_to_late(number, &message, &json, rng) == Retention::Original {
            return Delivery::NotSent;
        }
        if state.held_types != 0 && connection.types.is_selected(&json(&message), state.held_types) {
            return connection.hold(number, message);
        }

        if rng.chance(state.loss) {
            connection.affected += 1;
            return Delivery::NotSent;
        }

        // A replay keeps a copy, and the original travels on.
        if connection.held.len() < REPLAYED && rng.chance(state.replay) {
            connection.hold(number, message.clone());
        }

        // On a link of limited bandwidth, the message waits in a queue.
        match state.bandwidth {
            Some(rate) => {
                let bytes = ENVELOPE + json(&message).len() as u64;
                connection.enqueue(now_ns, rate, number, bytes, message)
            }
            None => self.forward(link, now_ns, message),
        }
    }

    /// Sends a message that is neither held, lost nor queued.
    pub(crate) fn forward(&mut self, link: Link, now_ns: u64, message: M) -> Delivery<M> {
        let at = self.at(link);
        let connection = &mut self.connections[at];
        let rng = &mut self.rng;
        let state = connection.state;
        let mut arrival_ns = now_ns.saturating_add(rng.latency(self.latency));
        if connection.is_faulty {
            arrival_ns = connection.delay(arrival_ns, rng);
        }
        if rng.chance(state.reorder) {
            // Delayed, so that later messages overtake it.
            connection.affected += 1;
            arrival_ns = arrival_ns.saturating_add(1_000_000 + rng.up_to(50_000_000));
        } else {
            arrival_ns = arrival_ns.max(connection.last_ns);
            connection.last_ns = arrival_ns;
        }
        connection.delivered += 1;
        if rng.chance(state.duplicate) {
            connection.affected += 1;
            let second_ns = arrival_ns.saturating_add(rng.latency(self.latency));
            return Delivery::Twice([arrival_ns, second_ns], message);
        }
        Delivery::At(arrival_ns, message)
    }

    /// Removes the messages that are due from a link's queue, and returns the time at which the next one is due.
    pub(crate) fn take_due(&mut self, link: Link, now_ns: u64) -> (Vec<(u64, M)>, Option<u64>) {
        let at = self.at(link);
        let queued = &mut self.connections[at].queued;
        let count = queued.iter().take_while(|(due_ns, ..)| *due_ns <= now_ns).count();
        let due: Vec<(u64, M)> =
            queued.drain(..count).map(|(_, number, message)| (number, message)).collect();
        // If nothing is due, this event belongs to a queue that was cleared. The current queue has its own event.
        let next_ns = if count > 0 { queued.front().map(|(due_ns, ..)| *due_ns) } else { None };
        (due, next_ns)
    }

    /// Applies the change of a fault to a link.
    pub(crate) fn change(&mut self, link: Link, fault: u64, change: LinkChange) {
        let at = self.at(link);
        let connection = &mut self.connections[at];
        connection.changes.insert(fault, change);
        connection.compose();
        if let LinkChange::Jam { jam_ms, .. } = change {
            connection.jam_ns = jam_ms.saturating_mul(1_000_000);
        }
        if connection.state.cut.is_some() {
            connection.hold_queued();
        }
        if connection.state.cut == Some(CutMode::Reject) {
            connection.held.clear();
        }
    }

    /// The same for a fault that ends at a trigger. If it keeps messages, they are [late ones](crate::late).
    pub(crate) fn change_until_trigger(&mut self, link: Link, fault: u64, change: LinkChange) {
        let Some(late) = LateMessages::new(change) else { return self.change(link, fault, change) };
        let at = self.at(link);
        self.connections[at].late.insert(fault, late);
        self.connections[at].compose();
    }

    /// Takes the change of a fault back. Returns the messages that are no longer held or queued, to be sent now.
    pub(crate) fn restore(&mut self, link: Link, fault: u64) -> Vec<(u64, M)> {
        let at = self.at(link);
        let connection = &mut self.connections[at];
        connection.changes.remove(&fault);
        let late = connection.late.remove(&fault);
        connection.compose();
        if let Some(late) = late {
            return late.release().collect();
        }
        if connection.state.bandwidth.is_none() {
            connection.hold_queued();
        }
        if connection.state.cut.is_none() { connection.held.drain(..).collect() } else { Vec::new() }
    }

    /// Closes the connections of a process that has ended. Their messages are lost.
    pub(crate) fn close_connections(&mut self, node: NodeId) {
        for other in 0..self.nodes {
            self.connections[node.index() * self.nodes + other].clear();
            self.connections[other * self.nodes + node.index()].clear();
        }
    }

    /// The name of the type that appeared on a link as the n-th, from 0, while this fault holds a type.
    pub(crate) fn type_name(&self, link: Link, fault: u64, number: u8) -> Option<&str> {
        let connection = &self.connections[self.at(link)];
        connection.late.get(&fault).map_or(&connection.types, |late| &late.types).name(number)
    }

    /// The number of messages on a link that faults have held, lost, duplicated or delayed so far.
    pub(crate) fn affected(&self, link: Link) -> u64 {
        self.connections[self.at(link)].affected
    }

    /// For each link the numbers of messages that were sent, delivered, and affected by faults.
    pub(crate) fn totals(&self) -> impl Iterator<Item = (NodeId, NodeId, [u64; 3])> + '_ {
        let node = |index: usize| NodeId::new(index as u16 + 1);
        self.connections.iter().enumerate().filter(|(at, _)| at / self.nodes != at % self.nodes).map(
            move |(at, connection)| {
                (
                    node(at / self.nodes),
                    node(at % self.nodes),
                    [connection.sent, connection.delivered, connection.affected],
                )
            },
        )
    }
}

impl<M> Connection<M> {
    fn compose(&mut self) {
        let changes: Vec<LinkChange> = self.changes.values().copied().collect();
        self.state = compose(&changes);
        self.is_faulty = !self.state.is_clear() || !self.late.is_empty();
        if self.state.held_types == 0 {
            self.types.clear();
        }
    }

    /// Offers a message to the faults that keep late ones, until one of them takes it.
    fn offer_to_late(
        &mut self,
        number: u64,
        message: &M,
        json: impl Fn(&M) -> Vec<u8>,
        rng: &mut Rng,
    ) -> Retention
    where
        M: Clone,
    {
        if self.late.is_empty() {
            return Retention::Nothing;
        }
        let json = json(message);
        let mut retention = Retention::Nothing;
        for late in self.late.values_mut() {
            if retention != Retention::Original {
                retention = retention.max(late.offer(number, message, &json, rng));
            }
        }
        self.affected += u64::from(retention != Retention::Nothing);
        retention
    }

    /// Keeps a message until a fault ends.
    fn hold(&mut self, number: u64, message: M) -> Delivery<M> {
        self.affected += 1;
        self.held.push_back((number, message));
        if self.held.len() > HELD {
            self.held.pop_front();
        }
        Delivery::NotSent
    }

    /// Discards all held and queued messages.
    fn clear(&mut self) {
        self.held.clear();
        self.queued.clear();
        self.busy_until_ns = 0;
    }

    /// Moves the queued messages before the held ones. Their bandwidth is counted again if they are queued again.
    fn hold_queued(&mut self) {
        self.busy_until_ns = 0;
        self.jam_ns = 0;
        for (_, number, message) in self.queued.drain(..).rev() {
            self.held.push_front((number, message));
        }
    }

    /// Queues a message until the bandwidth allows it.
    fn enqueue(&mut self, now_ns: u64, rate: u64, number: u64, bytes: u64, message: M) -> Delivery<M> {
        self.affected += 1;
        let takes_ns = bytes.saturating_mul(1_000_000_000) / rate.max(1);
        let begin_ns = now_ns.saturating_add(std::mem::take(&mut self.jam_ns));
        self.busy_until_ns = self.busy_until_ns.max(begin_ns).saturating_add(takes_ns);
        let is_first = self.queued.is_empty();
        self.queued.push_back((self.busy_until_ns, number, message));
        Delivery::Queued(is_first.then_some(self.busy_until_ns))
    }

    /// The arrival time with the delays of all current faults.
    fn delay(&mut self, arrival_ns: u64, rng: &mut Rng) -> u64 {
        let state = self.state;
        if state.delay_ms == 0 && state.jitter_ms == 0 {
            return arrival_ns;
        }
        self.affected += 1;
        let delay_ns = state.delay_ms.saturating_mul(1_000_000);
        let jitter_ns = rng.up_to(state.jitter_ms.saturating_mul(1_000_000));
        arrival_ns.saturating_add(delay_ns).saturating_add(jitter_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Purpose;

    const LINK: Link = Link { from: NodeId::new(1), to: NodeId::new(2) };

    fn network() -> Network<char> {
        let latency = Latency { min_ns: 100_000, spread_ns: 0, tail: 0.0, tail_ns: 0 };
        Network::new(2, latency, Rng::new(1, Purpose::Network))
    }

    fn send(network: &mut Network<char>, now_ns: u64, message: char) -> Delivery<char> {
        // With 1000 bytes per second, each message takes a second.
        network.send(LINK, now_ns, 0, message, |_| vec![b' '; 1000 - ENVELOPE as usize])
    }

    /// The letters that arrive at once, out of those that are sent with their type.
    fn arriving(network: &mut Network<char>, letters: &str) -> String {
        let json = |message: &char| format!("{{\"type\":\"{message}\"}}").into_bytes();
        let arrives = |message: &char| {
            !matches!(network.send(LINK, 0, 0, *message, json), Delivery::NotSent | Delivery::Queued(_))
        };
        letters.chars().filter(arrives).collect()
    }

    fn letters(messages: &[(u64, char)]) -> String {
        messages.iter().map(|(_, message)| message).collect()
    }

    #[test]
    fn queued_messages_are_sent_when_they_are_due() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Bandwidth(1000));
        assert!(matches!(send(&mut network, 0, 'a'), Delivery::Queued(Some(1_000_000_000))));
        assert!(matches!(send(&mut network, 0, 'b'), Delivery::Queued(None)));
        assert_eq!(network.take_due(LINK, 999_999_999), (vec![], None));
        assert_eq!(network.take_due(LINK, 1_000_000_000), (vec![(0, 'a')], Some(2_000_000_000)));
        assert_eq!(network.take_due(LINK, 2_000_000_000), (vec![(0, 'b')], None));
    }

    #[test]
    fn removing_the_limit_sends_the_queue_at_once() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Bandwidth(1000));
        for message in "abc".chars() {
            assert!(matches!(send(&mut network, 0, message), Delivery::Queued(_)));
        }
        assert_eq!(letters(&network.restore(LINK, 7)), "abc");
        assert!(matches!(send(&mut network, 5, 'd'), Delivery::At(at_ns, 'd') if at_ns < 10_000_000));
    }

    #[test]
    fn a_cut_holds_the_queue_in_order() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Bandwidth(1000));
        send(&mut network, 0, 'a');
        network.change(LINK, 8, LinkChange::Cut(CutMode::Drop));
        assert!(matches!(send(&mut network, 0, 'b'), Delivery::NotSent));
        assert_eq!(network.take_due(LINK, 9_000_000_000), (vec![], None));
        assert_eq!(letters(&network.restore(LINK, 7)), "");
        assert_eq!(letters(&network.restore(LINK, 8)), "ab");
    }

    #[test]
    fn a_jammed_link_fills_and_then_drains() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Jam { bytes_per_s: 1000, jam_ms: 3000 });
        assert!(matches!(send(&mut network, 5, 'a'), Delivery::Queued(Some(4_000_000_005))));
        send(&mut network, 2_000_000_000, 'b');
        assert_eq!(network.take_due(LINK, 4_000_000_005), (vec![(0, 'a')], Some(5_000_000_005)));
        assert_eq!(network.take_due(LINK, 5_000_000_005), (vec![(0, 'b')], None));
        assert!(matches!(send(&mut network, 6_000_000_000, 'c'), Delivery::Queued(Some(7_000_000_000))));
    }

    #[test]
    fn one_type_is_held_while_the_others_pass() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Hold(1));
        network.change(LINK, 8, LinkChange::Hold(2));
        assert_eq!(arriving(&mut network, "abcabcd"), "aad");
        assert_eq!((network.type_name(LINK, 0, 1), network.affected(LINK)), (Some("b"), 4));
        assert_eq!(letters(&network.restore(LINK, 8)), "bcbc", "held messages are sent again");
        assert_eq!(arriving(&mut network, "bcbc"), "cc");
        assert_eq!(letters(&network.restore(LINK, 7)), "bb");
        assert_eq!(network.type_name(LINK, 0, 1), None);
    }

    #[test]
    fn some_old_messages_are_delivered_again_at_the_end() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Replay(1.0));
        let all: String = ('a'..='z').collect();
        assert_eq!(arriving(&mut network, &all), all);
        assert_eq!(letters(&network.restore(LINK, 7)), &all[..REPLAYED]);
    }

    #[test]
    fn the_queue_of_a_killed_process_is_lost() {
        let mut network = network();
        network.change(LINK, 7, LinkChange::Bandwidth(1000));
        send(&mut network, 0, 'a');
        network.close_connections(NodeId::new(2));
        assert_eq!(letters(&network.restore(LINK, 7)), "");
    }

    #[test]
    fn late_messages_outlast_cuts_and_processes() {
        let mut network = network();
        network.change_until_trigger(LINK, 0, LinkChange::Hold(1));
        network.change_until_trigger(LINK, 1, LinkChange::Replay(1.0));
        assert_eq!(arriving(&mut network, &format!("ab{}c", "a".repeat(20))), format!("{}c", "a".repeat(21)));
        network.change(LINK, 2, LinkChange::Cut(CutMode::Reject));
        network.close_connections(LINK.to);
        assert!(network.restore(LINK, 2).is_empty());
        assert_eq!(network.type_name(LINK, 0, 1), Some("b"));
        assert_eq!(letters(&network.restore(LINK, 0)), "b");
        assert_eq!(
            letters(&network.restore(LINK, 1)),
            format!("{}c", "a".repeat(16)),
            "each type has its copies"
        );
    }
}
