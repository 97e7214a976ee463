//! The calls on sockets that transfer no data.
//!
//! Sockets of IPv4 are those of the engine's network. Unix and netlink sockets stay in the kernel. There is no IPv6, as on a machine
//! where it is switched off.

use std::ffi::OsStr;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::errno::Errno;
use nix::libc::{self, POLLIN, POLLOUT, SOL_SOCKET};
use nix::sys::socket::{getsockopt, sockopt};
use ordalia_supervisor::Memory;

use super::open::{is_read_only, path_for_engine};
use super::poll::events_of;
use crate::network::{Protocol, SocketId};
use crate::tracer::call::{Action, Call, CallError, Handled};
use crate::tracer::state::{Kind, OpenFile};
use crate::tracer::{Tracer, sys};

/// The size of a `struct sockaddr_in`, and of the largest address.
const ADDRESS_BYTES: usize = 16;
const MAX_ADDRESS_BYTES: u64 = 128;

/// No option has a longer value.
const MAX_OPTION_BYTES: u64 = 1024;

/// The bits of the type of a socket that are not flags.
const TYPE_MASK: i32 = 0xf;

pub(super) fn read_address(memory: Memory, address: u64, length: u64) -> Result<SocketAddrV4, Errno> {
    if (length as u32 as usize) < ADDRESS_BYTES {
        return Err(Errno::EINVAL);
    }
    let [first_word] = memory.read_words(address)?;
    let [family_low, family_high, port_high, port_low, a, b, c, d] = first_word.to_ne_bytes();
    if i32::from(u16::from_ne_bytes([family_low, family_high])) != libc::AF_INET {
        return Err(Errno::EAFNOSUPPORT);
    }
    Ok(SocketAddrV4::new(Ipv4Addr::new(a, b, c, d), u16::from_be_bytes([port_high, port_low])))
}

/// Writes as much of an address as fits, and then its length. A null address is skipped.
pub(super) fn write_address(
    memory: Memory,
    address: u64,
    length_address: u64,
    value: SocketAddrV4,
) -> Result<(), Errno> {
    if address == 0 {
        return Ok(());
    }
    let family = (libc::AF_INET as u16).to_ne_bytes();
    let bytes = [&family[..], &value.port().to_be_bytes(), &value.ip().octets(), &[0; 8]].concat();
    let room = memory.read_u32(length_address)? as usize;
    memory.write(address, &bytes[..room.min(ADDRESS_BYTES)])?;
    memory.write_u32(length_address, ADDRESS_BYTES as u32)
}

impl Tracer {
    pub(super) fn socket(&mut self, call: &mut Call) -> Handled {
        let [family, kind, protocol, ..] = call.arguments;
        let protocol = match (family as i32, kind as i32 & TYPE_MASK, protocol as i32) {
            (libc::AF_UNIX | libc::AF_NETLINK, ..) => return Ok(Action::Kernel),
            (libc::AF_INET, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
            (libc::AF_INET, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
            (libc::AF_INET, ..) => return Err(Errno::EPROTONOSUPPORT.into()),
            _ => return Err(Errno::EAFNOSUPPORT.into()),
        };
        let host = call.host;
        let open = |tracer: &mut Self| Kind::Socket {
            id: tracer.network.open(host, protocol),
            is_connecting: false,
        };
        Ok(Action::Return(self.create_descriptor(call, kind, open)?.0))
    }

    pub(super) fn connect(&mut self, call: &mut Call) -> Handled {
        let [descriptor, address, length, ..] = call.arguments;
        let file = self.file_of(call, descriptor)?;
        let Some(id) = self.descriptors.socket(&file) else {
            self.check_unix_address(call, address, length)?;
            return Ok(Action::Kernel);
        };

        let result = if std::mem::replace(&mut call.has_begun, true) {
            self.network.connection_result(id)
        } else if call.memory.read(address, 2)? == (libc::AF_UNSPEC as u16).to_ne_bytes() {
            self.network.disconnect(id)
        } else {
            self.network.connect(id, read_address(call.memory, address, length)?)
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
            // The timeout of the socket has ended, but the handshake goes on.
            Err(CallError::Guest(Errno::EAGAIN)) => Err(Errno::EINPROGRESS.into()),
            other => other,
        }
    }

    /// Refuses the Unix sockets of the machine, such as that of a container engine. A read-only mount does not protect them.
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

    pub(super) fn accept(&mut self, call: &mut Call, flags: u64) -> Handled {
        let [descriptor, address, length_address, ..] = call.arguments;
        let file = self.file_of(call, descriptor)?;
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
        write_address(call.memory, address, length_address, peer)?;
        let (number, _) =
            self.create_descriptor(call, flags, |_| Kind::Socket { id: connection, is_connecting: false })?;
        self.network.accept(id);
        self.show_file(&file)?;
        Ok(Action::Return(number))
    }

    /// The other calls on a socket, and `ioctl`. They never block.
    pub(super) fn configure_socket(&mut self, call: &mut Call) -> Handled {
        let [descriptor, second, third, ..] = call.arguments;
        let file = self.open_file(call, descriptor)?;
        let Some(id) = self.descriptors.socket(&file) else {
            return match file.key {
                Some(key) if call.number == libc::SYS_ioctl => self.use_listener(call, key, &file),
                Some(_) => Err(Errno::ENOTSOCK.into()),
                None => Ok(Action::Kernel),
            };
        };

        let memory = call.memory;
        match call.number {
            libc::SYS_bind => self.network.bind(id, read_address(memory, second, third)?)?,
            libc::SYS_listen => self.network.listen(id, second as u32 as usize)?,
            libc::SYS_getsockname => write_address(memory, second, third, self.network.local_address(id)?)?,
            libc::SYS_getpeername => write_address(memory, second, third, self.network.peer_address(id)?)?,
            libc::SYS_shutdown => return self.shut_down(&file, id, second as i32),
            libc::SYS_ioctl => return self.socket_ioctl(call, id),
            _ => return self.socket_option(call, &file, id),
        }
        self.show_file(&file)?;
        Ok(Action::Return(0))
    }

    fn shut_down(&mut self, file: &OpenFile, id: SocketId, how: i32) -> Handled {
        if ![libc::SHUT_RD, libc::SHUT_WR, libc::SHUT_RDWR].contains(&how) {
            return Err(Errno::EINVAL.into());
        }
        let result = self.network.shut_down(id, how != libc::SHUT_WR, how != libc::SHUT_RD);
        self.show_file(file)?;
        Ok(result.map(|()| Action::Return(0))?)
    }

    fn socket_option(&mut self, call: &Call, file: &OpenFile, id: SocketId) -> Handled {
        let [_, level, name, address, length, _] = call.arguments;
        let name = (level as i32, name as i32);
        if matches!(name, (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
            return Ok(Action::Kernel);
        }
        // Programs try these, and do without them: they would change what the other calls mean.
        if matches!(
            name,
            (SOL_SOCKET, libc::SO_ZEROCOPY)
                | (libc::IPPROTO_TCP, libc::TCP_ULP)
                | (libc::IPPROTO_UDP | libc::IPPROTO_IPV6, _)
        ) {
            return Err(Errno::ENOPROTOOPT.into());
        }
        if call.number == libc::SYS_setsockopt {
            let value = call.memory.read(address, u64::from(length as u32).min(MAX_OPTION_BYTES) as usize)?;
            self.network.set_option(id, name, value)?;
        } else {
            let mut value = self.network.option(id, name)?;
            value.truncate(call.memory.read_u32(length)? as usize);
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

    fn socket_ioctl(&mut self, call: &Call, id: SocketId) -> Handled {
        let [_, request, address, ..] = call.arguments;
        let request = u64::from(request as u32);
        let (unread, unacknowledged) = self.network.queued_bytes(id);
        match request {
            libc::FIONREAD => call.memory.write_u32(address, unread as u32)?,
            libc::TIOCOUTQ => call.memory.write_u32(address, unacknowledged as u32)?,
            // The stand-in is no socket of IPv4, so it cannot answer these.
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
