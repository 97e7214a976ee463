//! Chooses the part of a very long history to draw: the part around its first failure.

use std::ops::Range;

use ordalia_history::Operation;
use ordalia_history::verdict::{KeyVisualization, LinearizabilityVisualization};

/// The maximum number of operations rendered.
pub(super) const MAX_DRAWN: usize = 110_000;

/// The positions of the operations to draw.
pub(super) fn visible_range(
    visualization: &LinearizabilityVisualization,
    operations: &[Operation],
) -> Range<usize> {
    if operations.len() <= MAX_DRAWN {
        return 0..operations.len();
    }
    let stuck = first_to_show(visualization, operations).and_then(|at| visualization.keys[at].stuck);
    // Four fifths of them come before the failure.
    let start = stuck.map_or(0, |stuck| stuck.saturating_sub(MAX_DRAWN * 4 / 5));
    let start = start.min(operations.len() - MAX_DRAWN);
    start..start + MAX_DRAWN
}

/// The key to show first: the one that fails first, else the first undecided one, else the one with the longest
/// linearization.
pub(super) fn first_to_show(
    visualization: &LinearizabilityVisualization,
    operations: &[Operation],
) -> Option<usize> {
    let ends = |key: &KeyVisualization| {
        key.stuck.and_then(|at| operations.get(at)).map(|operation| operation.complete_index)
    };
    let rank = |at: &usize| {
        let key = &visualization.keys[*at];
        (std::cmp::Reverse(key.verdict), ends(key), std::cmp::Reverse(key.order.len()))
    };
    (0..visualization.keys.len()).min_by_key(rank)
}
