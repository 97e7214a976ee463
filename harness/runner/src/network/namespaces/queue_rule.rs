//! The rule that sends marked incoming packets to the queue. Its table is removed when this process exits.
//!
//! Some kernels lack nft's `queue` statement, and `iptables` would add its rule to a shared table. This
//! module therefore requests the `NFQUEUE` target directly, as `iptables-nft` does. The constants come from
//! `linux/netfilter/nf_tables.h`.

use std::io::{self, Read};

use nix::libc;
use socket2::{Domain, Protocol, Socket, Type};

use super::nfqueue::{attributes, check_ack, netfilter_message};
use super::queue::queue_error;
use super::rules::QUEUED;

const TABLE: &[u8] = b"ordalia_queue\0";
const CHAIN: &[u8] = b"input\0";

/// `NFT_TABLE_F_OWNER`.
const OWNER: u32 = 2;

/// `NLA_F_NESTED`.
const NESTED: i32 = 0x8000;

/// Owns the rule's table. Dropping this removes the table.
#[derive(Debug)]
pub(crate) struct QueueRule {
    _owner: Socket,
}

impl QueueRule {
    /// Creates the table in this thread's network namespace.
    pub(crate) fn add() -> io::Result<Self> {
        let protocol = Protocol::from(libc::NETLINK_NETFILTER);
        let socket =
            Socket::new(Domain::from(libc::AF_NETLINK), Type::RAW, Some(protocol)).map_err(queue_error)?;
        let mut response = [0; 1024];
        let length =
            socket.send(&transaction()).and_then(|_| (&socket).read(&mut response)).map_err(queue_error)?;
        check_ack(&response[..length]).map_err(queue_error)?;
        Ok(Self { _owner: socket })
    }
}

fn transaction() -> Vec<u8> {
    let number = |value: i32| value.to_be_bytes();
    let mark = |kind| netfilter_message(kind, 0, (0, libc::NFNL_SUBSYS_NFTABLES as u16), &[]);
    let create = |kind: i32, flags: i32, fields: &[(i32, &[u8])]| {
        let kind = libc::NFNL_SUBSYS_NFTABLES << 8 | kind;
        let family = libc::NFPROTO_IPV4 as u8;
        netfilter_message(kind, libc::NLM_F_CREATE | flags, (family, 0), fields)
    };
    let hook = attributes(&[(1, &number(libc::NF_INET_LOCAL_IN)), (2, &number(0))]);
    [
        mark(libc::NFNL_MSG_BATCH_BEGIN),
        create(libc::NFT_MSG_NEWTABLE, libc::NLM_F_EXCL, &[(1, TABLE), (2, &OWNER.to_be_bytes())]),
        create(libc::NFT_MSG_NEWCHAIN, 0, &[(1, TABLE), (3, CHAIN), (4 | NESTED, &hook), (7, b"filter\0")]),
        create(
            libc::NFT_MSG_NEWRULE,
            libc::NLM_F_ACK,
            &[(1, TABLE), (2, CHAIN), (4 | NESTED, &expressions())],
        ),
        mark(libc::NFNL_MSG_BATCH_END),
    ]
    .concat()
}

/// Encodes the rule: load the packet's mark into register 1, compare it, and queue the packet if it matches.
fn expressions() -> Vec<u8> {
    let number = |value: i32| value.to_be_bytes();
    let expression = |name: &[u8], fields: &[(i32, &[u8])]| {
        attributes(&[(1 | NESTED, &attributes(&[(1, name), (2 | NESTED, &attributes(fields))]))])
    };
    let ours = attributes(&[(1, &u32::from(QUEUED).to_ne_bytes())]);
    // `xt_NFQ_info_v3`: first queue number, queue count, bypass flag (pass packets if nobody is listening), padding.
    let queue = [QUEUED, 1, 1, 0].map(u16::to_ne_bytes);
    [
        expression(b"meta\0", &[(1, &number(1)), (2, &number(libc::NFT_META_MARK))]),
        expression(b"cmp\0", &[(1, &number(1)), (2, &number(libc::NFT_CMP_EQ)), (3 | NESTED, &ours)]),
        expression(b"target\0", &[(1, b"NFQUEUE\0"), (2, &number(3)), (3, queue.as_flattened())]),
    ]
    .concat()
}
