//! The `stats` checker for a custom workload, based only on its history.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_checker::{Budget, Checker, HistoryView, Judgement};
use ordalia_judge::Stats;
use ordalia_judge::judge_opaque_keys;

/// An operation type with fewer invocations than this, such as a final read, cannot reach the usual number of
/// responses.
const FEW: usize = 30;

/// Requires the usual number of responses for each frequent operation type, and one for every other type, on
/// most keys. The model or checker decides whether anything was observed.
pub(super) struct OwnStats {
    /// Operation types that are not required to succeed.
    pub rare: BTreeSet<String>,
}

impl Checker for OwnStats {
    fn name(&self) -> &str {
        "stats"
    }

    fn requires(&self, f: &str) -> bool {
        !self.rare.contains(f)
    }

    fn judge(&self, history: &HistoryView<'_>, budget: &Budget) -> Judgement {
        let mut counts: BTreeMap<&str, (usize, bool)> = BTreeMap::new();
        for operation in history.operations.iter() {
            let (invoked, is_answered) = counts.entry(&operation.f).or_default();
            *invoked += 1;
            *is_answered = *is_answered || operation.received_response();
        }
        let has_frequent = counts.iter().any(|(f, (invoked, _))| *invoked >= FEW && self.requires(f));
        let spared = counts
            .iter()
            .filter(|(_, (invoked, is_answered))| has_frequent && *invoked < FEW && *is_answered);
        let rare = self.rare.iter().map(String::as_str);
        let mut judgement =
            Stats::default().exempting(spared.map(|(f, _)| *f).chain(rare)).judge(history, budget);
        judge_opaque_keys(history, &|f| self.requires(f), &mut judgement);
        judgement
    }
}
