//! The `stats` checker for a custom workload, based only on its history.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::{Budget, Checker, HistoryView, Judgement};
use ordalia_judge::Stats;
use ordalia_judge::judge_opaque_keys;

/// An operation type with fewer invocations than this, such as a final read, cannot reach the usual number of
/// responses.
const MIN_INVOCATIONS: usize = 30;

/// Requires the usual number of responses for each frequent operation type, and one for every other type, on
/// most keys. The model or checker decides whether anything was observed.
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
