//! Excuses a store that the test has filled. Rejecting further writes is correct, and not a liveness violation.

use ordalia_history::verdict::{Judgement, MessagePart, Verdict};
use ordalia_history::{FaultEffect, OpError};
use ordalia_nemesis::Schedule;
use ordalia_store::record::RunInfo;

use super::probe::KIND_NOT_RECOVERED;

/// The [`LIVENESS`](crate::LIVENESS) finding kind for a store that has run out of space.
pub const STORE_FULL: &str = "store-full";

/// The finding kind for a used cluster that refuses the keys of a test, but still accepts earlier ones.
pub const KEYS_REFUSED: &str = "keys-refused";

/// The standard errors for a lack of space, each as its code and its text, and the phrases that common stores use for
/// their own size limits.
const PHRASES: [&str; 9] = [
    "http 507",
    "insufficient storage",
    "enospc",
    "no space",
    "edquot",
    "out of space",
    "out of disk",
    "space exceeded",
    "maxmemory",
];
/// An error that names one of these limits, and says that it was reached, reports a lack of space.
const LIMITS: [&str; 4] = ["quota", "storage limit", "size limit", "capacity"];
/// If an error contains one of these words, its limit or its "full" does not refer to storage, so it is not excused. A queue that
/// never drains, for example, is a bug.
const OTHER_SUBJECTS: [&str; 8] =
    ["queue", "buffer", "pool", "backlog", "channel", "window", "sync", "lock table"];

/// Downgrades findings about failing operation types to unknown if the system reports that it is full.
pub(super) fn excuse_full_store(info: &RunInfo, schedule: &Schedule, liveness: &mut Judgement) {
    let Some(probe) = &info.probe else { return };
    // Make no excuse after a disk fault. If `ENOSPC` was injected, the system must detect that space is
    // available again.
    if schedule.faults.iter().any(|timed| timed.fault.effects().contains(&FaultEffect::DisturbsDisk)) {
        return;
    }
    let is_rejected_as_full = |kind: &str| {
        let mut errors = probe.nodes.iter().filter_map(|node| node.attempts.get(kind)?.last_error.as_ref());
        errors.any(means_full)
    };
    if !probe.failing_kinds().any(is_rejected_as_full) {
        return;
    }

    let has_preload = info.plan.preload.is_some_and(|preload| preload.0 > 0);
    let alternative = if has_preload { "--preload none" } else { "a lower --rate" };
    for finding in liveness.findings.iter_mut().filter(|finding| finding.kind == KIND_NOT_RECOVERED) {
        finding.valid = Verdict::Unknown;
        finding.kind = STORE_FULL.to_owned();
        let advice = format!(". The test filled the store; raise its size limit, or use {alternative}");
        finding.message.push(MessagePart::Text(advice));
    }
    liveness.valid = liveness.findings.iter().map(|finding| finding.valid).max().unwrap_or(Verdict::Valid);
}

/// Returns whether an error reports a lack of space.
pub fn means_full(error: &OpError) -> bool {
    let text = error.to_string().to_lowercase();
    let has_any = |phrases: &[&str]| phrases.iter().any(|phrase| text.contains(phrase));
    let is_at_limit = has_any(&LIMITS) && has_any(&["exceed", "reached", "over quota"]);
    has_any(&PHRASES) || (is_at_limit || says_full(&text)) && !has_any(&OTHER_SUBJECTS)
}

/// Returns whether a lowercase text calls something full. In "run a full repair", the word describes the next one instead.
fn says_full(text: &str) -> bool {
    let ends_clause = |clause: &str| clause.split_whitespace().next_back() == Some("full");
    let mut clauses = text.split(|letter: char| !letter.is_alphabetic() && letter != ' ');
    let subjects = ["is", "are", "was", "disk", "storage", "store", "database", "db"];
    clauses.any(ends_clause) || subjects.iter().any(|subject| text.contains(&format!("{subject} full ")))
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::{LivenessProbeOutcomes, LivenessProbeResults, NodeLivenessResults};

    use super::*;

    /// Returns the liveness verdict for a run whose final writes fail with `message`.
    fn verdict(message: &str) -> Verdict {
        let last_error = Some(OpError::with_text("crash", message));
        let attempts = [(
            "write".to_owned(),
            LivenessProbeOutcomes { refused: 30, last_error, ..LivenessProbeOutcomes::default() },
        )]
        .into();
        let nodes = vec![NodeLivenessResults { name: "n1".to_owned(), attempts }];
        let probe = Some(LivenessProbeResults {
            kinds: ["write".to_owned()].into(),
            nodes,
            ..LivenessProbeResults::default()
        });

        let mut liveness = Judgement::new(Verdict::Valid);
        liveness.broken(KIND_NOT_RECOVERED, "no write succeeds");
        excuse_full_store(
            &RunInfo { probe, ..RunInfo::default() },
            &Schedule::new(1, None, Vec::new()),
            &mut liveness,
        );
        liveness.valid
    }

    #[test]
    fn a_full_store_is_not_blamed() {
        for message in [
            "mvcc: database space exceeded",
            "used memory > 'maxmemory'",
            "The table 'kv' is full",
            "HTTP 507",
            r#"HTTP 507 {"error": "E42"}"#,
            "HTTP 500 storage limit reached",
            "Disk quota exceeded",
            "SQLITE_FULL",
            "disk full on node 2",
        ] {
            assert_eq!(verdict(message), Verdict::Unknown, "{message}");
        }
    }

    #[test]
    fn other_persistent_errors_remain_violations() {
        for message in [
            "quota manager not initialized",
            "proposal queue is full",
            "queue capacity exceeded",
            "lock table is full",
            "HTTP 500",
            "full resync in progress",
            "not fully started",
            "run a full repair",
        ] {
            assert_eq!(verdict(message), Verdict::Invalid, "{message}");
        }
    }
}
