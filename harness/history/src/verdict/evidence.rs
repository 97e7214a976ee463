//! Files in which a checker shows what its judgement rests on.

use std::sync::Arc;

use crate::jsonl;
use crate::verdict::{
    Budget, EvidenceFile, History, Judgement, LinearizabilityAnalysis, LinearizabilityChecker, Verdict,
};

/// The name of the file that stores the [`LinearizabilityVisualization`](crate::verdict::LinearizabilityVisualization) needed to render a
/// diagram of a non-linearizable history.
pub const LINEARIZATION: &str = "linearization.json";

/// The name of the file that stores a minimal failing history.
pub const MINIMAL: &str = "minimal.jsonl";

/// The longest history whose keys are all kept for a picture; of longer ones the failing keys are.
const MAX_DEPICTED: usize = 200_000;

/// Checks a history for linearizability. If the check fails, the [`LINEARIZATION`] and [`MINIMAL`] files
/// explain why.
pub fn examine_with_evidence(
    linearizability_checker: &dyn LinearizabilityChecker,
    history: &History,
    budget: &Budget,
) -> (Judgement, Vec<EvidenceFile>) {
    let found = linearizability_checker.examine(history, budget, &Arc::default());
    let files = evidence(linearizability_checker, history, &found, budget);
    (found.judgement, files)
}

/// Returns the [`LINEARIZATION`] and [`MINIMAL`] files for a check. They have content only if the verdict is
/// invalid.
///
/// Both are always returned, because an entry without content removes any file left by an earlier verdict.
/// `analysis` is the result of examining `history`, and `budget` limits the search for the minimal history.
pub fn evidence(
    linearizability_checker: &dyn LinearizabilityChecker,
    history: &History,
    analysis: &LinearizabilityAnalysis,
    budget: &Budget,
) -> Vec<EvidenceFile> {
    let (visualization, minimal) = match analysis.judgement.valid {
        // An online check can be invalid without any keys, if it could not read the failing ones again. Then there is nothing
        // to show.
        Verdict::Invalid if !analysis.keys.is_empty() => {
            show(linearizability_checker, history, analysis, budget)
        }
        _ => (None, None),
    };
    let files = [(LINEARIZATION, visualization), (MINIMAL, minimal)];
    files.map(|(name, content)| EvidenceFile { name, content }).into()
}

/// The picture, and the minimal history where failures of this kind are cut down.
fn show(
    linearizability_checker: &dyn LinearizabilityChecker,
    history: &History,
    analysis: &LinearizabilityAnalysis,
    budget: &Budget,
) -> (Option<Vec<u8>>, Option<Vec<u8>>) {
    let mut visualization = linearizability_checker.visualize(history, analysis);
    let failure = analysis.first_failure(history);
    let shrunk = failure.and_then(|key| linearizability_checker.shrink(history, key, budget));
    if let Some(shrunk) = &shrunk {
        visualization.mark(shrunk);
    }
    if history.operations.len() > MAX_DEPICTED {
        visualization.keep_failures();
    }
    // The indices of a whole history have no gaps.
    if history.events.last().is_some_and(|last| last.index >= history.events.len() as u64) {
        visualization.invocations =
            history.operations.iter().map(|operation| operation.invoke_index).collect();
    }
    let minimal = shrunk.and_then(|shrunk| {
        let mut lines = Vec::new();
        let mut events = shrunk.shown().events(&history.operations).into_iter();
        events.try_for_each(|event| jsonl::write_event(&mut lines, &event)).ok()?;
        Some(lines)
    });
    let visualization = serde_json::to_vec(&visualization).ok().map(|mut line| {
        line.push(b'\n');
        line
    });
    (visualization, minimal)
}
