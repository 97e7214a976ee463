//! The guarantees that compare a watch with the known changes.

use foldhash::HashSet;
use ordalia_history::Value;

use super::changes::{Changes, KeyChanges};
use super::input::{Event, Stream};
use super::violations::{Violations, reported, what};
use crate::message;
use crate::wording::{describe, found, wrong};

/// Checks `resumable`, `reliable`, `prev-kv` and `is-create`.
pub(super) fn check(stream: &Stream<'_>, changes: &Changes<'_>, violations: &mut Violations) {
    let Some((first, last)) = stream.covered() else { return };
    check_complete(stream, (first, last), changes, violations);
    for event in stream.events() {
        if stream.from.is_some_and(|from| event.revision < from) {
            violations.add("resumable", Some(event.key), || {
                message!("{}, but it should have started at revision {first}", reported(stream, event))
            });
        }
        if let Some(known) = changes.by_key.get(event.key) {
            check_previous(stream, first, event, known, violations);
        }
    }
}

fn check_complete(
    stream: &Stream<'_>,
    (first, last): (u64, u64),
    changes: &Changes<'_>,
    violations: &mut Violations,
) {
    let seen: HashSet<(u64, &Value)> = stream.events().map(|event| (event.revision, event.key)).collect();
    let first_event = stream.events().next().map(|event| event.revision);
    let mut demand = |revision: u64, key: &Value| {
        if !stream.watches(key) || seen.contains(&(revision, key)) {
            return;
        }
        let change = &changes.by_key[key].by_revision[&revision];
        let is_at_start = stream.from.is_some() && Some(revision) < first_event;
        violations.add(if is_at_start { "resumable" } else { "reliable" }, Some(key), || {
            message!(
                "{} covers revisions {first} to {last}, but missed {} at revision {revision}, from {}",
                wrong(stream.operation),
                what(change.value),
                describe(change.write)
            )
        });
    };
    // A watch of one key does not pay for the changes of all others.
    if let Some(key) = stream.key {
        let revisions =
            changes.by_key.get(key).into_iter().flat_map(|known| known.by_revision.range(first..));
        for (revision, _) in revisions.take_while(|(revision, _)| **revision <= last) {
            demand(*revision, key);
        }
    } else {
        let from_first =
            &changes.in_order[changes.in_order.partition_point(|(revision, _)| *revision < first)..];
        for (revision, key) in from_first.iter().take_while(|(revision, _)| *revision <= last) {
            demand(*revision, key);
        }
    }
}

/// Checks what an event says about the time before it. The watch has all changes from the revision `first` on.
fn check_previous(
    stream: &Stream<'_>,
    first: u64,
    event: &Event<'_>,
    known: &KeyChanges<'_>,
    violations: &mut Violations,
) {
    let before = known.by_revision.range(..event.revision).next_back();
    let held = before.and_then(|(_, change)| change.value);
    // A write with an unknown revision may have come in between, if there is a revision that the watch does not cover.
    let has_gap = before.map_or(1, |(revision, _)| revision + 1) < first.min(event.revision);
    let may_have_held =
        |value| has_gap && known.unplaced.get(&value).is_some_and(|writes| !writes.is_empty());
    let truth = || match before {
        Some((revision, change)) => message!(
            "the previous change was {} at revision {revision}, from {}",
            what(change.value),
            describe(change.write)
        ),
        None => message!("there was no previous change"),
    };
    if let Some(previous) =
        event.previous.filter(|previous| held != Some(previous) && !may_have_held(Some(previous)))
    {
        violations.add("prev-kv", Some(event.key), || {
            message!(
                "{} with the previous value {}, but {}",
                reported(stream, event),
                found(previous),
                truth()
            )
        });
    }
    let may_have_existed =
        || has_gap && known.unplaced.iter().any(|(value, writes)| value.is_some() && !writes.is_empty());
    let wrong_key = match event.created {
        Some(true) if held.is_some() && !may_have_held(None) => "a new",
        Some(false) if held.is_none() && !may_have_existed() => "an existing",
        _ => return,
    };
    violations.add("is-create", Some(event.key), || {
        message!("{} for {wrong_key} key, but {}", reported(stream, event), truth())
    });
}
