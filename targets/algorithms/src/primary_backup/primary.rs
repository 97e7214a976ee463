//! The primary role. Reads are also replicated as commands, because only the backups can confirm that this
//! node is still the primary.

use ordalia_node::NodeId;

use crate::primary_backup::progress::{Backup, Primary};
use crate::primary_backup::replica::Replica;
use crate::primary_backup::{Bug, Message, Out};
use crate::state_machine::Command;

/// A lagging backup that has not responded for this many ticks is sent a new checkpoint.
const PATIENCE: u32 = 3;

impl Replica {
    /// Becomes the primary of the current view.
    pub fn lead(&mut self, out: &mut Out) {
        for backup in &self.view.backups {
            out.send(*backup, Message::Checkpoint(self.view.clone(), self.machine.clone()));
        }
        self.primary = Some(Primary::new(&self.view.backups));
    }

    pub fn on_command(&mut self, command: Command, out: &mut Out) {
        let is_synchronous =
            self.synchronous.zip(command.request.key()).is_some_and(|(start, key)| key.0.starts_with(start));
        let result = self.execute(&command, out);
        let Some(primary) = &mut self.primary else { return };
        primary.unsent.push(command);
        if is_synchronous {
            primary.held.extend(result.map(|result| (self.machine.applied, result)));
            self.replicate(out);
            self.release(out);
        } else if let Some(result) = result {
            self.respond(result, false, out);
        }
    }

    pub fn on_stored(&mut self, from: NodeId, applied: u64, out: &mut Out) {
        let Some(backup) = self.primary.as_mut().and_then(|primary| primary.backups.get_mut(&from)) else {
            return;
        };
        *backup = Backup { stored: backup.stored.max(Some(applied)), silent_ticks: 0 };
        self.release(out);
    }

    pub fn supervise_backups(&mut self, out: &mut Out) {
        self.replicate(out);
        let Some(primary) = &mut self.primary else { return };
        for (node, backup) in
            primary.backups.iter_mut().filter(|(_, backup)| backup.stored < Some(self.machine.applied))
        {
            backup.silent_ticks += 1;
            if backup.silent_ticks.is_multiple_of(PATIENCE) {
                out.send(*node, Message::Checkpoint(self.view.clone(), self.machine.clone()));
            }
        }
    }

    fn replicate(&mut self, out: &mut Out) {
        let Some(primary) = self.primary.as_mut().filter(|primary| !primary.unsent.is_empty()) else {
            return;
        };
        let commands = std::mem::take(&mut primary.unsent);
        let append = Message::Append(
            (self.view.number, self.machine.applied.saturating_sub(commands.len() as u64)),
            commands,
        );
        for backup in primary.backups.keys() {
            out.send(*backup, append.clone());
        }
    }

    /// Responds to the commands that all backups have stored.
    fn release(&mut self, out: &mut Out) {
        let Some(Primary { backups, held, .. }) = &mut self.primary else { return };
        let awaited = backups
            .values()
            .filter(|backup| backup.silent_ticks < PATIENCE || !self.bugs.has(Bug::SilentAsync));
        let stored = awaited.map(|backup| backup.stored.unwrap_or(0)).min().unwrap_or(u64::MAX);
        let released: Vec<_> =
            held.drain(..held.partition_point(|(position, _)| *position <= stored)).collect();
        for (_, result) in released {
            self.respond(result, true, out);
        }
    }
}
