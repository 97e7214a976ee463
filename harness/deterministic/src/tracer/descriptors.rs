//! The descriptors whose state is in the engine, and access to the descriptors of guests.

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::libc;
use nix::sys::epoll::EpollFlags;
use nix::sys::stat::fstat;

use super::call::{Call, CallError};
use super::schedule::EventSource;
use super::signals::Masks;
use super::state::{Descriptor, Key, Kind, OpenFile, TimerId};
use super::{Tracer, sys};
use crate::Failure;
use crate::network::Readiness;

impl Tracer {
    pub(super) fn copy_descriptor(&self, call: &Call, descriptor: i32) -> Result<OwnedFd, CallError> {
        let process = self.processes.get(&call.pid).ok_or(Errno::ESRCH)?;
        match sys::copy_descriptor(&process.handle, descriptor) {
            Ok(copy) => Ok(copy),
            Err(Errno::EBADF) => Err(Errno::EBADF.into()),
            Err(errno) => Err(Failure::unavailable("copy a descriptor of a guest")(errno).into()),
        }
    }

    pub(super) fn open_file(&self, call: &Call, descriptor: u64) -> Result<OpenFile, CallError> {
        let copy = self.copy_descriptor(call, descriptor as i32)?;
        let stat = fstat(&copy)?;
        let key = self.descriptors.key_of(&stat);
        Ok(OpenFile { copy, stat, key, is_closed: false })
    }

    /// Returns the file for a call that may block: the file it has been waiting on, or else the descriptor's
    /// file.
    pub(super) fn file_of(&self, call: &mut Call, descriptor: u64) -> Result<OpenFile, CallError> {
        let Some(mut held) = call.file.take() else { return self.open_file(call, descriptor) };
        held.is_closed = held.key.is_none()
            && !self.open_file(call, descriptor).is_ok_and(|current| current.is_same_as(&held));
        Ok(held)
    }

    /// Gives the caller a new emulated descriptor. Of the flags, `O_NONBLOCK` and `O_CLOEXEC` count. `make` is called only if
    /// the caller has room for a descriptor.
    pub(super) fn create_descriptor(
        &mut self,
        call: &mut Call,
        flags: u64,
        make: impl FnOnce(&mut Self) -> Kind,
    ) -> Result<(i64, Key), CallError> {
        let socket_type = libc::SOCK_STREAM as u64 | flags & (libc::O_NONBLOCK | libc::O_CLOEXEC) as u64;
        let number = call.perform_ok(libc::SYS_socket, [libc::AF_UNIX as u64, socket_type, 0, 0, 0, 0])?;
        let file = self.open_file(call, number as u64)?;
        let stand_in = self
            .descriptors
            .exchange
            .connect(&file.copy)
            .map_err(Failure::internal("create a stand-in descriptor"))?;

        self.descriptors.last_key += 1;
        let key = Key(self.descriptors.last_key);
        if let Some(twin) = &stand_in.twin {
            // A hang-up is reported without being asked for.
            self.poller
                .add(twin, EventSource::Twin(key).event(EpollFlags::empty()))
                .map_err(Failure::internal("watch a stand-in descriptor"))?;
        }
        let kind = make(self);
        if let Kind::Socket { id, .. } = kind {
            self.descriptors.by_socket.insert(id, key);
        }
        self.descriptors.by_inode.insert(file.stat.st_ino, key);
        self.descriptors
            .all
            .insert(key, Descriptor { kind, stand_in, inode: file.stat.st_ino, pollers: BTreeSet::new() });
        self.show(key, Some(&file.copy), false)?;
        Ok((number, key))
    }

    /// Makes a stand-in as ready as its descriptor is; see [`StandIn::show`].
    pub(super) fn show(
        &mut self,
        key: Key,
        guest_end: Option<&OwnedFd>,
        has_new_input: bool,
    ) -> Result<(), Failure> {
        let Some(descriptor) = self.descriptors.all.get_mut(&key) else { return Ok(()) };
        let none = Readiness::default();
        let readiness = match &descriptor.kind {
            Kind::Socket { id, is_connecting } => match self.network.readiness(*id) {
                readiness if readiness.is_broken && *is_connecting => Readiness { is_writable: true, ..none },
                readiness => readiness,
            },
            Kind::Timer => {
                let timer = self.timers.get(&TimerId::Descriptor(key));
                Readiness { is_readable: timer.is_some_and(|timer| timer.expirations > 0), ..none }
            }
            Kind::Signals { pid, mask } => {
                // A signal for a single thread counts too, although Linux would show it only to that thread.
                let threads = self
                    .threads
                    .iter()
                    .filter(|(tid, thread)| thread.pid == *pid && (thread.may_have_signal || *tid == pid));
                let pending = threads.fold(0, |pending, (tid, _)| pending | Masks::read(*tid).pending());
                Readiness { is_readable: pending & mask != 0, ..none }
            }
            Kind::Listener(listener) => listener.readiness(),
            Kind::Control(_) => Readiness { is_writable: true, ..none },
        };
        descriptor
            .stand_in
            .show(readiness, guest_end, has_new_input)
            .map_err(Failure::internal("update a stand-in descriptor"))?;
        if !descriptor.stand_in.is_idle() {
            for tid in std::mem::take(&mut descriptor.pollers) {
                self.wake(tid);
            }
        }
        Ok(())
    }

    /// Like [`show`](Self::show), after a call on a file that may be a stand-in.
    pub(super) fn show_file(&mut self, file: &OpenFile) -> Result<(), Failure> {
        match file.key {
            Some(key) => self.show(key, Some(&file.copy), false),
            None => Ok(()),
        }
    }

    /// Shows what packets and timers have changed in the network. Returns whether any guest can see that.
    pub(super) fn show_network(&mut self) -> Result<bool, Failure> {
        let mut is_visible = false;
        for (id, has_new_input) in self.network.take_changes() {
            if let Some(key) = self.descriptors.by_socket.get(&id).copied() {
                self.show(key, None, has_new_input)?;
                is_visible = true;
            }
        }
        for transmission in self.network.take_transmissions() {
            self.journal.note_transmission(transmission)?;
        }
        Ok(is_visible)
    }

    /// The guests have closed their last descriptor of a stand-in.
    pub(super) fn close_descriptor(&mut self, key: Key) {
        let Some(descriptor) = self.descriptors.all.remove(&key) else { return };
        self.descriptors.by_inode.remove(&descriptor.inode);
        match descriptor.kind {
            Kind::Socket { id, .. } => {
                self.descriptors.by_socket.remove(&id);
                self.network.close(id);
            }
            Kind::Timer => _ = self.timers.remove(&TimerId::Descriptor(key)),
            Kind::Listener(listener) => {
                for tid in listener.callers() {
                    self.wake(tid);
                }
            }
            Kind::Signals { .. } | Kind::Control(_) => {}
        }
    }
}
