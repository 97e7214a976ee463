//! Converts the supervisor's reports to fault evidence. Each report is destructured exhaustively, so that adding a
//! field causes a compile error here.

use ordalia_nemesis::{ActivitySinceError, EvidenceItem, LostData};
use ordalia_node::NodeId;
use ordalia_supervisor::{EntryChange, PowerLossReport, SinceError, SyscallFaultEffect};

/// Describes a system call fault's effect. `restarted` says whether the node was restarted after a transient disk
/// error, and is `None` for other faults.
pub(super) fn syscalls(node: NodeId, effect: &SyscallFaultEffect, restarted: Option<bool>) -> EvidenceItem {
    // Ignore `point`, because crash points are recorded as separate evidence items.
    let SyscallFaultEffect { calls, read_ms, ahead_ms, since_error, point: _, preallocated_writes: _ } =
        *effect;
    let since_error =
        since_error.map(|SinceError { elapsed_ms, syncs }| ActivitySinceError { elapsed_ms, syncs });
    EvidenceItem::Syscalls { node, calls, read_ms, ahead_ms, since_error, restarted }
}

pub(super) fn data_loss(node: NodeId, report: PowerLossReport) -> EvidenceItem {
    let PowerLossReport {
        bytes,
        files,
        largest,
        ranges,
        torn,
        names,
        entries,
        writes_seen,
        unseen,
        unfollowed,
        kept,
    } = report;
    let lost = LostData {
        bytes,
        files: files as u64,
        largest,
        ranges,
        torn: torn as u64,
        names: names as u64,
        entries: entries.into_iter().map(|(path, change)| (path, noun(change).to_owned())).collect(),
        writes_seen,
        unseen,
        unfollowed,
        kept,
    };
    EvidenceItem::DataLoss { node, lost: Box::new(lost) }
}

fn noun(change: EntryChange) -> &'static str {
    match change {
        EntryChange::Creation => "creation",
        EntryChange::Replacement => "replacement",
        EntryChange::Rename => "rename",
        EntryChange::Removal => "removal",
    }
}
