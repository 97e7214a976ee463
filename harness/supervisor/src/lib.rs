//! Crash points, power loss, disk faults, thread stalls, clock skew and compressed time for any unmodified Linux program, without root.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! A [`Supervisor`] is a thread that intercepts selected system calls made by a node and its descendants
//! (`seccomp_unotify(2)`). It can allow, delay, fail or emulate each call. Because it does not depend on a C
//! library, it also works with statically linked programs.
//!
//! | module | purpose |
//! |---|---|
//! | `watched`, `seccomp` | the calls to intercept, the seccomp filter and the kernel interface |
//! | `call`, `write`, `caller`, `memory`, `mappings` | decoding calls, and accessing the calling thread's files and memory |
//! | `arguments`, `file_system` | recognising calls that the kernel rejects, or that concern other files |
//! | `service`, `decision` | the supervisor thread and its responses |
//! | `access`, `transient`, `short_write` | disk errors, including those that pass by themselves |
//! | `space`, `sync_errors` | which writes a full disk fails, and which syncs report an earlier failure |
//! | `untraced` | the supervisor's own calls that the deterministic engine does not intercept |
//! | `unsynced` | tracking what a power loss may undo |
//! | `crash_points` | stopping the node between file operations and sends |
//! | `file_events` | reporting the writes and syncs of data files |
//! | `stalls` | delaying single threads at their system calls |
//! | `clock` | the test's compressed [`Clock`], and each node's wall clock |
//! | `tracee`, `restarts`, `interruptions` | restarting intercepted calls that a signal interrupted, or else detecting that they may have failed |
//! | `data`, `damage` | the node's data directory, and damaging it while the node is down |
//!
//! Nothing outside the [`DataDirectory`] is ever modified.
//!
//! # The supervisor is a thread owned by the placement
//! A wrapper process would be killed along with its node, possibly in the middle of an update, and would sit
//! between the node and its signals. A thread can also keep track of unsynced data across a kill, as the
//! kernel does.

mod access;
mod aio;
mod arguments;
mod call;
mod caller;
pub mod clock;
mod crash_points;
mod damage;
mod data;
mod decision;
mod error;
mod file_events;
mod file_system;
mod interruptions;
mod mappings;
mod memory;
mod restarts;
mod seccomp;
mod service;
mod short_write;
mod space;
mod stalls;
mod sync_errors;
mod tracee;
mod transient;
mod unsynced;
mod untraced;
mod watched;
mod write;

use std::io;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};

pub use aio::{AioOperation, AioRequest};
use clock::NodeClock;
pub use clock::{Clock, Escape, Skew, auxiliary_value, vdso_function};
pub use crash_points::{CrashCountdown, CrashPointFilter, Operation};
pub use damage::{Damage, DamageRecord, FilePatterns};
pub use data::DataDirectory;
use decision::State;
pub use decision::{SyscallFault, SyscallFaultEffect};
pub use error::SupervisorError;
pub use file_events::{FileChange, ObservedCall};
pub use mappings::Mapping;
pub use memory::{Buffers, Memory};
pub use seccomp::{AttachHandle, bpf};
use sync_errors::SyncErrors;
pub use transient::{SinceError, TransientError};
pub use unsynced::{DataLossMode, EntryChange, PowerLossReport};
pub use untraced::file_length;
pub use watched::InterceptOptions;

/// Supervises all incarnations of one node. Once it is dropped, intercepted calls from any remaining
/// processes fail.
#[derive(Debug)]
pub struct Supervisor {
    data: DataDirectory,
    state: Arc<Mutex<State>>,
    entrance: AttachHandle,
    thread: Option<JoinHandle<()>>,
}

impl Supervisor {
    /// Starts the supervisor thread. The directory's current contents are treated as durable.
    ///
    /// # Errors
    /// Fails if the directory is not a valid [`DataDirectory`], or if this machine cannot intercept the
    /// requested calls.
    pub fn start(data: &Path, intercept: InterceptOptions) -> Result<Self, SupervisorError> {
        let data = if intercept.files {
            DataDirectory::open(data)?
        } else if intercept.steps {
            DataDirectory::observed(data)?
        } else {
            DataDirectory::unused()
        };
        let (outer, inner) = UnixDatagram::pair()?;
        let state = State::new(&data, intercept)?;
        let entrance = AttachHandle::new(outer, intercept, state.clock.as_ref().map(NodeClock::entrance))?;
        let state = Arc::new(Mutex::new(state));
        let shared = Arc::clone(&state);
        let thread = thread::Builder::new().name("supervisor".to_owned());
        let thread = thread.spawn(move || service::serve(&inner, &shared))?;
        Ok(Self { data, state, entrance, thread: Some(thread) })
    }

    /// Returns a handle for starting processes under this supervisor.
    pub fn entrance(&self) -> AttachHandle {
        self.entrance.clone()
    }

    /// Returns the supervised data directory.
    pub fn data(&self) -> &DataDirectory {
        &self.data
    }

    /// Reports all further operations on the node's data files, if files or steps are intercepted. The node waits while
    /// `observer` runs.
    pub fn observe_files(&self, observer: impl FnMut(ObservedCall) + Send + 'static) {
        lock(&self.state).unsynced.observer.0 = Some(Box::new(observer));
    }

    /// Treats everything that the node has written so far as synced. Call this after modifying the node's
    /// files externally.
    pub fn declare_durable(&self) {
        lock(&self.state).unsynced.declare_durable();
    }

    /// Marks the installation as durable, including all directory entries and any files written by shells or
    /// by programs that have exited. The server's own unsynced writes can still be lost.
    pub fn end_first_start(&self) {
        lock(&self.state).unsynced.end_first_start();
    }

    /// Records that the latest process has finished starting. Only later writes are evidence that the node
    /// stores its data in this directory.
    pub fn note_ready(&self) {
        let mut state = lock(&self.state);
        state.unsynced.is_ready = true;
        state.steps.end_recovery();
    }

    /// Records that the harness is about to pause or terminate the node, so that these signals are not
    /// mistaken for the node's own.
    pub fn note_stop(&self) {
        lock(&self.state).interruptions.note_stop();
    }

    /// Records that the harness is about to resume a paused node.
    pub fn note_resume(&self) {
        lock(&self.state).interruptions.note_run();
    }

    /// Describes how the supervisor may have exposed the node to behaviour that is impossible on a real
    /// machine. If this returns `Some`, the node must not be blamed for what it did.
    pub fn interference(&self) -> Option<String> {
        lock(&self.state).interference()
    }

    /// Starts a fault with the given number. Overlapping faults are combined, and they persist across node
    /// restarts.
    pub fn begin(&self, fault: u64, disturbance: SyscallFault) {
        lock(&self.state).begin(fault, disturbance);
    }

    /// Returns a fault's effect so far.
    pub fn effect(&self, fault: u64) -> SyscallFaultEffect {
        lock(&self.state).effect(fault)
    }

    /// Ends a fault and returns its effect. Any delayed calls resume.
    ///
    /// # Errors
    /// Fails if the supervisor thread has exited or failed to handle a call.
    pub fn end(&self, fault: u64) -> Result<SyscallFaultEffect, SupervisorError> {
        let effect = lock(&self.state).end(fault);
        self.entrance.wake()?;
        effect
    }

    /// Undoes unsynced writes and, if `directories` is set, unsynced changes to directory entries. Everything
    /// that remains becomes durable. The node must not be running.
    ///
    /// # Errors
    /// Fails if a file cannot be modified.
    pub fn lose_power(
        &self,
        loss: DataLossMode,
        directories: bool,
        seed: u64,
    ) -> io::Result<PowerLossReport> {
        let mut state = lock(&self.state);
        state.sync_errors = SyncErrors::default();
        state.unsynced.lose(loss, directories, seed)
    }

    /// Discards the data that failed syncs have left only in the page cache. Call this before each start of the node, because a
    /// new process would otherwise recover data that is not on disk, and has no way of knowing that.
    ///
    /// # Errors
    /// Fails if a file cannot be modified.
    pub fn evict_failed_writes(&self) -> io::Result<()> {
        let mut state = lock(&self.state);
        state.sync_errors = SyncErrors::default();
        if state.unsynced.has_failed_syncs() {
            state.unsynced.lose(DataLossMode::OfFailedSyncs, false, 0)?;
        }
        Ok(())
    }

    /// Damages the node's data, or returns `None` if there is nothing to damage. The node must not be
    /// running. If the whole directory is affected, its original contents are saved in `backup`, which must
    /// not exist yet.
    ///
    /// # Errors
    /// Fails if a file cannot be read or modified.
    pub fn damage(&self, damage: &Damage, backup: PathBuf, seed: u64) -> io::Result<Option<DamageRecord>> {
        let damaged = damage.apply(&self.data, backup, seed);
        self.declare_durable();
        damaged
    }

    /// Undoes damage unless the node has overwritten it, and returns whether it was undone. The node must not
    /// be running.
    ///
    /// # Errors
    /// Fails if a file cannot be read or modified.
    pub fn repair(&self, damaged: &DamageRecord) -> io::Result<bool> {
        let repaired = damaged.repair(&self.data);
        self.declare_durable();
        repaired
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        lock(&self.state).is_over = true;
        if let (Ok(()), Some(thread)) = (self.entrance.wake(), self.thread.take()) {
            // A panic of the thread was already reported.
            let _ = thread.join();
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
