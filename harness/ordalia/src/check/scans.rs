//! Histories of an ordered map whose operations have the keys of the map as their own keys, as those of registers do.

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
        source.notice("the keys are those of one map, so keys that scans connect are checked together");
    }
}
