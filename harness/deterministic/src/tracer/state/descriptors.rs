//! The emulated descriptors, and the engine's copies of the descriptors of guests.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::os::fd::OwnedFd;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::libc;
use nix::sys::stat::FileStat;

use super::Listener;
use crate::network::SocketId;
use crate::tracer::stand_in::{Exchange, StandIn};

/// The number of an emulated descriptor. Unlike the inode number of its stand-in, it is the same in each run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tracer) struct Key(pub u64);

#[derive(Debug)]
pub(in crate::tracer) enum Kind {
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
pub(in crate::tracer) struct Descriptor {
    pub kind: Kind,
    pub stand_in: StandIn,
    pub inode: u64,
    /// The threads that are woken when the stand-in is no longer idle.
    pub pollers: BTreeSet<i32>,
}

#[derive(Debug)]
pub(in crate::tracer) struct Descriptors {
    pub exchange: Exchange,
    pub all: BTreeMap<Key, Descriptor>,
    /// This map is never iterated, because inode numbers differ between runs.
    pub by_inode: HashMap<u64, Key>,
    pub by_socket: BTreeMap<SocketId, Key>,
    pub last_key: u64,
}

/// A descriptor of a guest, during one of its calls.
#[derive(Debug)]
pub(in crate::tracer) struct OpenFile {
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

    /// Returns whether the file is open for reading (`O_RDONLY`) or writing (`O_WRONLY`). If not, the kernel
    /// fails the call immediately.
    pub fn is_open_for(&self, access: i32) -> bool {
        // Of the files whose transfers the engine handles, only pipes and devices can be open in one direction.
        ![libc::S_IFIFO, libc::S_IFCHR].contains(&self.file_type())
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

    /// The key of a file that is a stand-in.
    pub fn key_of(&self, stat: &FileStat) -> Option<Key> {
        let is_socket = stat.st_mode & libc::S_IFMT == libc::S_IFSOCK;
        if is_socket { self.by_inode.get(&stat.st_ino).copied() } else { None }
    }

    pub fn kind(&mut self, key: Key) -> Option<&mut Kind> {
        self.all.get_mut(&key).map(|descriptor| &mut descriptor.kind)
    }

    /// Returns whether a file appears to the guest as a socket. A timer's stand-in, for example, is a socket
    /// only to the kernel.
    pub fn is_socket(&self, file: &OpenFile) -> bool {
        file.file_type() == libc::S_IFSOCK && (file.key.is_none() || self.socket(file).is_some())
    }

    /// The socket for which a file stands in.
    pub fn socket(&self, file: &OpenFile) -> Option<SocketId> {
        match self.all.get(&file.key?)?.kind {
            Kind::Socket { id, .. } => Some(id),
            _ => None,
        }
    }
}
