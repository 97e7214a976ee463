//! Disks are slow, full or corrupt.
//!
//! A slow disk blocks a node while it is handling an input. After an I/O error, a node may exit, but must not respond
//! as if the write had succeeded. If its data is corrupt, it may refuse to start, but must not serve incorrect data.
//!
//! A persistent error barely exercises error handling, because the node is restarted before the disk works again. A
//! *transient* error clears early in the fault, so a retry succeeds and the process continues in whatever state the
//! error left.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Variant, weighted};
use crate::fault::label::targets_label;
use crate::schedule::check::MAX_DELAY_MS;
use crate::{Injection, Roles, Targets};

/// Injects a disk fault. Healing repairs the disks, but not any corrupted data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    /// The nodes whose disks are affected.
    pub targets: Targets,
    /// What happens to the disks.
    pub fault: DiskFault,
}

/// The ways in which a disk can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum DiskFault {
    /// Every write takes longer to become durable.
    Slow {
        /// Milliseconds added to each write.
        delay_ms: u64,
    },
    /// The process is killed and immediately restarted, after which every write takes longer to become
    /// durable.
    Restart {
        /// Milliseconds added to each write.
        delay_ms: u64,
    },
    /// Writes that need space fail with `ENOSPC`. A node whose write has failed is restarted when the fault ends.
    Full,
    /// Writes fail with `EIO`. A node whose write failed is restarted when the fault is healed.
    WriteError,
    /// Syncs fail with `EIO`. A node whose sync failed is restarted when the fault is healed, and loses that
    /// sync's data.
    SyncError,
    /// One write fails with `EIO`.
    FailedWrite {
        /// The number of writes that succeed first.
        skip: u64,
    },
    /// One sync fails with `EIO`. As on Linux, a later sync does not save its data unless the node writes it again.
    FailedSync {
        /// The number of syncs that succeed first.
        skip: u64,
    },
    /// The disk fills up during the next write, and writes then briefly fail with `ENOSPC`.
    BriefFull {
        /// Milliseconds until there is space again.
        full_ms: u64,
    },
    /// Writes briefly become short: they store and report only some of their bytes.
    ShortWrite,
    /// The process is killed, a stored bit is flipped, and the process is restarted when the fault is healed.
    /// A simulated node refuses to start and stays down. If a real process refuses to start, its data is
    /// repaired and it is restarted again.
    Flip,
    /// Like `Flip`, but truncates a file.
    Truncate,
    /// Like `Flip`, but empties the data directory.
    Wipe,
    /// The data is copied when the fault begins, and restored from that copy when it is healed. Both steps restart the
    /// process.
    Rollback,
}

impl DiskFault {
    /// Returns true if the fault requires real files. Simulated disks store only records.
    pub fn needs_files(self) -> bool {
        matches!(self, Self::Truncate | Self::Wipe | Self::Rollback) || self.is_transient()
    }

    /// Returns true if the error clears by itself. Healing then restarts a node only if it has not recovered.
    pub fn is_transient(self) -> bool {
        matches!(
            self,
            Self::FailedWrite { .. } | Self::FailedSync { .. } | Self::BriefFull { .. } | Self::ShortWrite
        )
    }
}

/// The exclusive upper bound on `skip`, the number of calls that succeed before a transient error. A commit rarely
/// makes more calls than this, so the error can hit any of them.
const SKIPPED_CALLS: usize = 4;

/// Creates a variant whose error clears by itself.
const fn transient(name: &'static str, about: &'static str) -> Variant {
    Variant { needs_files: true, needs_durability: true, ..Variant::new(name, 1, about) }
}

/// Creates a variant that corrupts data. It requires three nodes, because by default a majority must stay intact.
const fn damage(name: &'static str, needs_files: bool, about: &'static str) -> Variant {
    Variant { lasting: true, needs_files, ..Variant::new(name, 3, about) }
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "disk",
    about: "slows disks down, injects I/O errors or corrupts stored data",
    evidence: "a slow or failed write or sync in the data directory, or corrupted data",
    effects: &[FaultEffect::EndsProcess, FaultEffect::DisturbsDisk, FaultEffect::Lingers],
    hazards: &[FailureMode::Restart, FailureMode::Delay],
    traits: &[],
    variants: &[
        Variant::new("slow", 1, "makes writes take longer to become durable"),
        Variant::new("restart", 1, "kills the process and immediately restarts it with a slow disk"),
        Variant::new("full", 1, "fails writes with ENOSPC; the node may exit, and is restarted afterwards"),
        Variant::new("error", 1, "fails writes or syncs with EIO (opt-in for built-in targets)"),
        transient(
            "failed-write",
            "fails one write with EIO; a node that recovers keeps running (opt-in; real processes only)",
        ),
        transient(
            "failed-sync",
            "fails one sync with EIO; later syncs do not save its data (opt-in; real processes only)",
        ),
        transient(
            "brief-full",
            "fills the disk for a moment; a node that recovers keeps running (opt-in; real processes only)",
        ),
        transient(
            "short-write",
            "makes writes store only a part of their bytes (opt-in; real processes only)",
        ),
        damage(
            "flip",
            false,
            "flips a bit on disk; the node may refuse to start, but must not serve corrupt data",
        ),
        damage("truncate", true, "truncates a file (opt-in; real processes only)"),
        damage("wipe", true, "deletes all of the node's data (opt-in; real processes only)"),
        damage("rollback", true, "replaces the node's data with an older copy (opt-in; real processes only)"),
    ],
    table: &[
        weighted("slow", 2, 500, 3000),
        weighted("restart", 1, 500, 2500),
        weighted("full", 2, 600, 2500),
        weighted("full", 1, 100, 300),
        // Give this a low weight, because the node may stay down for the rest of the test.
        weighted("flip", 1, 100, 1000),
        weighted("error", 0, 200, 1500),
        weighted("truncate", 0, 100, 1000),
        weighted("wipe", 0, 100, 1000),
        weighted("rollback", 0, 1000, 2500),
        // These errors occur early in the fault. The long duration leaves time to see whether the node recovers.
        weighted("failed-write", 0, 1000, 2000),
        weighted("failed-sync", 0, 1000, 2000),
        weighted("brief-full", 0, 1000, 2000),
        weighted("short-write", 0, 1000, 2000),
    ],
    sample: |variant, sampler| {
        let (targets, fault) = match variant {
            "slow" => {
                let delay_ms = sampler.one_of(&[5, 20, 50, 200, 500]);
                (sampler.some_targets(), DiskFault::Slow { delay_ms })
            }
            "restart" => {
                let delay_ms = sampler.one_of(&[20, 100, 300]);
                (sampler.some_targets(), DiskFault::Restart { delay_ms })
            }
            "full" => (sampler.some_targets(), DiskFault::Full),
            "error" => (
                sampler.some_targets(),
                if sampler.rng.one_in(2) { DiskFault::WriteError } else { DiskFault::SyncError },
            ),
            "failed-write" => (
                sampler.some_targets(),
                DiskFault::FailedWrite { skip: sampler.rng.index(SKIPPED_CALLS) as u64 },
            ),
            "failed-sync" => (
                sampler.some_targets(),
                DiskFault::FailedSync { skip: sampler.rng.index(SKIPPED_CALLS) as u64 },
            ),
            "brief-full" => {
                (sampler.some_targets(), DiskFault::BriefFull { full_ms: sampler.one_of(&[20, 100, 250]) })
            }
            "short-write" => (sampler.some_targets(), DiskFault::ShortWrite),
            "truncate" => (sampler.damaged_node(), DiskFault::Truncate),
            "wipe" => (sampler.damaged_node(), DiskFault::Wipe),
            "rollback" => (sampler.damaged_node(), DiskFault::Rollback),
            "flip" => (sampler.damaged_node(), DiskFault::Flip),
            _ => unreachable!("disk:{variant} is not in the table"),
        };
        Disk { targets, fault }.into()
    },
};

impl Definition for Disk {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(|nodes| Injection::Disk { nodes, fault: self.fault })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let what = match self.fault {
            DiskFault::Slow { delay_ms } => format!("takes {delay_ms} ms more for each write"),
            DiskFault::Restart { delay_ms } => {
                format!("takes {delay_ms} ms more for each write after a restart")
            }
            DiskFault::Full => "is full".to_owned(),
            DiskFault::WriteError => "fails to write".to_owned(),
            DiskFault::SyncError => "fails to sync".to_owned(),
            DiskFault::FailedWrite { .. } => "fails one write".to_owned(),
            DiskFault::FailedSync { .. } => "fails one sync".to_owned(),
            DiskFault::BriefFull { full_ms } => format!("is full for {full_ms} ms"),
            DiskFault::ShortWrite => "cuts writes short".to_owned(),
            DiskFault::Flip => "has a bit flipped".to_owned(),
            DiskFault::Truncate => "has a file truncated".to_owned(),
            DiskFault::Wipe => "is wiped".to_owned(),
            DiskFault::Rollback => "is rolled back".to_owned(),
        };
        format!("disk of {} {what}", targets_label(&self.targets, resolved))
    }

    fn check(&self) -> Result<(), ParameterError> {
        match self.fault {
            DiskFault::Slow { delay_ms } | DiskFault::Restart { delay_ms }
                if !(1..=MAX_DELAY_MS).contains(&delay_ms) =>
            {
                Err(ParameterError::OutOfRange(format!(
                    "expected delay_ms from 1 to {MAX_DELAY_MS}, found {delay_ms}"
                )))
            }
            _ => Ok(()),
        }
    }

    fn is_lasting(&self) -> bool {
        matches!(self.fault, DiskFault::Flip | DiskFault::Truncate | DiskFault::Wipe | DiskFault::Rollback)
    }
}
