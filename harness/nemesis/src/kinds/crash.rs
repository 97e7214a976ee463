//! Processes are killed in the middle of a step.
//!
//! A *step* is a node's handling of one input. It has several *effects*, such as sending messages, replying to clients
//! and writing to disk. A randomly timed kill lands between steps or during a write, whereas a crash can land between
//! any two effects, so that, for example, only some peers receive a broadcast.
//!
//! For an unmodified program, the effects are its file operations and sends. The gap between two of them is a
//! *crash point*.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, weighted};
use crate::fault::label::targets_label;
use crate::{Fault, Injection, Roles, Targets, UnsyncedDataLoss};

/// Kills processes between two effects of a step. Healing restarts them with their data intact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Crash {
    /// The nodes that are killed.
    pub targets: Targets,
    /// How many more effects, such as sends and disk writes, a node performs before it is killed.
    #[serde(default)]
    pub after: u64,
    /// For an unmodified program, the type of crash point at which to crash. If absent, the node crashes at a
    /// [`CrashPoint::Rare`] point, or at the end of the fault if it reaches none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub point: Option<CrashPoint>,
    /// For an unmodified program, the unsynced data to discard, as in a power loss. Absent for a plain kill.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loses: Option<UnsyncedDataLoss>,
}

impl Crash {
    /// Creates a crash after the given number of effects, which works with any target that supports crashes.
    pub fn new(targets: Targets, after: u64) -> Self {
        Self { targets, after, point: None, loses: None }
    }
}

/// Where an unmodified program crashes. For a specific file operation, set [`Crash::after`] to 0 to crash just before
/// the operation, or to 1 to crash just after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CrashPoint {
    /// Next to an infrequent file operation at which the node has not crashed before.
    Rare,
    /// Just after the first send that follows a file operation.
    Send,
    /// At the next truncation.
    Truncate,
    /// At the next rename.
    Rename,
    /// At the next file deletion.
    Unlink,
    /// At the next sync.
    Fsync,
}

/// Evidence of where an unmodified program crashed, stored in the fault's last record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashPointHit {
    /// The node that crashed.
    pub node: NodeId,
    /// The crash point, such as `after rename(log.tmp, log), before fsync(snapshot)`. `None` if the node reached none.
    #[serde(deserialize_with = "Option::deserialize")]
    pub point: Option<String>,
}

impl CrashPointHit {
    /// Returns the [`Crash::point`] and [`Crash::after`] values that reproduce this crash. Returns `None` unless the
    /// crash was next to a rename, unlink or truncation, because other operations are too frequent to identify it.
    pub fn aim(&self) -> Option<(CrashPoint, u64)> {
        let text = self.point.as_deref()?;
        for (name, point) in [
            ("rename", CrashPoint::Rename),
            ("unlink", CrashPoint::Unlink),
            ("truncate", CrashPoint::Truncate),
        ] {
            if text.starts_with(&format!("after {name}(")) {
                return Some((point, 1));
            }
            if text.contains(&format!(", before {name}(")) {
                return Some((point, 0));
            }
        }
        None
    }
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "crash",
    about: "kills processes between two file operations or messages, then restarts them",
    evidence: "a killed process",
    effects: &[FaultEffect::EndsProcess, FaultEffect::InterruptsStep],
    hazards: &[FailureMode::Restart],
    traits: &[],
    variants: &[],
    table: &[weighted("", 1, 100, 300), weighted("", 1, 600, 1500)],
    sample: |_, sampler| {
        let targets = sampler.some_targets();
        Crash::new(targets, sampler.one_of(&[0, 1, 2, 3, 4, 6, 10])).into()
    },
};

impl Definition for Crash {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let Self { after, point, loses, .. } = *self;
        self.targets.resolve(roles).map(|nodes| Injection::Crash { nodes, after, point, loses })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let next = self.after.saturating_add(1);
        let near = |operation: &str| match self.after {
            0 => format!("just before {operation}"),
            1 => format!("just after {operation}"),
            steps => format!("{steps} steps from {operation}"),
        };
        let place = match self.point {
            None => format!("before effect {next}"),
            Some(CrashPoint::Rare) => format!("at rare point {next}"),
            Some(CrashPoint::Send) => "after a write and a send".to_owned(),
            Some(CrashPoint::Truncate) => near("a truncate"),
            Some(CrashPoint::Rename) => near("a rename"),
            Some(CrashPoint::Unlink) => near("an unlink"),
            Some(CrashPoint::Fsync) => near("an fsync"),
        };
        let power = if self.loses.is_some() { " (power loss)" } else { "" };
        format!("crash {} {place}{power}", targets_label(&self.targets, resolved))
    }

    fn simpler(&self) -> Vec<Fault> {
        let earlier = Self { after: self.after / 2, ..self.clone() };
        if self.after > 0 { vec![earlier.into()] } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crash_point_is_identified_by_its_rarer_operation() {
        let aim = |text: &str| CrashPointHit { node: NodeId::new(1), point: Some(text.to_owned()) }.aim();
        assert_eq!(aim("after truncate(wal), before rename(a, b)"), Some((CrashPoint::Rename, 0)));
        assert_eq!(aim("after truncate(meta), before write(meta)"), Some((CrashPoint::Truncate, 1)));
        assert_eq!(aim("after write(wal), before a send"), None);
    }
}
