//! The descriptor on which the calls of one incarnation arrive.
//!
//! In the deterministic engine it is a socket, which carries the same structures as the kernel's ioctls.

#![expect(unsafe_code, reason = "the ioctls of seccomp: see the SAFETY comments")]

use std::cell::Cell;
use std::io::{self, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixDatagram;

use nix::errno::Errno;
use nix::libc;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};

use crate::caller::Caller;
use crate::data::path_of;
use crate::untraced;

/// A system call awaiting a response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notification {
    id: u64,
    /// The calling thread, in the PID namespace of the supervisor.
    pub thread: i32,
    pub number: i64,
    pub arguments: [u64; 6],
    /// Whether a signal has ended another call since the last one was received.
    pub follows_gap: bool,
    /// Whether a signal could have interrupted the call on its way here. The deterministic engine prevents that.
    pub is_interruptible: bool,
}

/// What becomes of a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyscallResponse {
    /// The kernel carries it out.
    Continue,
    Fail(Errno),
    Return(i64),
}

#[derive(Debug)]
pub(crate) struct Listener {
    descriptor: OwnedFd,
    is_socket: bool,
    /// The id of the last call. The kernel counts them from a random number on.
    last_id: Cell<Option<u64>>,
}

impl Listener {
    /// Takes the next message from the [`AttachHandle`](super::AttachHandle). `None` if it was only meant to wake the thread.
    pub(crate) fn accept(socket: &UnixDatagram) -> io::Result<Option<Self>> {
        let mut byte = [0];
        let mut control = nix::cmsg_space!(RawFd);
        let mut data = [IoSliceMut::new(&mut byte)];
        let message =
            recvmsg::<()>(socket.as_raw_fd(), &mut data, Some(&mut control), MsgFlags::MSG_CMSG_CLOEXEC)?;
        let Some(ControlMessageOwned::ScmRights(descriptors)) = message.cmsgs()?.next() else {
            return Ok(None);
        };
        // SAFETY: the kernel has just made this descriptor for us.
        // It gets no `SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP`: with that flag a busy server kept 0.65 of its throughput, and
        // without it 0.77.
        let descriptor = descriptors.first().map(|&descriptor| unsafe { OwnedFd::from_raw_fd(descriptor) });
        let Some(descriptor) = descriptor else { return Ok(None) };
        let is_socket = untraced::stat(&path_of(&descriptor))?.file_type == libc::S_IFSOCK;
        Ok(Some(Self { descriptor, is_socket, last_id: Cell::new(None) }))
    }

    /// The call that has made the descriptor readable. `None` if a signal has ended it in the meantime.
    pub(crate) fn receive(&self) -> io::Result<Option<Notification>> {
        match self.read() {
            Ok(libc::seccomp_notif { id, pid, data, .. }) => Ok(Some(Notification {
                id,
                thread: pid as i32,
                number: data.nr.into(),
                arguments: data.args,
                is_interruptible: !self.is_socket,
                follows_gap: self.last_id.replace(Some(id)).is_some_and(|last| id != last.wrapping_add(1)),
            })),
            Err(Errno::ENOENT | Errno::EINTR) => Ok(None),
            Err(errno) => Err(errno.into()),
        }
    }

    fn read(&self) -> Result<libc::seccomp_notif, Errno> {
        let descriptor = self.descriptor.as_raw_fd();
        // SAFETY: the structure has only integers. The kernel demands that they are zero.
        let mut received: libc::seccomp_notif = unsafe { std::mem::zeroed() };
        if self.is_socket {
            untraced::receive(descriptor, &mut received)?;
        } else {
            // SAFETY: the kernel fills in this structure.
            Errno::result(unsafe {
                libc::ioctl(descriptor, libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut received)
            })?;
        }
        Ok(received)
    }

    fn write(&self, response: &libc::seccomp_notif_resp) -> Result<(), Errno> {
        let descriptor = self.descriptor.as_raw_fd();
        if self.is_socket {
            return untraced::send(descriptor, response);
        }
        // SAFETY: the kernel only reads the response.
        Errno::result(unsafe {
            libc::ioctl(descriptor, libc::SECCOMP_IOCTL_NOTIF_SEND, &raw const *response)
        })
        .map(drop)
    }

    /// Whether a call is still awaiting a response.
    pub(crate) fn is_waiting(&self, call: &Notification) -> bool {
        if self.is_socket {
            // In the engine, only the end of its thread withdraws a call.
            return Caller(call.thread).executable().is_some();
        }
        // SAFETY: the kernel only reads the id.
        unsafe {
            libc::ioctl(self.descriptor.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_ID_VALID, &raw const call.id)
                == 0
        }
    }

    /// Responds to a call. It is not an error if a signal has already interrupted it.
    pub(crate) fn respond(&self, call: &Notification, response: SyscallResponse) -> io::Result<()> {
        let (val, error, flags) = match response {
            SyscallResponse::Continue => (0, 0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
            SyscallResponse::Fail(errno) => (0, -(errno as i32), 0),
            SyscallResponse::Return(value) => (value, 0, 0),
        };
        let raw = libc::seccomp_notif_resp { id: call.id, val, error, flags };
        loop {
            match self.write(&raw) {
                Ok(()) | Err(Errno::ENOENT | Errno::EPIPE) => return Ok(()),
                Err(Errno::EINTR) => {}
                // The engine empties its socket at the next intercepted call.
                Err(Errno::EAGAIN) => std::thread::yield_now(),
                Err(errno) => return Err(errno.into()),
            }
        }
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.descriptor.as_fd()
    }
}
