//! Measures the size of a violation.

use ordalia_history::verdict::details::{Details, KeyCounts};
use ordalia_history::verdict::{Judgement, Verdict};
use serde::{Deserialize, Serialize};

/// The extent of a loss, for a checker that summarizes many lost items in a few findings.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct LossCount {
    /// The number of acknowledged writes, jobs or transactions that were lost.
    pub lost_count: u64,
}

impl Details for LossCount {}

/// Returns the size of a violation: the number of lost items, failing keys or anomalies, whichever is largest. Returns
/// 0 unless the judgement is invalid.
pub fn violation_size(judgement: &Judgement) -> u64 {
    if judgement.valid != Verdict::Invalid {
        return 0;
    }
    let mut size = 0_u64;
    for finding in judgement.findings.iter().filter(|finding| finding.valid == Verdict::Invalid) {
        size = size.saturating_add(1).saturating_add(finding.omitted as u64);
    }
    if let Some(LossCount { lost_count }) = judgement.get() {
        size = size.max(lost_count);
    }
    if let Some(KeyCounts { failing_key_count, .. }) = judgement.get() {
        size = size.max(failing_key_count);
    }
    size.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_counts_lost_writes_rather_than_findings() {
        let mut judgement = Judgement::new(Verdict::Valid);
        judgement.broken("lost", "40 writes were lost");
        judgement.set(&LossCount { lost_count: 40 });
        assert_eq!(violation_size(&judgement), 40);
    }
}
