//! The guarantees that the responses of one watch show by themselves.

use foldhash::HashSet;

use super::input::{Response, Stream};
use super::violations::{Violations, reported};
use crate::message;
use crate::wording::wrong;

/// Checks `filter`, `ordered`, `unique`, `atomic` and `bookmarkable`.
pub(super) fn check(stream: &Stream<'_>, violations: &mut Violations) {
    let mut seen = HashSet::default();
    // The revisions of the last event and of the last progress.
    let mut last = None;
    let mut progress = None;
    for response in &stream.responses {
        if let Response::Progress(revision) = *response {
            if let Some(before) = last.max(progress).filter(|before| revision < *before) {
                violations.add("bookmarkable", None, || {
                    message!(
                        "{} reported progress to revision {revision} after revision {before}",
                        wrong(stream.operation)
                    )
                });
            }
            progress = Some(revision);
        }
        for (at, event) in response.events().iter().enumerate() {
            let mut add = |guarantee, rest: &dyn Fn() -> String| {
                violations
                    .add(guarantee, Some(event.key), || message!("{}{}", reported(stream, event), rest()));
            };
            if !stream.watches(event.key) {
                add("filter", &|| ", but it does not watch this key".to_owned());
            }
            if !seen.insert((event.revision, event.key)) {
                add("unique", &|| " twice".to_owned());
            } else if let Some(last) = last.filter(|last| event.revision < *last) {
                add("ordered", &|| format!(" after revision {last}"));
            } else if at == 0 && last == Some(event.revision) && matches!(response, Response::Batch(_)) {
                add("atomic", &|| {
                    " in a separate response from the other changes at that revision".to_owned()
                });
            }
            if let Some(progress) = progress.filter(|progress| event.revision <= *progress) {
                add("bookmarkable", &|| format!(" after reporting progress to revision {progress}"));
            }
            last = Some(event.revision);
        }
    }
}
