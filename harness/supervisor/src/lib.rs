//! Crash points, power loss, disk faults and clock skew for any Linux program, without root and without a change to the program.
//!
//! A [`Supervisor`] is a thread that the kernel asks before some system calls of a node and of all its descendants
//! (`seccomp_unotify(2)`). It lets a call continue, delays it, fails it, or answers it. So it does not depend on a C library,
//! and works for static programs too.
//!
//! | module | does |
//! |---|---|
//! | `watched`, `seccomp` | what is watched, the filter for that, and the exchange with the kernel |
//! | `call`, `write`, `caller`, `memory`, `mappings` | what a call asks for, and the files and the memory of the thread that makes it |
//! | `service`, `decision` | the thread, and what it answers |
//! | `untraced` | the supervisor's own calls that the deterministic engine does not intercept |
//! | `unsynced` | what a power loss may undo |
//! | `crash_points` | where between its file operations and sends the node is stopped |
//! | `clock` | the wall clock of the node |
//! | `interruptions` | whether a signal may have made a watched call fail |
//! | `data`, `damage` | the directory of a node, and changes to it while the node is down |
//!
//! Nothing outside of the [`DataDirectory`] is ever changed.
//!
//! # The supervisor is a thread of the placement
//! As a wrapper it would be killed with its node in the middle of an update, and would stand between the node and its
//! signals. As a thread it also remembers unsynced data over a kill, as the kernel does.

mod aio;
mod call;
mod caller;
mod clock;
mod crash_points;
mod damage;
mod data;
mod decision;
mod error;
mod interruptions;
mod mappings;
mod memory;
mod seccomp;
mod service;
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
pub use clock::{Skew, auxiliary_value, vdso_function};
pub use crash_points::{Countdown, Operation, Points};
pub use damage::{Damage, Damaged, FilePatterns};
pub use data::DataDirectory;
use decision::State;
pub use decision::{Disturbance, Effect};
pub use error::SupervisorError;
pub use mappings::Mapping;
pub use memory::{Buffers, Memory};
pub use seccomp::{Entrance, bpf};
pub use unsynced::{Loss, Lost};
pub use watched::Watched;

/// Watches all incarnations of one node. When it is dropped, the watched calls of a process that still runs fail.
#[derive(Debug)]
pub struct Supervisor {
    data: DataDirectory,
    state: Arc<Mutex<State>>,
    entrance: Entrance,
    thread: Option<JoinHandle<()>>,
}

impl Supervisor {
    /// Starts the thread. All that the directory contains now is durable.
    ///
    /// # Errors
    /// Fails if the directory is not a [`DataDirectory`], or if this machine cannot watch these things.
    pub fn start(data: &Path, watched: Watched) -> Result<Self, SupervisorError> {
        let data = if watched.files {
            DataDirectory::open(data)?
        } else if watched.steps {
            DataDirectory::observed(data)?
        } else {
            DataDirectory::unused()
        };
        let (outer, inner) = UnixDatagram::pair()?;
        let entrance = Entrance::new(outer, watched)?;
        let state = Arc::new(Mutex::new(State::new(&data, watched)?));
        let shared = Arc::clone(&state);
        let thread = thread::Builder::new().name("supervisor".to_owned());
        let thread = thread.spawn(move || service::serve(&inner, &shared))?;
        Ok(Self { data, state, entrance, thread: Some(thread) })
    }

    /// The way for a process to come under this supervisor.
    pub fn entrance(&self) -> Entrance {
        self.entrance.clone()
    }

    /// The directory that is watched.
    pub fn data(&self) -> &DataDirectory {
        &self.data
    }

    /// Treats all that the node has written so far as synced. Call this after changes to its files that it has not made itself.
    pub fn declare_durable(&self) {
        lock(&self.state).unsynced.sync_all();
    }

    /// Makes the installation durable: all names, and the files written by shells or by programs that no longer run.
    /// What the server itself has written and not synced can still be lost.
    pub fn end_first_start(&self) {
        lock(&self.state).unsynced.end_first_start();
    }

    /// Notes that the latest process has finished its start. Only later writes show that the node stores its data here.
    pub fn note_ready(&self) {
        let mut state = lock(&self.state);
        state.unsynced.is_ready = true;
        state.steps.end_recovery();
    }

    /// Notes that the harness is about to pause or end the node, so that its signals are not taken for those of the node.
    pub fn note_stop(&self) {
        lock(&self.state).interruptions.note_stop();
    }

    /// Notes that the harness is about to continue a paused node.
    pub fn note_resume(&self) {
        lock(&self.state).interruptions.note_run();
    }

    /// Says how the supervisor may have treated the node as no real machine does. If so, the node is not to blame for what it
    /// has done.
    pub fn interference(&self) -> Option<String> {
        lock(&self.state).interference()
    }

    /// Begins a fault with this number. Several faults add up, and they outlast a restart of the node.
    pub fn begin(&self, fault: u64, disturbance: Disturbance) {
        lock(&self.state).begin(fault, disturbance);
    }

    /// What a fault has done so far.
    pub fn effect(&self, fault: u64) -> Effect {
        lock(&self.state).effect(fault)
    }

    /// Ends a fault, and returns what it has done. Delayed calls go on.
    ///
    /// # Errors
    /// Fails if the thread has ended, or could not do its work for a call.
    pub fn end(&self, fault: u64) -> Result<Effect, SupervisorError> {
        let effect = lock(&self.state).end(fault);
        self.entrance.wake()?;
        effect
    }

    /// Undoes writes that were not synced, and with `directories` also changes of names. What remains is durable. No process of the node may run.
    ///
    /// # Errors
    /// Fails if a file cannot be changed.
    pub fn lose_power(&self, loss: Loss, directories: bool, seed: u64) -> io::Result<Lost> {
        lock(&self.state).unsynced.lose(loss, directories, seed)
    }

    /// Damages the data. `None` if there is nothing to damage. No process of the node may run. A damage of the whole
    /// directory keeps the former contents in `backup`, which must not exist yet.
    ///
    /// # Errors
    /// Fails if a file cannot be read or changed.
    pub fn damage(&self, damage: &Damage, backup: PathBuf, seed: u64) -> io::Result<Option<Damaged>> {
        let damaged = damage.apply(&self.data, backup, seed);
        self.declare_durable();
        damaged
    }

    /// Undoes a damage, unless the node has overwritten it. Returns whether it did. No process of the node may run.
    ///
    /// # Errors
    /// Fails if a file cannot be read or changed.
    pub fn repair(&self, damaged: &Damaged) -> io::Result<bool> {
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

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}
