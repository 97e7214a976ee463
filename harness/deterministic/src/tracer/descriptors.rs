//! The descriptors whose state is in the engine, and access to the descriptors of guests.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::epoll::EpollFlags;
use nix::sys::stat::{FileStat, fstat};

use super::call::{Call, CallError};
use super::calls::Listener;
use super::schedule::Watched;
use super::signals::Masks;
use super::stand_in::{Exchange, StandIn};
use super::timers::TimerId;
use super::{Tracer, sys};
use crate::Failure;
use crate::network::{Readiness, SocketId};

/// The number of an emulated descriptor. Unlike the inode number of its stand-in, it is the same in each run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(pub u64);

#[derive(Debug)]
pub(super) enum Kind {
    Socket {
        id: SocketId,
        /// Whether a blocking `connect` waits for it. If that fails, the socket can be used again, so it must not be broken.
        is_connecting: bool,
    },
    Timer,
    /// A `signalfd`: the process that has made it, and the signals that it takes.
    Signals {
        pid: i32,
        mask: u64,
    },
    Listener(Listener),
    /// The connection of the first guest to the engine, with the reply to its last request.
    Control(Vec<u8>),
}

#[derive(Debug)]
struct Descriptor {
    kind: Kind,
    stand_in: StandIn,
    inode: u64,
}

#[derive(Debug)]
pub(super) struct Descriptors {
    exchange: Exchange,
    all: BTreeMap<Key, Descriptor>,
    /// This map is never iterated, because inode numbers differ between runs.
    by_inode: HashMap<u64, Key>,
    by_socket: BTreeMap<SocketId, Key>,
    last_key: u64,
}

/// A descriptor of a guest, during one of its calls.
#[derive(Debug)]
pub(super) struct OpenFile {
    /// The engine's own descriptor of the same open file.
    pub copy: OwnedFd,
    pub stat: FileStat,
    /// Present if it is a stand-in.
    pub key: Option<Key>,
    /// Whether the guest has closed its descriptor during the call, so that the kernel cannot finish the call.
    pub is_closed: bool,
}

impl OpenFile {
    pub fn is_same_as(&self, other: &Self) -> bool {
        (self.stat.st_dev, self.stat.st_ino) == (other.stat.st_dev, other.stat.st_ino)
    }

    /// Reads or writes through the engine's copy. The operation fails with `EAGAIN` instead of blocking.
    pub fn without_blocking<T>(
        &self,
        operation: impl FnOnce(&OwnedFd) -> Result<T, Errno>,
    ) -> Result<T, Errno> {
        let status = OFlag::from_bits_retain(fcntl(&self.copy, FcntlArg::F_GETFL)?);
        fcntl(&self.copy, FcntlArg::F_SETFL(status | OFlag::O_NONBLOCK))?;
        let result = operation(&self.copy);
        fcntl(&self.copy, FcntlArg::F_SETFL(status))?;
        result
    }

    /// The type of the file, such as `S_IFREG`.
    pub fn file_type(&self) -> u32 {
        self.stat.st_mode & libc::S_IFMT
    }

    /// Whether it may be read (`O_RDONLY`) or written (`O_WRONLY`). If not, the kernel fails the call at once.
    pub fn is_open_for(&self, access: i32) -> bool {
        // Only the ends of pipes are commonly open in one direction, and could be waited for in vain.
        self.file_type() != libc::S_IFIFO
            || fcntl(&self.copy, FcntlArg::F_GETFL)
                .is_ok_and(|status| [access, libc::O_RDWR].contains(&(status & libc::O_ACCMODE)))
    }

    /// Whether a call with these flags of `send` or `recv` waits until the file is ready.
    pub fn is_blocking(&self, flags: i32) -> bool {
        let is_set = |status| OFlag::from_bits_truncate(status).contains(OFlag::O_NONBLOCK);
        flags & libc::MSG_DONTWAIT == 0 && !fcntl(&self.copy, FcntlArg::F_GETFL).is_ok_and(is_set)
    }
}

impl Descriptors {
    pub fn new() -> io::Result<Self> {
        let exchange = Exchange::new()?;
        Ok(Self {
            exchange,
            all: BTreeMap::new(),
            by_inode: HashMap::new(),
            by_socket: BTreeMap::new(),
            last_key: 0,
        })
    }

    pub fn kind(&mut self, key: Key) -> Option<&mut Kind> {
        self.all.get_mut(&key).map(|descriptor| &mut descriptor.kind)
    }

    /// The socket for which a file stands in.
    pub fn socket(&self, file: &OpenFile) -> Option<SocketId> {
        match self.all.get(&file.key?)?.kind {
            Kind::Socket { id, .. } => Some(id),
            _ => None,
        }
    }
}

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
        let is_socket = stat.st_mode & libc::S_IFMT == libc::S_IFSOCK;
        let key = if is_socket { self.descriptors.by_inode.get(&stat.st_ino).copied() } else { None };
        Ok(OpenFile { copy, stat, key, is_closed: false })
    }

    /// The file of a call that may block: the one for which it has waited, or else that of the descriptor.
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
        let stand_in =
            self.descriptors.exchange.connect(&file.copy).map_err(Failure::internal("make a stand-in"))?;

        self.descriptors.last_key += 1;
        let key = Key(self.descriptors.last_key);
        if let Some(twin) = &stand_in.twin {
            // A hang-up is reported without being asked for.
            self.poller
                .add(twin, Watched::Twin(key).event(EpollFlags::empty()))
                .map_err(Failure::internal("watch a stand-in"))?;
        }
        let kind = make(self);
        if let Kind::Socket { id, .. } = kind {
            self.descriptors.by_socket.insert(id, key);
        }
        self.descriptors.by_inode.insert(file.stat.st_ino, key);
        self.descriptors.all.insert(key, Descriptor { kind, stand_in, inode: file.stat.st_ino });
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
            .map_err(Failure::internal("change a stand-in"))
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
            self.journal.note_transmission(&transmission)?;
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
