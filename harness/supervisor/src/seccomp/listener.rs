//! The descriptor on which the calls of one incarnation arrive.

#![expect(unsafe_code, reason = "the ioctls of seccomp: see the SAFETY comments")]

use std::cell::Cell;
use std::io::{self, IoSliceMut};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixDatagram;

use nix::errno::Errno;
use nix::libc;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};

/// A system call that waits for its answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notification {
    id: u64,
    /// The calling thread, in the PID namespace of the supervisor.
    pub thread: i32,
    pub number: i64,
    pub arguments: [u64; 6],
    /// Whether a signal has ended another call since the last one was received.
    pub follows_gap: bool,
}

/// What becomes of a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The kernel carries it out.
    Continue,
    Fail(Errno),
    Return(i64),
}

#[derive(Debug)]
pub(crate) struct Listener {
    descriptor: OwnedFd,
    /// The id of the last call. The kernel counts them from a random number on.
    last_id: Cell<Option<u64>>,
}

impl Listener {
    /// Takes the next message from the [`Entrance`](super::Entrance). `None` if it was only meant to wake the thread.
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
        Ok(descriptor.map(|descriptor| Self { descriptor, last_id: Cell::new(None) }))
    }

    /// The call that has made the descriptor readable. `None` if a signal has ended it in the meantime.
    pub(crate) fn receive(&self) -> io::Result<Option<Notification>> {
        // SAFETY: the kernel demands a structure of zeros, which is valid, and fills it in.
        let (result, libc::seccomp_notif { id, pid, data, .. }) = unsafe {
            let mut received: libc::seccomp_notif = std::mem::zeroed();
            (
                libc::ioctl(self.descriptor.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut received),
                received,
            )
        };
        match Errno::result(result) {
            Ok(_) => Ok(Some(Notification {
                id,
                thread: pid as i32,
                number: data.nr.into(),
                arguments: data.args,
                follows_gap: self.last_id.replace(Some(id)).is_some_and(|last| id != last.wrapping_add(1)),
            })),
            Err(Errno::ENOENT | Errno::EINTR) => Ok(None),
            Err(errno) => Err(errno.into()),
        }
    }

    /// Whether a call still waits for its answer.
    pub(crate) fn is_waiting(&self, call: &Notification) -> bool {
        // SAFETY: the kernel only reads the id.
        unsafe {
            libc::ioctl(self.descriptor.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_ID_VALID, &raw const call.id)
                == 0
        }
    }

    /// Answers a call. It is no error if a signal has ended it.
    pub(crate) fn answer(&self, call: &Notification, answer: Answer) -> io::Result<()> {
        let (val, error, flags) = match answer {
            Answer::Continue => (0, 0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32),
            Answer::Fail(errno) => (0, -(errno as i32), 0),
            Answer::Return(value) => (value, 0, 0),
        };
        let response = libc::seccomp_notif_resp { id: call.id, val, error, flags };
        loop {
            // SAFETY: the kernel only reads the response.
            let result = unsafe {
                libc::ioctl(self.descriptor.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw const response)
            };
            match Errno::result(result) {
                Ok(_) | Err(Errno::ENOENT) => return Ok(()),
                Err(Errno::EINTR) => {}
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
