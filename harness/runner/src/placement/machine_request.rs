//! Requests that faults send to a node's machine to control its supervisor and its files.
//!
//! Requests and responses are plain data, so they can be sent to another machine. All paths refer to the
//! node's machine.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::{fs, io};

use ordalia_store::record::{CaptureLog, FileEvent};
use ordalia_supervisor::{
    Damage, DamageRecord, DataDirectory, DataLossMode, PowerLossReport, Supervisor, SyscallFault,
    SyscallFaultEffect,
};
use serde::{Deserialize, Serialize};

use crate::lock;
use crate::placement::{installed_program, working_copy};
use crate::recording::capture::FileCapture;

/// An action to perform on a node's machine. Unless a variant specifies otherwise, the response is
/// [`MachineResponse::Done`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MachineRequest {
    /// Treats everything that the node has written so far as synced. Does nothing if there is no supervisor.
    DeclareDurable,
    /// Treats the files written while installing the node as synced; see [`Supervisor::end_first_start`]. Does nothing
    /// if there is no supervisor.
    EndFirstStart,
    /// Records that the latest process has finished starting. Does nothing if there is no supervisor.
    NoteReady,
    /// Starts injecting a fault into the node's system calls. The number identifies the fault in later requests.
    Disturb(u64, SyscallFault),
    /// Reports the given fault's [`MachineResponse::Effect`] so far.
    Observe(u64),
    /// Ends the given fault and reports its [`MachineResponse::Effect`].
    End(u64),
    /// Reports any [`MachineResponse::Interference`] caused by the supervisor.
    AskInterference,
    /// Returns the file operations captured since the last such request, as [`MachineResponse::FileEvents`].
    TakeFileEvents,
    /// Simulates a power loss on a node that is down by undoing its unsynced writes. Reports them as
    /// [`MachineResponse::Lost`].
    LosePower {
        /// Which writes are lost.
        loss: DataLossMode,
        /// Whether creations, renames and removals may be lost too.
        directories: bool,
        /// The seed for random choices.
        seed: u64,
    },
    /// Copies the node's data to a new directory at the given path.
    Copy(PathBuf),
    /// Damages a stopped node's data. Reports [`MachineResponse::Damaged`], unless there is nothing to damage.
    Damage {
        /// The kind of damage to inflict.
        damage: Damage,
        /// A new directory in which to back up the original contents.
        backup: PathBuf,
        /// The seed for random choices.
        seed: u64,
    },
    /// Undoes all damage since the last repair. [`MachineResponse::Holds`] indicates whether all of it could be
    /// undone.
    Repair,
    /// Checks that a directory is safe to damage, and reports its canonical path as [`MachineResponse::Path`].
    CheckData {
        /// The data directory.
        data: PathBuf,
        /// Paths that the data directory must not contain.
        foreign: Vec<PathBuf>,
    },
    /// Checks whether a directory has any contents, and reports the result as [`MachineResponse::Holds`].
    HasData(PathBuf),
    /// Claims a custom data directory until the placement is dropped. [`MachineResponse::Holds`] indicates whether it
    /// contains only what earlier tests left there.
    ClaimData(PathBuf),
    /// Records that the target has reset the claimed data directory.
    NoteReset,
    /// Replaces the data directory at this canonical path with a copy, until the placement is dropped. The node must
    /// not have been started.
    UseWorkingCopy(PathBuf),
    /// Empties the data directory of a node that is down, and then creates `files` in it.
    ClearData {
        /// The data directory.
        data: PathBuf,
        /// The files to create in the emptied directory, by name.
        files: BTreeMap<String, String>,
    },
    /// Atomically replaces a file's contents with the given text.
    Write(PathBuf, String),
    /// Removes a file if its contents match the given text.
    Withdraw(PathBuf, String),
    /// Checks whether a file exists, and reports the result as [`MachineResponse::Holds`].
    Exists(PathBuf),
    /// Looks up a file by absolute path or by name in `PATH`. Reports [`MachineResponse::Path`] if it exists.
    Find(PathBuf),
    /// Looks up a file by absolute path or by name in `PATH`, and reports the [`MachineResponse::Digest`] of its
    /// contents.
    Digest(PathBuf),
}

/// The result of a [`MachineRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MachineResponse {
    /// There is nothing to report.
    Done,
    /// The result of a yes-or-no query.
    Holds(bool),
    /// The observed effect of a system call fault.
    Effect(SyscallFaultEffect),
    /// The latest operations on the node's data files.
    FileEvents(CaptureLog<FileEvent>),
    /// The data discarded by a power loss.
    Lost(PowerLossReport),
    /// Describes how the supervisor may have exposed the node to behaviour that is impossible on a real
    /// machine.
    Interference(String),
    /// What was damaged.
    Damaged {
        /// The damaged file, relative to the data directory, or `None` if the whole directory is affected.
        #[serde(skip_serializing_if = "Option::is_none")]
        file: Option<String>,
        /// The offset of the flipped bit, or the new length, in bytes.
        #[serde(skip_serializing_if = "Option::is_none")]
        offset: Option<u64>,
    },
    /// The resolved path of a file or directory.
    Path(PathBuf),
    /// A hash of a file's contents.
    Digest(u64),
}

/// A node's supervisor and its associated state.
#[derive(Debug)]
pub(super) struct NodeSupervisor {
    pub supervisor: Supervisor,
    pub capture: FileCapture,
    /// The damage that the next [`MachineRequest::Repair`] will try to undo, oldest first.
    pub damages: Mutex<Vec<DamageRecord>>,
}

impl MachineRequest {
    /// Whether the request may block long enough to delay clients on the same runtime.
    pub(super) fn is_slow(&self) -> bool {
        use MachineRequest::*;
        matches!(self, LosePower { .. } | Copy(_) | Damage { .. } | Repair | ClearData { .. } | Digest(_))
    }

    /// Executes the request on this machine.
    pub(super) fn execute(self, supervised: Option<&NodeSupervisor>) -> io::Result<MachineResponse> {
        match (self, supervised) {
            (Self::CheckData { data, foreign }, _) => check_data(&data, &foreign),
            (Self::HasData(data), _) => working_copy::has_data(&data).map(MachineResponse::Holds),
            (Self::ClearData { data, files }, _) => {
                DataDirectory::open(&data).map_err(io::Error::other)?.remove(|_| true)?;
                for (name, text) in &files {
                    fs::write(data.join(name), text)?;
                }
                supervised.inspect(|supervised| lock(&supervised.damages).clear());
                Self::DeclareDurable.execute(supervised)
            }
            (Self::Write(path, text), _) => {
                let partial = path.with_extension("partial");
                fs::write(&partial, text)
                    .and_then(|()| fs::rename(partial, path))
                    .map(|()| MachineResponse::Done)
            }
            (Self::Withdraw(path, text), _)
                if fs::read(&path).is_ok_and(|found| found == text.as_bytes()) =>
            {
                fs::remove_file(path).map(|()| MachineResponse::Done)
            }
            (Self::Exists(path), _) => path.try_exists().map(MachineResponse::Holds),
            (Self::Find(name), _) => Ok(find(&name).map_or(MachineResponse::Done, MachineResponse::Path)),
            (Self::Digest(name), _) => find(&name).map_or(Ok(MachineResponse::Done), |file| digest(&file)),
            (Self::Withdraw(..), _)
            | (Self::DeclareDurable | Self::EndFirstStart | Self::NoteReady, None) => {
                Ok(MachineResponse::Done)
            }
            (request, Some(supervised)) => supervised.execute(request),
            (_, None) => Err(io::Error::other("it has no supervisor")),
        }
    }
}

impl NodeSupervisor {
    fn execute(&self, request: MachineRequest) -> io::Result<MachineResponse> {
        let Self { supervisor, capture, damages } = self;
        match request {
            MachineRequest::DeclareDurable => supervisor.declare_durable(),
            MachineRequest::EndFirstStart => supervisor.end_first_start(),
            MachineRequest::NoteReady => supervisor.note_ready(),
            MachineRequest::Disturb(fault, disturbance) => supervisor.begin(fault, disturbance),
            MachineRequest::Observe(fault) => return Ok(MachineResponse::Effect(supervisor.effect(fault))),
            MachineRequest::End(fault) => {
                return supervisor.end(fault).map(MachineResponse::Effect).map_err(io::Error::other);
            }
            MachineRequest::TakeFileEvents => return Ok(MachineResponse::FileEvents(capture.take())),
            MachineRequest::AskInterference => {
                return Ok(supervisor
                    .interference()
                    .map_or(MachineResponse::Done, MachineResponse::Interference));
            }
            MachineRequest::LosePower { loss, directories, seed } => {
                return supervisor.lose_power(loss, directories, seed).map(MachineResponse::Lost);
            }
            MachineRequest::Copy(copy) => supervisor.data().copy_to(&copy)?,
            MachineRequest::Damage { damage, backup, seed } => {
                if let Some(damaged) = supervisor.damage(&damage, backup, seed)? {
                    let report =
                        MachineResponse::Damaged { file: damaged.file.clone(), offset: damaged.offset };
                    lock(damages).push(damaged);
                    return Ok(report);
                }
            }
            MachineRequest::Repair => {
                let untried = std::mem::take(&mut *lock(damages));
                let repair = |are_all_undone, damaged| {
                    supervisor.repair(damaged).map(|is_undone| is_undone && are_all_undone)
                };
                return untried.iter().rev().try_fold(true, repair).map(MachineResponse::Holds);
            }
            file_request => return file_request.execute(None),
        }
        Ok(MachineResponse::Done)
    }
}

fn check_data(data: &Path, foreign: &[PathBuf]) -> io::Result<MachineResponse> {
    let data = DataDirectory::open(data).map_err(io::Error::other)?;
    foreign.iter().try_for_each(|path| data.require_outside(path)).map_err(io::Error::other)?;
    Ok(MachineResponse::Path(data.path().to_owned()))
}

fn find(name: &Path) -> Option<PathBuf> {
    match name.is_absolute() {
        true => name.exists().then(|| name.to_owned()),
        false => installed_program(name.to_str()?),
    }
}

fn digest(file: &Path) -> io::Result<MachineResponse> {
    let mut hasher = DefaultHasher::new();
    fs::read(file)?.hash(&mut hasher);
    Ok(MachineResponse::Digest(hasher.finish()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn withdraw_removes_a_file_only_if_its_contents_match() {
        let directory = tempfile::tempdir().unwrap();
        let file = || directory.path().join("order.json");
        let exists_after = |request: MachineRequest| {
            request.execute(None).and_then(|_| MachineRequest::Exists(file()).execute(None)).unwrap()
        };
        assert_eq!(
            exists_after(MachineRequest::Write(file(), "later".to_owned())),
            MachineResponse::Holds(true)
        );
        assert_eq!(
            exists_after(MachineRequest::Withdraw(file(), "earlier".to_owned())),
            MachineResponse::Holds(true)
        );
        assert_eq!(
            exists_after(MachineRequest::Withdraw(file(), "later".to_owned())),
            MachineResponse::Holds(false)
        );
    }

    #[test]
    fn injecting_a_syscall_fault_requires_a_supervisor() {
        assert!(MachineRequest::Disturb(0, SyscallFault::FullDisk).execute(None).is_err());
        assert_eq!(MachineRequest::DeclareDurable.execute(None).unwrap(), MachineResponse::Done);
    }
}
