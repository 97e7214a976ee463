//! The primary's view of its backups' progress, and the work that is waiting on them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::NodeId;

use crate::state_machine::{Command, CommandId, Outcome};

#[derive(Debug, Default)]
pub(crate) struct Backup {
    /// The number of commands that it has stored, once it has a checkpoint of this view.
    pub stored: Option<u64>,
    pub silent_ticks: u32,
}

#[derive(Debug)]
pub(crate) struct Primary {
    pub backups: BTreeMap<NodeId, Backup>,
    /// Commands that were executed, but not sent.
    pub unsent: Vec<Command>,
    /// Results that wait for the backups, each with its position.
    pub held: VecDeque<(u64, (CommandId, Outcome))>,
}

impl Primary {
    pub fn new(backups: &BTreeSet<NodeId>) -> Self {
        let backups = backups.iter().map(|backup| (*backup, Backup::default())).collect();
        Self { backups, unsent: Vec::new(), held: VecDeque::new() }
    }

    pub fn synced(&self) -> BTreeSet<NodeId> {
        self.backups.iter().filter(|(_, backup)| backup.stored.is_some()).map(|(node, _)| *node).collect()
    }
}
