//! Cursor stability, Adya's PL-CS (1999, chapter 4): read committed, and no G-cursor.
//!
//! G-cursor is a cycle on one key with one anti-dependency and otherwise write dependencies. So a transaction that reads a key and
//! then writes it must install the very next version. A history does not say which reads had a cursor; as in Elle, all reads of
//! single rows count. Where the order of versions is open, the search looks for one in which no chains overlap.

use super::facts::Facts;
use super::finding::{Case, Evidence, Finding, Proof, Subject};
use super::{BaseIsolationLevel, Id, Level, NONE, OrderConstraint};

pub(crate) const LEVEL: Level = Level(BaseIsolationLevel::CursorStability, OrderConstraint::Any);
const NAME: &str = "G-cursor";

/// The finding of a search that has found no order of the versions.
pub(crate) fn refuted(proof: Proof) -> Finding {
    proof.assert_closed();
    Finding { name: NAME.to_owned(), level: LEVEL, evidence: Evidence::Cycle(proof) }
}

/// A G-cursor that needs no search.
pub(crate) fn violation(facts: &Facts<'_>) -> Option<Finding> {
    let history = facts.history;
    let of_read = |(txn, (key, read)): (Id, (Id, Id))| {
        let writes = facts.writes.get(txn);
        let written = writes[writes.binary_search_by_key(&key, |item| item.0).ok()?].1;
        let parent = Some(facts.version(written).parent).filter(|parent| *parent != NONE)?;
        let other = if read != parent { read } else { successor(facts, key, parent)? };
        (history.writer(other) != txn).then_some((txn, key, [parent, other, written]))
    };
    let (txn, key, versions) = facts.item_reads().find_map(of_read)?;
    let [parent, other, written] = versions.map(|version| history.text(version));
    let sentence = format!(
        "{} read key {} when its last write was {parent}, and then wrote {written}, but the key \
         changed to {other} in between",
        history.name(txn),
        history.key_name(key)
    );
    let txns =
        versions.iter().map(|version| history.writer(*version)).chain([history.key(key).witness]).collect();
    let case = Case { sentence, txns, subject: Subject { wrong: txn, ..Subject::key(key) } };
    Some(Finding { name: NAME.to_owned(), level: LEVEL, evidence: Evidence::Visibility(case) })
}

/// Returns the element that follows `version` in the list of `key`, if a read shows that element.
fn successor(facts: &Facts<'_>, key: Id, version: Id) -> Option<Id> {
    let next =
        if facts.history.is_initial(version) { 0 } else { facts.version(version).position.checked_add(1)? };
    if !facts.is_ordered_list(key) {
        return None;
    }
    facts.history.key(key).longest.get(next as usize).copied()
}

/// Whether each update follows the version that it has read, if the transactions commit in this order. Each is there twice.
pub(crate) fn is_stable(facts: &Facts<'_>, execution: &[Id]) -> bool {
    let mut current: Vec<Id> = facts.history.keys.iter().map(|key| key.initial).collect();
    let follows = |&(key, version): &(Id, Id)| {
        [NONE, std::mem::replace(&mut current[key as usize], version)]
            .contains(&facts.version(version).parent)
    };
    violation(facts).is_none()
        && execution.iter().step_by(2).flat_map(|txn| facts.writes.get(*txn)).all(follows)
}
