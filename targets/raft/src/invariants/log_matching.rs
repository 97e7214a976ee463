//! Log Matching (§5.3): if two logs contain an entry with the same index and term, they are identical up to that
//! index. Otherwise, acknowledging an entry would not imply having the entries before it.

use std::collections::BTreeMap;
use std::fmt;

use ordalia_node::{InvariantInfo, InvariantViolation, NodeId};

use super::step::Step;
use crate::StateMachine;
use crate::message::{Entry, SessionId};

pub(super) const INFO: InvariantInfo = InvariantInfo {
    name: "log-matching",
    source: "Raft §5.3",
    about: "if two logs contain an entry with the same index and term, they are identical up to that entry",
    otherwise: "a follower can acknowledge an entry while its earlier entries differ from the leader's",
};

/// Identifies an entry's command by session and sequence number. `None` for a no-op or a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CommandId(pub Option<(SessionId, u64)>);

impl CommandId {
    fn new<C>(entry: &Entry<C>) -> Self {
        Self(entry.proposal.as_ref().map(|proposal| (proposal.session, proposal.seq)))
    }
}

impl fmt::Display for CommandId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some((session, seq)) => write!(f, "command {seq} from n{}", session.node),
            None => f.write_str("a no-op"),
        }
    }
}

/// An entry as observed in one node's log, with the preceding entry's term. If all entries with the same index and
/// term agree on `prev_term` and `command`, Log Matching follows by induction.
#[derive(Clone, Copy, Debug)]
struct ObservedEntry {
    term: u64,
    prev_term: u64,
    command: CommandId,
    node: NodeId,
}

/// Every entry observed in any log.
#[derive(Debug, Default)]
pub(super) struct Entries {
    /// The first entry observed at each index, starting at 1. Usually it is the only entry that ever appears at
    /// that index.
    first: Vec<Option<ObservedEntry>>,
    /// Entries with a different term from the first one observed at their index, keyed by index and term.
    others: BTreeMap<(u64, u64), ObservedEntry>,
}

impl Entries {
    /// Returns the highest index seen in any log.
    pub fn last(&self) -> u64 {
        self.first.len() as u64
    }

    /// Returns the terms of the entries that contain this command at `index`.
    pub fn terms_of(&self, index: u64, command: CommandId) -> impl Iterator<Item = u64> {
        let position = usize::try_from(index).ok().and_then(|index| index.checked_sub(1));
        let first = position.and_then(|position| self.first.get(position)).and_then(Option::as_ref);
        let others = self.others.range((index, 0)..=(index, u64::MAX)).map(|(_, entry)| entry);
        first.into_iter().chain(others).filter(move |entry| entry.command == command).map(|entry| entry.term)
    }

    /// Returns the entry recorded for this index and term, inserting `new` if there is none.
    fn get_or_insert(&mut self, index: u64, new: ObservedEntry) -> ObservedEntry {
        let position = index as usize - 1;
        if position >= self.first.len() {
            self.first.resize(position + 1, None);
        }
        let first = self.first[position].get_or_insert(new);
        if first.term == new.term { *first } else { *self.others.entry((index, new.term)).or_insert(new) }
    }
}

/// Checks the entries that were added to this node's log since the last check.
pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    entries: &mut Entries,
) -> Result<(), InvariantViolation> {
    if !step.log_changed() {
        return Ok(());
    }
    let log = &step.raft.log;
    let start = step.now.unchanged_since(&step.before, log);
    let mut prev_term = log.term(start).unwrap_or_default();
    for (entry, index) in log.after(start).zip(start + 1..) {
        let new =
            ObservedEntry { term: entry.term, prev_term, command: CommandId::new(entry), node: step.id };
        compare(index, &new, &entries.get_or_insert(index, new))?;
        prev_term = entry.term;
    }
    Ok(())
}

fn compare(index: u64, new: &ObservedEntry, first: &ObservedEntry) -> Result<(), InvariantViolation> {
    let ObservedEntry { term, prev_term, command, node } = new;
    if *command != first.command {
        let other = first.node;
        let found = first.command;
        let facts = format!("at index {index} of term {term}, {node} has {command}, but {other} had {found}");
        return INFO.violated(facts);
    }
    if *prev_term != first.prev_term {
        let other = first.node;
        let found = first.prev_term;
        let same = if other == *node { "it had before".to_owned() } else { other.to_string() };
        return INFO.violated(format!(
            "at index {index} of term {term}, {node} has the same entry as {same}, but the preceding \
             entry is from term {prev_term} instead of term {found}"
        ));
    }
    Ok(())
}
