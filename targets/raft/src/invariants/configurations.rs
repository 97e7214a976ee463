//! Checks which configuration a node uses (Ongaro's dissertation §4.1). Majorities overlap only if each node uses
//! the latest configuration in its log, including after a restart, after truncation, and after the entry is
//! compacted into a snapshot.

use std::collections::BTreeMap;

use ordalia_node::{InvariantInfo, InvariantViolation};

use super::committed::CommittedEntries;
use super::step::{NodeSummary, Step};
use crate::configuration::{Configuration, names};
use crate::{Raft, StateMachine};

pub(super) const LATEST: InvariantInfo = InvariantInfo {
    name: "latest-configuration",
    source: "Ongaro's dissertation §4.1, §5.1",
    about: "a node uses the latest configuration in its log or its snapshot, committed or not",
    otherwise: "removed servers can elect it while the current members follow another leader",
};

pub(super) const ONE_CHANGE: InvariantInfo = InvariantInfo {
    name: "one-change-at-a-time",
    source: "Ongaro's dissertation §4.1",
    about: "a leader appends a configuration only after the previous one is durable on a majority of its \
         members",
    otherwise: "majorities of the active configurations may not overlap",
};

/// Every configuration observed in any log, keyed by its entry's index and term.
#[derive(Debug, Default)]
pub(super) struct Configurations(BTreeMap<(u64, u64), Configuration>);

impl Configurations {
    /// Records the configurations among a node's new entries. They are read from the entries themselves, because
    /// the node's own list of configurations is what is being checked.
    pub fn add_new<S: StateMachine>(&mut self, raft: &Raft<S>, before: &NodeSummary, now: &NodeSummary) {
        let known = now.unchanged_since(before, &raft.log);
        for (entry, index) in raft.log.after(known).zip(known + 1..) {
            if let Some(configuration) = &entry.configuration {
                self.0.entry((index, entry.term)).or_insert_with(|| Configuration::clone(configuration));
            }
        }
    }

    /// Returns the configurations under which a leader may currently commit: the last committed one and any
    /// that may follow it. `None` represents the initial configuration, in which all nodes are members.
    pub fn current(&self, committed: &CommittedEntries) -> impl Iterator<Item = Option<&Configuration>> {
        let last = self.0.keys().rfind(|(index, term)| committed.term(*index) == Some(*term));
        let later = self.0.range(last.copied().unwrap_or_default()..);
        let possible =
            later.filter(|((index, term), _)| committed.term(*index).is_none_or(|found| found == *term));
        possible.map(|(_, configuration)| Some(configuration)).chain(last.is_none().then_some(None))
    }

    /// Returns the configurations in this node's log, including compacted ones, newest first. Each is paired with
    /// its entry's term.
    fn in_log<'a, S: StateMachine>(
        &'a self,
        step: &'a Step<'_, S>,
        committed: &'a CommittedEntries,
    ) -> impl Iterator<Item = (u64, &'a Configuration)> {
        let term_at =
            |index| if index < step.now.base { committed.term(index) } else { step.raft.log.term(index) };
        let candidates = self.0.range(..(step.now.last + 1, 0)).rev();
        candidates
            .filter(move |((index, term), _)| term_at(*index) == Some(*term))
            .map(|((_, term), configuration)| (*term, configuration))
    }
}

pub(super) fn check<S: StateMachine>(
    step: &Step<'_, S>,
    committed: &CommittedEntries,
) -> Result<(), InvariantViolation> {
    if !step.log_changed() {
        return Ok(());
    }
    let mut in_log = step.configurations.in_log(step, committed);
    let latest = in_log.next();
    check_latest(step, latest.map(|(_, configuration)| configuration))?;
    match (latest, in_log.next()) {
        (Some((term, latest)), Some((earlier_term, earlier)))
            if step.now.is_leader && term == step.now.term =>
        {
            check_earlier(step, latest, earlier, earlier_term)
        }
        _ => Ok(()),
    }
}

/// Checks that `earlier`, which was appended in `term`, is durable on a majority of its members.
fn check_earlier<S: StateMachine>(
    step: &Step<'_, S>,
    latest: &Configuration,
    earlier: &Configuration,
    term: u64,
) -> Result<(), InvariantViolation> {
    if step.is_on_majority_of(earlier, earlier.index, term) {
        return Ok(());
    }
    let node = step.id;
    let new = names(&latest.voters);
    let old = names(&earlier.voters);
    let index = earlier.index;
    ONE_CHANGE.violated(format!(
        "{node} changed the membership from {old} to {new} before the old configuration (entry \
         {index}) was durable on a majority of its members"
    ))
}

fn check_latest<S: StateMachine>(
    step: &Step<'_, S>,
    latest: Option<&Configuration>,
) -> Result<(), InvariantViolation> {
    let used = step.raft.log.configuration();
    // Also accept a newer configuration that has already been compacted, because a node can append, commit and
    // compact an entry before any check observes it as committed.
    let is_unobserved = |used: &Configuration| {
        used.index <= step.now.base && latest.is_none_or(|latest| latest.index < used.index)
    };
    if used == latest || used.is_some_and(is_unobserved) {
        return Ok(());
    }
    let describe = |configuration: Option<&Configuration>| match configuration {
        Some(Configuration { index, voters, .. }) => format!("{} (index {index})", names(voters)),
        None => "all nodes".to_owned(),
    };
    let node = step.id;
    let used = describe(used);
    let latest = describe(latest);
    LATEST.violated(format!("{node} treats {used} as the members, but its log specifies {latest}"))
}
