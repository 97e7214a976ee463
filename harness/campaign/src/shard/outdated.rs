//! Finds the results of an earlier submission in a directory that was used again.
//!
//! Shards that a user or a matrix of CI starts do not know each other. But once all of them have finished, a further attempt
//! cannot be a retry of a lost one. It begins a new submission, for which the system under test may have changed.

use std::collections::{BTreeMap, BTreeSet};

use crate::shard::Header;

/// Returns the positions of the attempts that belong to a submission before the last one.
pub(super) fn outdated_attempts<X>(headers: &[&Header<X>], shard_count: u32) -> BTreeSet<usize> {
    // Times in UTC sort like their texts.
    let mut by_start: Vec<usize> = (0..headers.len()).collect();
    by_start.retain(|&position| headers[position].can_be_outdated);
    by_start.sort_by_key(|&position| (&headers[position].started, &headers[position].ended));

    let mut outdated = BTreeSet::new();
    let mut submission = Vec::new();
    // When each shard of the current submission finished first.
    let mut finished: BTreeMap<u32, &str> = BTreeMap::new();
    for position in by_start {
        let header = headers[position];
        let was_complete = finished.len() == shard_count as usize
            && finished.values().all(|ended| *ended <= header.started.as_str());
        if was_complete {
            outdated.extend(submission.drain(..));
            finished.clear();
        }
        submission.push(position);
        if !header.interrupted {
            let ended = finished.entry(header.shard.number()).or_insert(&header.ended);
            *ended = header.ended.as_str().min(*ended);
        }
    }
    outdated
}
