//! Finds the results of an earlier submission in a directory that was used again.
//!
//! Shards that a user or a matrix of CI starts do not know each other. But a shard that starts for a second time begins a new
//! submission, for which the system under test may have changed. The exception is a retry for which the system is known to be the
//! same, while some shard has not finished.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::shard::{Header, Shard};

/// The start of an attempt at a shard. It shows a new submission even if the attempt is killed before it has a result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptStart {
    /// The shard whose tests are run.
    pub shard: Shard,
    /// As in [`Header::attempt`].
    pub attempt: String,
    /// As in [`Header::started`].
    pub started: String,
    /// Whether the system under test is known to be the same as in the earlier attempts at the shard.
    pub continues: bool,
}

impl AttemptStart {
    /// Returns the start of the attempt with this header, which does not continue another.
    pub fn of<X>(header: &Header<X>) -> Self {
        let Header { shard, attempt, started, .. } = header;
        Self { shard: *shard, attempt: attempt.clone(), started: started.clone(), continues: false }
    }

    fn id(&self) -> (u32, String) {
        (self.shard.number(), self.attempt.clone())
    }
}

/// Returns the positions of the results that belong to a submission before the last one.
pub(super) fn outdated_attempts<X>(
    starts: Vec<AttemptStart>,
    headers: &[&Header<X>],
    shard_count: u32,
) -> BTreeSet<usize> {
    // A result may have been copied without the record of its start.
    let results = headers.iter().filter(|header| header.can_be_outdated);
    let all_starts = results.clone().map(|header| AttemptStart::of(header)).chain(starts);
    let by_id = BTreeMap::from_iter(all_starts.map(|start| (start.id(), start)));
    let mut starts = Vec::from_iter(by_id.into_values());
    // Times in UTC sort like their texts.
    starts.sort_by(|first, second| first.started.cmp(&second.started));
    let finished_results = results.filter(|header| !header.interrupted);
    let ends =
        BTreeMap::from_iter(finished_results.map(|header| (AttemptStart::of(header).id(), &header.ended)));

    let mut submission = BTreeSet::new();
    let mut begun = BTreeSet::new();
    // When each shard of the current submission finished first.
    let mut finished: BTreeMap<u32, &String> = BTreeMap::new();
    for start in &starts {
        let number = start.shard.number();
        let was_complete =
            finished.len() == shard_count as usize && finished.values().all(|ended| **ended <= start.started);
        if was_complete || (begun.contains(&number) && !start.continues) {
            submission.clear();
            begun.clear();
            finished.clear();
        }
        submission.insert(start.id());
        begun.insert(number);
        if let Some(&ended) = ends.get(&start.id()) {
            let first = finished.entry(number).or_insert(ended);
            *first = ended.min(*first);
        }
    }
    let is_outdated =
        |header: &Header<X>| header.can_be_outdated && !submission.contains(&AttemptStart::of(header).id());
    (0..headers.len()).filter(|&position| is_outdated(headers[position])).collect()
}
