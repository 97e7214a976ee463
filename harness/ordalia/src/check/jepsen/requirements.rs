//! What a test of Jepsen or Maelstrom demands besides consistency: that operations succeed.

use std::collections::BTreeMap;

use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_history::verdict::text::{count, many, percent};
use ordalia_history::{Operations, Outcome};

/// The operations of Jepsen's tests of logs that are not meant to succeed.
const NEVER_OK: [&str; 2] = ["crash", "debug-topic-partitions"];

/// The demands of a test on the outcomes of its operations.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Requirements {
    /// Whether each kind of operation must be ok at least once, as for Jepsen's checker `stats`.
    pub each_succeeds: bool,
    /// The share of operations that must be ok, from 0 to 1: Maelstrom's `--availability`.
    pub availability: Option<f64>,
}

impl Requirements {
    /// Adds a judgement for each demand that is not met.
    pub fn judge(self, operations: Operations<'_>, verdict: &mut TestVerdict) {
        let mut kinds = BTreeMap::<&str, (u64, u64)>::new();
        for (_, f, outcome) in
            operations.briefs().filter(|(process, ..)| process.is_client() && self != Self::default())
        {
            let (ok, total) = kinds.entry(f).or_default();
            *ok += u64::from(outcome == Outcome::Ok);
            *total += 1;
        }
        let mut stats = Judgement::new(Verdict::Valid);
        for (f, (_, total)) in kinds.iter().filter(|(f, (ok, _))| *ok == 0 && !NEVER_OK.contains(f)) {
            let total = many(*total, &format!("{f} operation"));
            stats.observed_too_little(format!(
                "0 of {total} succeeded, so the test is inconclusive; Jepsen's stats checker would fail it"
            ));
        }
        if self.each_succeeds && stats.valid != Verdict::Valid {
            verdict.add("stats", stats);
        }
        let (ok, total) = kinds.values().fold((0, 0), |sum, kind| (sum.0 + kind.0, sum.1 + kind.1));
        if let Some(share) =
            self.availability.filter(|share| total > 0 && (ok as f64 / total as f64) < *share)
        {
            let ok = count(ok);
            let total = many(total, "operation");
            let share = percent(share);
            let mut availability = Judgement::new(Verdict::Valid);
            availability.broken(
                "unavailable",
                format!("{ok} of {total} succeeded, but :availability in jepsen.log requires {share}"),
            );
            verdict.add("availability", availability);
        }
    }
}
