//! The `stats` checker for a custom workload, based only on its history.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::{Budget, Checker, HistoryView, Judgement};
use ordalia_judge::Stats;
use ordalia_judge::judge_opaque_keys;

/// An operation type with fewer invocations than this, such as a final read, is too infrequent to reach the minimum
/// number of responses that [`Stats`] requires.
const MIN_INVOCATIONS: usize = 30;

/// Applies [`Stats`] to a custom workload, and requires each operation type to be served on most keys. An infrequent
/// type needs only one response, provided that some other required type is frequent. Whether any operation observed
/// another's effect is left to the custom model or checker.
pub(super) struct CustomStats {
    /// Operation types that are not required to succeed.
    pub rare: BTreeSet<String>,
}

impl Checker for CustomStats {
    fn name(&self) -> &str {
        "stats"
    }

    fn requires(&self, f: &str) -> bool {
        !self.rare.contains(f)
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        let mut counts: BTreeMap<&str, (usize, bool)> = BTreeMap::new();
        for operation in history.operations.iter() {
            let (invoked, has_response) = counts.entry(&operation.f).or_default();
            *invoked += 1;
            *has_response = *has_response || operation.received_response();
        }
        let has_frequent =
            counts.iter().any(|(f, (invoked, _))| *invoked >= MIN_INVOCATIONS && self.requires(f));
        let exempt = counts.iter().filter(|(_, (invoked, has_response))| {
            has_frequent && *invoked < MIN_INVOCATIONS && *has_response
        });
        let rare = self.rare.iter().map(String::as_str);
        let mut judgement =
            Stats::default().exempting(exempt.map(|(f, _)| *f).chain(rare)).judge(history, budget);
        judge_opaque_keys(history, &|f| self.requires(f), &mut judgement);
        judgement
    }
}
