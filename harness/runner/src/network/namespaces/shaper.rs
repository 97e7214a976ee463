//! Decides when each packet of a link goes on, and whether a copy follows. It does no I/O and reads no clock.
//!
//! As with `tc netem`, each packet gets a delay of its own, so jitter also reorders packets.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use ordalia_nemesis::{Link, LinkState};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::nfqueue::Packet;

/// How long a packet that is to be reordered waits for the next one.
const REORDER_TIMEOUT: Duration = Duration::from_millis(50);

/// The most copies that a link keeps for a replay. So they are old ones.
const REPLAYED: usize = 16;

/// What is done with a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// The packet with this id goes on.
    Pass(u32),
    /// It is dropped, because its link has been cut since it arrived.
    Drop(u32),
    /// These bytes are sent as a further packet.
    Copy(Vec<u8>),
}

/// The numbers of packets of a link that faults have affected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Shaped {
    pub delayed: u64,
    pub overtaken: u64,
    pub duplicated: u64,
    pub replayed: u64,
}

/// The position of an action among those that wait: its time, and its number.
type Turn = (Instant, u64);

#[derive(Debug, Default)]
struct Lane {
    state: LinkState,
    shaped: Shaped,
    /// When a link of limited bandwidth has carried all its packets so far. `None` before the first one.
    free_at: Option<Instant>,
    /// The packet that waits to be overtaken.
    postponed: Option<Turn>,
    kept: Vec<Vec<u8>>,
}

/// The packets of all links that wait.
#[derive(Debug)]
pub(super) struct Shaper {
    lanes: BTreeMap<Link, Lane>,
    waiting: BTreeMap<Turn, (Link, Action)>,
    actions: u64,
    rng: ChaCha8Rng,
}

impl Shaper {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            lanes: BTreeMap::new(),
            waiting: BTreeMap::new(),
            actions: 0,
            rng: ChaCha8Rng::seed_from_u64(seed),
        }
    }

    /// Changes the faults of a link. If it has no limit of its bandwidth, no packet waits longer than the new delay.
    pub(super) fn set(&mut self, link: Link, state: LinkState, now: Instant) {
        let lane = self.lanes.entry(link).or_default();
        lane.state = state;
        let replayed = if state.replay > 0.0 { Vec::new() } else { std::mem::take(&mut lane.kept) };
        lane.shaped.replayed += if state.cut.is_none() { replayed.len() as u64 } else { 0 };
        if state.bandwidth.is_none() {
            lane.free_at = None;
            let latest = now + Duration::from_millis(state.delay_ms.saturating_add(state.jitter_ms));
            for (turn, (of, action)) in self.waiting.split_off(&(latest, u64::MAX)) {
                self.waiting.insert((if of == link { latest } else { turn.0 }, turn.1), (of, action));
            }
        }
        for bytes in replayed {
            _ = self.put(now, link, Action::Copy(bytes));
        }
    }

    pub(super) fn shaped(&self, link: Link) -> Shaped {
        self.lanes.get(&link).map(|lane| lane.shaped).unwrap_or_default()
    }

    /// Takes a packet that has arrived.
    pub(super) fn offer(&mut self, link: Link, Packet { id, bytes }: Packet, now: Instant) {
        let mut lane = self.lanes.remove(&link).unwrap_or_default();
        let jitter = Duration::from_millis(lane.state.jitter_ms).mul_f64(self.rng.random());
        let due = lane.carry(bytes.len(), now) + Duration::from_millis(lane.state.delay_ms) + jitter;
        lane.shaped.delayed += u64::from(due > now);
        // The receiver puts fragments together again, whatever their order and number.
        let is_whole = bytes.get(6..8).is_some_and(|field| field[0] & 0x3f == 0 && field[1] == 0);
        let overtaken = lane.postponed.take().and_then(|turn| self.waiting.remove(&turn));
        if overtaken.is_none() && self.happens(lane.state.reorder) {
            lane.postponed = Some(self.put(due + REORDER_TIMEOUT, link, Action::Pass(id)));
        } else {
            self.put(due, link, Action::Pass(id));
        }
        if let Some((_, action)) = overtaken {
            lane.shaped.overtaken += u64::from(is_whole);
            self.put(due, link, action);
        }
        if self.happens(lane.state.duplicate) {
            lane.shaped.duplicated += u64::from(is_whole);
            self.put(due, link, Action::Copy(bytes.clone()));
        }
        if is_whole && lane.kept.len() < REPLAYED && self.happens(lane.state.replay) {
            lane.kept.push(bytes);
        }
        self.lanes.insert(link, lane);
    }

    /// When the next action is due.
    pub(super) fn next_time(&self) -> Option<Instant> {
        self.waiting.keys().next().map(|(due, _)| *due)
    }

    /// Takes the next action that is due.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<Action> {
        loop {
            let (link, action) = self.waiting.first_entry().filter(|first| first.key().0 <= now)?.remove();
            match (action, self.lanes.get(&link).and_then(|lane| lane.state.cut)) {
                (action, None) => return Some(action),
                (Action::Pass(id) | Action::Drop(id), Some(_)) => return Some(Action::Drop(id)),
                (Action::Copy(_), Some(_)) => {}
            }
        }
    }

    fn put(&mut self, due: Instant, link: Link, action: Action) -> Turn {
        self.actions += 1;
        self.waiting.insert((due, self.actions), (link, action));
        (due, self.actions)
    }

    fn happens(&mut self, probability: f64) -> bool {
        self.rng.random::<f64>() < probability
    }
}

impl Lane {
    /// When a packet of so many bytes has passed the limit of the bandwidth.
    fn carry(&mut self, bytes: usize, now: Instant) -> Instant {
        let Some(bytes_per_s) = self.state.bandwidth else { return now };
        let start =
            self.free_at.map_or(now + Duration::from_millis(self.state.jam_ms), |free_at| free_at.max(now));
        *self.free_at.insert(start + Duration::from_secs_f64(bytes as f64 / bytes_per_s.max(1) as f64))
    }
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{CutMode, LinkChange, compose};
    use ordalia_node::NodeId;

    use super::Action::{Copy, Drop, Pass};
    use super::*;

    const LINK: Link = Link { from: NodeId::new(1), to: NodeId::new(2) };

    fn bytes(first: u8) -> Vec<u8> {
        [vec![first], vec![0; 99]].concat()
    }

    /// A link that has got packets 0, 1 and 2 of 100 bytes each at the start.
    struct Test(Shaper, Instant);

    impl Test {
        fn under(change: LinkChange) -> Self {
            let mut test = Self(Shaper::new(1), Instant::now());
            test.set(0, &[change]);
            for id in 0..3 {
                test.0.offer(LINK, Packet { id, bytes: bytes(id as u8) }, test.1);
            }
            test
        }

        fn set(&mut self, ms: u64, changes: &[LinkChange]) {
            self.0.set(LINK, compose(changes), self.1 + Duration::from_millis(ms));
        }

        fn until(&mut self, ms: u64) -> Vec<Action> {
            std::iter::from_fn(|| self.0.take_due(self.1 + Duration::from_millis(ms))).collect()
        }
    }

    #[test]
    fn a_delay_keeps_the_order_and_jitter_stays_within_its_bound() {
        let mut test = Test::under(LinkChange::Delay { delay_ms: 10, jitter_ms: 0 });
        assert_eq!([test.until(9), test.until(10)], [vec![], vec![Pass(0), Pass(1), Pass(2)]]);
        assert_eq!(test.0.shaped(LINK), Shaped { delayed: 3, ..Shaped::default() });
        let mut test = Test::under(LinkChange::Delay { delay_ms: 10, jitter_ms: 20 });
        assert_eq!([test.until(10).len(), test.until(30).len()], [0, 3]);
    }

    #[test]
    fn a_narrow_link_carries_one_packet_after_the_other_and_its_heal_releases_the_rest() {
        let mut test = Test::under(LinkChange::Jam { bytes_per_s: 1000, jam_ms: 500 });
        assert_eq!([test.until(599), test.until(601)], [vec![], vec![Pass(0)]]);
        test.set(610, &[]);
        assert_eq!(test.until(610), [Pass(1), Pass(2)]);
    }

    #[test]
    fn a_packet_is_overtaken_by_the_next_one_or_goes_on_without_it() {
        let mut test = Test::under(LinkChange::Reorder(1.0));
        assert_eq!([test.until(0), test.until(50)], [vec![Pass(1), Pass(0)], vec![Pass(2)]]);
        assert_eq!(test.0.shaped(LINK).overtaken, 1);
    }

    #[test]
    fn duplicates_follow_at_once_and_replays_at_the_end() {
        assert_eq!(Test::under(LinkChange::Duplicate(1.0)).until(0)[..2], [Pass(0), Copy(bytes(0))]);
        let mut test = Test::under(LinkChange::Replay(1.0));
        assert_eq!(test.until(100), [Pass(0), Pass(1), Pass(2)]);
        test.set(100, &[]);
        assert_eq!(test.until(100), [0, 1, 2].map(|byte| Copy(bytes(byte))));
    }

    #[test]
    fn a_cut_also_stops_the_packets_that_wait() {
        let mut test = Test::under(LinkChange::Duplicate(1.0));
        test.set(0, &[LinkChange::Cut(CutMode::Drop)]);
        assert_eq!(test.until(0), [Drop(0), Drop(1), Drop(2)]);
    }
}
