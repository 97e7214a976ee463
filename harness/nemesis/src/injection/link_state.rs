//! Combines the effects of several faults on one link.

use serde::{Deserialize, Serialize};

use crate::{CutMode, LinkChange};

/// The state of one directed link under all active faults. The default is a healthy link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LinkState {
    /// How the link is cut, if it is. Always a [packet-level](CutMode::for_packets) mode.
    pub cut: Option<CutMode>,
    /// Milliseconds added to every message.
    pub delay_ms: u64,
    /// The maximum random extra delay, in milliseconds.
    pub jitter_ms: u64,
    /// The probability that a message is lost, 0 to 1.
    pub loss: f64,
    /// The probability that a message arrives twice, 0 to 1.
    pub duplicate: f64,
    /// The probability that later messages overtake a message, 0 to 1.
    pub reorder: f64,
    /// The bandwidth in bytes per second. `None` for no limit.
    pub bandwidth: Option<u64>,
    /// How long a bandwidth-limited link stalls after its first message, in milliseconds.
    pub jam_ms: u64,
    /// A bitmask of the held message types, indexed from 0 in order of first appearance.
    pub held_types: u16,
    /// The probability that a message is redelivered on healing, from 0 to 1.
    pub replay: f64,
}

impl LinkState {
    /// Returns true if no fault affects the link.
    pub fn is_clear(&self) -> bool {
        *self == Self::default()
    }

    fn limit(&mut self, bytes_per_s: u64, jam_ms: u64) {
        self.bandwidth = Some(self.bandwidth.map_or(bytes_per_s, |narrowest| narrowest.min(bytes_per_s)));
        self.jam_ms = self.jam_ms.max(jam_ms);
    }
}

/// Combines the changes that all active faults make to one link. Their order does not matter.
///
/// Delays add up, independent probabilities combine to `1 - (1-a)(1-b)`, and the lowest bandwidth wins. A cut that
/// resets connections overrides one that holds messages, because a closed connection cannot hold any.
pub fn compose(changes: &[LinkChange]) -> LinkState {
    let mut state = LinkState::default();
    for change in changes {
        match *change {
            LinkChange::Cut(mode) if mode.for_packets() == CutMode::Reject => {
                state.cut = Some(CutMode::Reject)
            }
            LinkChange::Cut(_) => state.cut = state.cut.or(Some(CutMode::Drop)),
            LinkChange::Delay { delay_ms, jitter_ms } => {
                state.delay_ms = state.delay_ms.saturating_add(delay_ms);
                state.jitter_ms = state.jitter_ms.saturating_add(jitter_ms);
            }
            LinkChange::Loss(chance) => state.loss = either(state.loss, chance),
            LinkChange::Duplicate(chance) => state.duplicate = either(state.duplicate, chance),
            LinkChange::Reorder(chance) => state.reorder = either(state.reorder, chance),
            LinkChange::Hold(number) => {
                state.held_types |= 1_u16.checked_shl(number.into()).unwrap_or_default();
            }
            LinkChange::Replay(chance) => state.replay = either(state.replay, chance),
            LinkChange::Bandwidth(bytes) => state.limit(bytes, 0),
            LinkChange::Jam { bytes_per_s, jam_ms } => state.limit(bytes_per_s, jam_ms),
        }
    }
    state
}

/// The probability that at least one of two independent events happens.
fn either(a: f64, b: f64) -> f64 {
    1.0 - (1.0 - a) * (1.0 - b)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_without_changes_is_clear() {
        assert!(compose(&[]).is_clear());
        assert!(!compose(&[LinkChange::Cut(CutMode::Drop)]).is_clear());
    }

    #[test]
    fn a_reset_overrides_a_hold_in_either_order() {
        let hold = LinkChange::Cut(CutMode::Drop);
        let reset = LinkChange::Cut(CutMode::Reject);
        assert_eq!(compose(&[hold, reset]).cut, Some(CutMode::Reject));
        assert_eq!(compose(&[reset, hold]).cut, Some(CutMode::Reject));
    }

    #[test]
    fn overlapping_changes_are_combined() {
        let state = compose(&[
            LinkChange::Delay { delay_ms: 10, jitter_ms: 5 },
            LinkChange::Loss(0.5),
            LinkChange::Delay { delay_ms: 20, jitter_ms: 0 },
            LinkChange::Loss(0.5),
            LinkChange::Bandwidth(9_000),
            LinkChange::Bandwidth(4_000),
            LinkChange::Jam { bytes_per_s: 7_000, jam_ms: 20 },
            LinkChange::Reorder(0.25),
            LinkChange::Hold(0),
            LinkChange::Hold(3),
        ]);
        let expected = LinkState {
            cut: None,
            delay_ms: 30,
            jitter_ms: 5,
            loss: 0.75,
            duplicate: 0.0,
            reorder: 0.25,
            bandwidth: Some(4_000),
            jam_ms: 20,
            held_types: 0b1001,
            replay: 0.0,
        };
        assert_eq!(state, expected);
    }
}
