//! Ordered-map histories in which each operation is tagged with a map key, as in register histories.

use ordalia_checker::History;
use ordalia_checker::models::OrderedMap;

use crate::check::Source;

/// Whether the operations of this model may have to be [regrouped](regroup) before they are checked.
pub fn are_in(model: &str) -> bool {
    model == OrderedMap::NAME
}

/// Puts the operations on all keys that scans connect into one object, and says so.
pub fn regroup(history: &mut History, source: &mut Source) {
    if OrderedMap::regroup(&mut history.operations) {
        source.notice("the keys belong to a single map, so keys connected by scans are checked together");
    }
}
