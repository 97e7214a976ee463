//! The calls on sockets that transfer no data.
//!
//! TCP and UDP sockets belong to the engine's network. Unix and netlink sockets stay in the kernel.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::errno::Errno;
use nix::libc::{self, POLLIN, POLLOUT, SOL_SOCKET};
use nix::sys::socket::{SockType, getsockopt, setsockopt, sockopt};
use nix::sys::time::TimeVal;

use super::addresses::{MAX_ADDRESS_BYTES, read_room};
use super::open::{is_read_only, path_for_engine};
use super::poll::events_of;
use crate::Host;
use crate::network::{Protocol, SocketId};
use crate::time::MILLISECOND;
use crate::tracer::call::{Action, Call, CallError, HandlerResult, check_flags, non_null, require};
use crate::tracer::state::{Kind, OpenFile};
use crate::tracer::{Tracer, sys};

/// No option has a longer value.
const MAX_OPTION_BYTES: u64 = 1024;

/// The bits of the type of a socket that are not flags.
const TYPE_MASK: i32 = 0xf;
const TYPE_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;

/// The options that join a multicast group.
const MULTICAST_OPTIONS: [(i32, i32); 5] = [
    (libc::IPPROTO_IP, libc::IP_ADD_MEMBERSHIP),
    (libc::IPPROTO_IP, libc::IP_ADD_SOURCE_MEMBERSHIP),
    (libc::IPPROTO_IP, libc::MCAST_JOIN_GROUP),
    (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP),
    (libc::IPPROTO_IPV6, libc::MCAST_JOIN_GROUP),
];

/// `FS_SYNC_FL` and `FS_DIRSYNC_FL`. The guests' file systems are in memory, and do not have these attributes.
const SYNC_ATTRIBUTES: u32 = 0x1_0008;

impl Tracer {
    pub(super) fn socket(&mut self, call: &mut Call) -> HandlerResult {
        let [family, kind, protocol, ..] = call.arguments;
        check_flags(kind, TYPE_MASK | TYPE_FLAGS)?;
        let protocol = match (family as i32, kind as i32 & TYPE_MASK, protocol as i32) {
            // The kernel does not know the guests' sockets. After this error, `ss` reads `/proc/net` instead.
            (libc::AF_NETLINK, _, libc::NETLINK_SOCK_DIAG) => return Err(Errno::EPROTONOSUPPORT.into()),
            (libc::AF_UNIX | libc::AF_NETLINK, ..) => return Ok(Action::Kernel),
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
            // Go tries multipath TCP for each listener.
            (.., libc::IPPROTO_MPTCP) => return Err(Errno::EPROTONOSUPPORT.into()),
            (family, kind, protocol) => {
                let is_ip = [libc::AF_INET, libc::AF_INET6].contains(&family);
                let errno = if is_ip { Errno::EPROTONOSUPPORT } else { Errno::EAFNOSUPPORT };
                return Err(self.refuse(call, format!("socket({family}, {kind}, {protocol})"), errno));
            }
        };
        let host = call.host;
        let open = |tracer: &mut Self| Kind::Socket {
            id: if family as i32 == libc::AF_INET6 {
                tracer.network.open_ipv6(host, protocol)
            } else {
                tracer.network.open(host, protocol)
            },
            is_connecting: false,
        };
        Ok(Action::Return(self.create_descriptor(call, kind, open)?.0))
    }

    fn socket_of(&self, call: &mut Call, descriptor: u64) -> Result<OpenFile, CallError> {
        let file = self.file_of(call, descriptor)?;
        if self.descriptors.is_socket(&file) { Ok(file) } else { Err(Errno::ENOTSOCK.into()) }
    }

    pub(super) fn connect(&mut self, call: &mut Call) -> HandlerResult {
        let [descriptor, address, length, ..] = call.arguments;
        let file = self.socket_of(call, descriptor)?;
        let Some(id) = self.descriptors.socket(&file) else {
            self.check_unix_address(call, address, length)?;
            return self.connect_in_kernel(call, file);
        };

        let result = if std::mem::replace(&mut call.has_begun, true) {
            self.network.connection_result(id)
        } else if call.memory.read(address, 2)? == (libc::AF_UNSPEC as u16).to_ne_bytes() {
            self.network.disconnect(id)
        } else {
            self.network.connect(id, self.read_address(call, id, address, length)?)
        };
        let waits = matches!(result, Err(Errno::EINPROGRESS | Errno::EALREADY)) && file.is_blocking(0);
        if let Some(Kind::Socket { is_connecting, .. }) = file.key.and_then(|key| self.descriptors.kind(key))
        {
            *is_connecting = waits;
        }
        self.show_file(&file)?;
        if !waits {
            return Ok(result.map(|()| Action::Return(0))?);
        }
        match self.wait_until_ready(call, file, POLLOUT, 0) {
            // The socket timeout has expired, but the handshake continues.
            Err(CallError::Guest(Errno::EAGAIN)) => Err(Errno::EINPROGRESS.into()),
            other => other,
        }
    }

    /// The kernel would wait while the queue of a Unix listener is full, and no event shows when it has room again.
    fn connect_in_kernel(&mut self, call: &mut Call, file: OpenFile) -> HandlerResult {
        if file.is_closed {
            return Err(Errno::EBADF.into());
        }
        match file.without_blocking(|_| Ok(self.use_unix_address(call, &file)))? {
            Err(CallError::Guest(Errno::EAGAIN)) => {
                call.retry_ns = Some(self.after(MILLISECOND));
                self.wait_until_ready(call, file, POLLOUT, 0)
            }
            result => result,
        }
    }

    /// Makes a `bind` or a `connect` of a socket in the kernel.
    ///
    /// Abstract Unix addresses belong to a network namespace, which all guests share. So a host with a network of its own gets a
    /// suffix for the names of its stream sockets.
    fn use_unix_address(&mut self, call: &mut Call, file: &OpenFile) -> HandlerResult {
        const ABSTRACT: [u8; 3] = [libc::AF_UNIX as u8, 0, 0];
        let [descriptor, address, length, ..] = call.arguments;
        let host = self.network.network_of(call.host);
        let mut name = call.memory.read(address, u64::from(length as u32).min(MAX_ADDRESS_BYTES) as usize)?;
        if host == Host::FIRST
            || !name.starts_with(&ABSTRACT)
            || getsockopt(&file.copy, sockopt::SockType) != Ok(SockType::Stream)
        {
            return call.perform_ok(call.number, call.arguments).map(Action::Return);
        }

        // Some programs pad the name to its maximum length.
        let suffix = format!("~n{}", host.0);
        name.truncate(size_of::<libc::sockaddr_un>() - suffix.len());
        name.extend(suffix.bytes());
        let scratch = self.scratch(call);
        call.memory.write(scratch, &name)?;
        match call.perform_ok(call.number, [descriptor, scratch, name.len() as u64, 0, 0, 0]) {
            // A name from `getsockname` is complete already.
            Err(CallError::Guest(Errno::ECONNREFUSED)) => call.perform_ok(call.number, call.arguments),
            result => result,
        }
        .map(Action::Return)
    }

    /// Rejects the host's Unix sockets, such as a container engine's. A read-only mount does not protect
    /// them.
    pub(super) fn check_unix_address(&self, call: &Call, address: u64, length: u64) -> Result<(), Errno> {
        let bytes = call.memory.read(address, u64::from(length as u32).min(MAX_ADDRESS_BYTES) as usize)?;
        let Some(path) = bytes.strip_prefix(&(libc::AF_UNIX as u16).to_ne_bytes()) else { return Ok(()) };
        // Abstract addresses begin with a zero. They belong to the network namespace.
        let path = path.split(|byte| *byte == 0).next().unwrap_or_default();
        if path.is_empty() {
            return Ok(());
        }
        let path = path_for_engine(call, libc::AT_FDCWD, Path::new(OsStr::from_bytes(path)));
        if is_read_only(&path) { Err(Errno::ECONNREFUSED) } else { Ok(()) }
    }

    pub(super) fn accept(&mut self, call: &mut Call, flags: u64) -> HandlerResult {
        let [descriptor, address, length_address, ..] = call.arguments;
        check_flags(flags, TYPE_FLAGS)?;
        let file = self.socket_of(call, descriptor)?;
        let Some(id) = self.descriptors.socket(&file) else {
            let is_listening = getsockopt(&file.copy, sockopt::AcceptConn) == Ok(true);
            if is_listening && events_of(&file.copy, POLLIN) == 0 {
                return self.wait_until_ready(call, file, POLLIN, 0);
            }
            return if file.is_closed { Err(Errno::EINVAL.into()) } else { Ok(Action::Kernel) };
        };

        let (connection, peer) = match self.network.next_connection(id) {
            Err(Errno::EAGAIN) => {
                self.show_file(&file)?;
                return self.wait_until_ready(call, file, POLLIN, 0);
            }
            next => next?,
        };
        self.write_address(call, id, (address, length_address), peer)?;
        let (number, _) =
            self.create_descriptor(call, flags, |_| Kind::Socket { id: connection, is_connecting: false })?;
        self.network.accept(id);
        self.inherit_timeouts(call, &file, number as i32)?;
        self.show_file(&file)?;
        Ok(Action::Return(number))
    }

    /// The network passes on the other options of a listener, but these are kept by the stand-ins.
    fn inherit_timeouts(&self, call: &Call, listener: &OpenFile, accepted: i32) -> Result<(), CallError> {
        let receiving = getsockopt(&listener.copy, sockopt::ReceiveTimeout)?;
        let sending = getsockopt(&listener.copy, sockopt::SendTimeout)?;
        if [receiving, sending] != [TimeVal::new(0, 0); 2] {
            let accepted = self.copy_descriptor(call, accepted)?;
            setsockopt(&accepted, sockopt::ReceiveTimeout, &receiving)?;
            setsockopt(&accepted, sockopt::SendTimeout, &sending)?;
        }
        Ok(())
    }

    /// The other calls on a socket, and `ioctl`. They never block.
    pub(super) fn configure_socket(&mut self, call: &mut Call) -> HandlerResult {
        let [descriptor, second, third, ..] = call.arguments;
        let file = self.open_file(call, descriptor)?;
        let Some(id) = self.descriptors.socket(&file) else {
            return match file.key {
                Some(key) if call.number == libc::SYS_ioctl => self.use_listener(call, key),
                Some(_) => Err(Errno::ENOTSOCK.into()),
                None if call.number == libc::SYS_ioctl
                    && second == libc::FS_IOC_SETFLAGS
                    && call.memory.read_u32(third)? & SYNC_ATTRIBUTES != 0 =>
                {
                    Err(self.unsupported(call, "synchronous files (chattr +S or +D)"))
                }
                None if call.number == libc::SYS_bind => self.use_unix_address(call, &file),
                None => Ok(Action::Kernel),
            };
        };

        match call.number {
            libc::SYS_bind => self.network.bind(id, self.read_address(call, id, second, third)?)?,
            libc::SYS_listen => self.network.listen(id, second as u32 as usize)?,
            libc::SYS_getsockname => {
                self.write_address(call, id, (non_null(second)?, third), self.network.local_address(id)?)?
            }
            libc::SYS_getpeername => {
                self.write_address(call, id, (non_null(second)?, third), self.network.peer_address(id)?)?
            }
            libc::SYS_shutdown => return self.shut_down(&file, id, second as i32),
            libc::SYS_ioctl => return self.socket_ioctl(call, id),
            _ => return self.socket_option(call, &file, id),
        }
        self.show_file(&file)?;
        Ok(Action::Return(0))
    }

    fn shut_down(&mut self, file: &OpenFile, id: SocketId, how: i32) -> HandlerResult {
        if ![libc::SHUT_RD, libc::SHUT_WR, libc::SHUT_RDWR].contains(&how) {
            return Err(Errno::EINVAL.into());
        }
        let result = self.network.shut_down(id, how != libc::SHUT_WR, how != libc::SHUT_RD);
        self.show_file(file)?;
        Ok(result.map(|()| Action::Return(0))?)
    }

    fn socket_option(&mut self, call: &Call, file: &OpenFile, id: SocketId) -> HandlerResult {
        let [_, level, name, address, length, _] = call.arguments;
        let name = (level as i32, name as i32);
        if matches!(name, (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
            return Ok(Action::Kernel);
        }
        // Programs try these, and do without them: they would change what the other calls mean.
        if matches!(
            name,
            (SOL_SOCKET, libc::SO_ZEROCOPY) | (libc::IPPROTO_TCP, libc::TCP_ULP) | (libc::IPPROTO_UDP, _)
        ) {
            return Err(Errno::ENOPROTOOPT.into());
        }
        if MULTICAST_OPTIONS.contains(&name) {
            return Err(self.unsupported(call, "multicast"));
        }
        let sets = call.number == libc::SYS_setsockopt;
        let is_ipv6 = self.network.is_ipv6(id);
        if name.0 == libc::IPPROTO_IPV6 && !is_ipv6
            || name.0 == libc::IPPROTO_TCP && self.network.protocol(id) != Protocol::Tcp
        {
            return Err(if sets || is_ipv6 { Errno::ENOPROTOOPT } else { Errno::EOPNOTSUPP }.into());
        }
        if sets {
            require(length as i32 >= 0)?;
            let value = call.memory.read(address, u64::from(length as u32).min(MAX_OPTION_BYTES) as usize)?;
            self.network.set_option(id, name, value)?;
        } else {
            let mut value = self.network.option(id, name)?;
            value.truncate(read_room(call, length)?);
            call.memory.write(address, &value)?;
            call.memory.write_u32(length, value.len() as u32)?;
        }
        if name == (SOL_SOCKET, libc::SO_ERROR) {
            // This clears `POLLERR`.
            getsockopt(&file.copy, sockopt::SocketError)?;
        }
        self.show_file(file)?;
        Ok(Action::Return(0))
    }

    fn socket_ioctl(&mut self, call: &Call, id: SocketId) -> HandlerResult {
        let [_, request, address, ..] = call.arguments;
        let request = u64::from(request as u32);
        let (unread, unacknowledged) = self.network.queued_bytes(id);
        self.show_own_address(call.host)?;
        match request {
            libc::FIONREAD | libc::TIOCOUTQ if self.network.is_listening(id) => {
                return Err(Errno::EINVAL.into());
            }
            libc::FIONREAD => call.memory.write_u32(address, unread as u32)?,
            libc::TIOCOUTQ => call.memory.write_u32(address, unacknowledged as u32)?,
            // The stand-in is not an IPv4 socket, so it cannot handle these.
            libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR | libc::SIOCGIFBRDADDR | libc::SIOCGIFNETMASK => {
                let mut interface: sys::InterfaceRequest = [0; _];
                let given = call.memory.read(address, interface.len())?;
                interface.copy_from_slice(&given);
                sys::ask_interface(request, &mut interface)?;
                call.memory.write(address, &interface)?;
            }
            _ => return Ok(Action::Kernel),
        }
        Ok(Action::Return(0))
    }
}
