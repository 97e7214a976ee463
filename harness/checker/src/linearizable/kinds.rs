//! Corrects the kind of each failure with what the other failures of the history show.

use ordalia_history::verdict::{Finding, Interval, LinearizabilityFailure, MessagePart, text};

use super::explain::FailureContext;

/// A failure, as far as its own key explains it.
pub(super) struct Explained {
    finding: Finding,
    /// Whether the incorrect operation is a conditional update that succeeded.
    is_update: bool,
}

impl Explained {
    pub(super) fn new(context: &FailureContext<'_>) -> Self {
        Self { finding: context.finding(), is_update: context.diagnosis.is_update }
    }
}

/// Returns the findings in the same order.
pub(super) fn reconcile(mut failures: Vec<Explained>) -> Vec<Finding> {
    // A system that ignores the condition of an update also accepts outdated ones, without having lost anything.
    let is_blind =
        |one: &Explained| one.is_update && one.finding.kind == LinearizabilityFailure::NEVER_WRITTEN;
    if failures.iter().any(is_blind) {
        for Explained { finding, .. } in failures.iter_mut().filter(|one| one.is_update && !is_blind(one)) {
            let why = "; other updates succeeded although the value that they expected was never written";
            relabel(finding, LinearizabilityFailure::NEVER_WRITTEN, why.to_owned());
        }
    }

    // A busy key is often overwritten before its own history can tell a loss from a stale read.
    let mut findings = Vec::from_iter(failures.into_iter().map(|one| one.finding));
    let losses = findings.iter().filter(|finding| finding.kind == LinearizabilityFailure::LOST_WRITE);
    let losses = Vec::from_iter(losses.filter_map(|loss| loss.facts.interval.zip(loss.facts.key.clone())));
    for finding in findings.iter_mut().filter(|finding| finding.kind == LinearizabilityFailure::STALE_READ) {
        let is_simultaneous = |loss: &Interval| {
            finding
                .facts
                .interval
                .is_some_and(|own| loss.start_ns <= own.end_ns && own.start_ns <= loss.end_ns)
        };
        if let Some((_, key)) =
            losses.iter().find(|(loss, key)| is_simultaneous(loss) && finding.facts.key.as_ref() != Some(key))
        {
            let why = format!("; key {} shows that writes were lost at that time", text::value(key));
            relabel(finding, LinearizabilityFailure::LOST_WRITE, why);
        }
    }
    findings
}

fn relabel(finding: &mut Finding, kind: &str, why: String) {
    kind.clone_into(&mut finding.kind);
    finding.message.push(MessagePart::Text(why));
}
