//! The options of a socket; see `socket(7)` and `tcp(7)`.
//!
//! All options are stored, so that a program reads back what it has set. Those that change what a peer or the program can observe
//! also take effect.

use std::collections::BTreeMap;

use nix::errno::Errno;
use nix::libc::{self, IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET};

use crate::time::{MILLISECOND, SECOND};

/// The level and the name of an option.
pub(crate) type OptionName = (i32, i32);

/// The limits of Linux for a buffer whose size a program has chosen, in bytes.
const MIN_BUFFER: i32 = 4608;
const MAX_BUFFER: i32 = 425_984;

/// The options whose default is not zero.
const DEFAULTS: [(OptionName, i32); 8] = [
    ((SOL_SOCKET, libc::SO_SNDBUF), 1 << 20),
    ((SOL_SOCKET, libc::SO_RCVBUF), 1 << 18),
    ((SOL_SOCKET, libc::SO_RCVLOWAT), 1),
    ((IPPROTO_IP, libc::IP_TTL), 64),
    ((IPPROTO_TCP, libc::TCP_MAXSEG), 1448),
    ((IPPROTO_TCP, libc::TCP_KEEPIDLE), 7200),
    ((IPPROTO_TCP, libc::TCP_KEEPINTVL), 75),
    ((IPPROTO_TCP, libc::TCP_KEEPCNT), 9),
];

#[derive(Clone, Debug, Default)]
pub(crate) struct Options(BTreeMap<OptionName, Vec<u8>>);

/// The options that a connection uses all the time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tuning {
    pub send_buffer: usize,
    pub receive_buffer: usize,
    pub keep_alive: Option<KeepAlive>,
    /// How long sent data may remain unacknowledged (`TCP_USER_TIMEOUT`).
    pub user_timeout_ns: Option<u64>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct KeepAlive {
    pub idle_ns: u64,
    pub interval_ns: u64,
    pub probes: u32,
}

/// Fails if Linux would refuse to set an option to this value.
pub(super) fn check(name: OptionName, value: &[u8]) -> Result<(), Errno> {
    let number = value.first_chunk().map(|bytes| i32::from_ne_bytes(*bytes));
    let is_valid = match name {
        (
            SOL_SOCKET,
            libc::SO_TYPE | libc::SO_ERROR | libc::SO_ACCEPTCONN | libc::SO_DOMAIN | libc::SO_PROTOCOL,
        ) => return Err(Errno::ENOPROTOOPT),
        (SOL_SOCKET, libc::SO_LINGER) => value.len() >= size_of::<libc::linger>(),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) => matches!(number, Some(1..=32_767)),
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => matches!(number, Some(1..=127)),
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => matches!(number, Some(0..)),
        // These are names.
        (SOL_SOCKET, libc::SO_BINDTODEVICE) | (IPPROTO_TCP, libc::TCP_CONGESTION) => true,
        (SOL_SOCKET | IPPROTO_TCP, _) => number.is_some(),
        _ => true,
    };
    if is_valid { Ok(()) } else { Err(Errno::EINVAL) }
}

impl Options {
    pub fn set(&mut self, name: OptionName, value: Vec<u8>) {
        self.0.insert(name, value);
        let number = self.number(name);
        let stored = match name {
            // Linux doubles the size, to leave room for its bookkeeping.
            (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => {
                number.saturating_mul(2).clamp(MIN_BUFFER, MAX_BUFFER)
            }
            (
                SOL_SOCKET,
                libc::SO_REUSEADDR | libc::SO_REUSEPORT | libc::SO_KEEPALIVE | libc::SO_BROADCAST,
            )
            | (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK) => i32::from(number != 0),
            _ => return,
        };
        self.0.insert(name, stored.to_ne_bytes().to_vec());
    }

    pub fn get(&self, name: OptionName) -> Vec<u8> {
        match (self.0.get(&name), name) {
            (Some(value), _) => value.clone(),
            (None, (SOL_SOCKET, libc::SO_LINGER)) => vec![0; size_of::<libc::linger>()],
            (None, (IPPROTO_IP, libc::IP_OPTIONS)) => Vec::new(),
            (None, _) => self.number(name).to_ne_bytes().to_vec(),
        }
    }

    pub(super) fn is_on(&self, socket_option: i32) -> bool {
        self.number((SOL_SOCKET, socket_option)) != 0
    }

    pub(super) fn is_ipv6_only(&self) -> bool {
        self.number((libc::IPPROTO_IPV6, libc::IPV6_V6ONLY)) != 0
    }

    /// Whether `close` resets the connection: `SO_LINGER` is on, with a time of zero.
    pub(super) fn resets_on_close(&self) -> bool {
        let linger = self.get((SOL_SOCKET, libc::SO_LINGER));
        self.is_on(libc::SO_LINGER) && linger.get(4..8) == Some(&[0; 4])
    }

    pub(super) fn tuning(&self) -> Tuning {
        let of_tcp = |name| self.number((IPPROTO_TCP, name)).max(0) as u64;
        let keep_alive = KeepAlive {
            idle_ns: of_tcp(libc::TCP_KEEPIDLE).max(1) * SECOND,
            interval_ns: of_tcp(libc::TCP_KEEPINTVL).max(1) * SECOND,
            probes: of_tcp(libc::TCP_KEEPCNT) as u32,
        };
        let user_timeout_ns = of_tcp(libc::TCP_USER_TIMEOUT) * MILLISECOND;
        Tuning {
            send_buffer: self.number((SOL_SOCKET, libc::SO_SNDBUF)) as usize,
            receive_buffer: self.number((SOL_SOCKET, libc::SO_RCVBUF)) as usize,
            keep_alive: self.is_on(libc::SO_KEEPALIVE).then_some(keep_alive),
            user_timeout_ns: (user_timeout_ns > 0).then_some(user_timeout_ns),
        }
    }

    fn number(&self, name: OptionName) -> i32 {
        if let Some(value) = self.0.get(&name) {
            return value.first_chunk().map_or(0, |bytes| i32::from_ne_bytes(*bytes));
        }
        DEFAULTS.iter().find(|(known, _)| *known == name).map_or(0, |(_, default)| *default)
    }
}
