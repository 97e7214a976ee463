//! The wire encoding of the ZooKeeper requests and replies that sessions use.
//!
//! Opcodes and formats come from `ZooDefs.OpCode` and `zookeeper.jute` in ZooKeeper 3.8.

#![expect(missing_docs, reason = "ZooKeeper documents its requests and their fields")]

#[cfg(test)]
mod tests;

use ordalia_vocabulary::coordination::CreateMode;

use super::jute::{MalformedMessage, Reader, Writer};

/// The number of pings and their replies.
const PING: i32 = -2;
/// The xid with which ZooKeeper marks watch events.
const WATCH_EVENT: i32 = -1;

/// A ZooKeeper error code (`KeeperException.Code`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code(pub i32);

impl Code {
    /// The znode does not exist.
    pub const NO_NODE: Code = Code(-101);
    /// The znode's version does not match the expected version.
    pub const BAD_VERSION: Code = Code(-103);
    /// The znode already exists.
    pub const NODE_EXISTS: Code = Code(-110);
}

/// A write. `version` is the expected version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    Create { path: String, data: Vec<u8>, mode: CreateMode },
    Delete { path: String, version: Option<u64> },
    Set { path: String, data: Vec<u8>, version: Option<u64> },
    Check { path: String, version: Option<u64> },
}

/// All watches of a session, to set them on another server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WatchLists {
    /// The last transaction that the client has seen. The server immediately sends events for any later
    /// changes.
    pub since: i64,
    pub data: Vec<String>,
    pub existence: Vec<String>,
    pub children: Vec<String>,
    pub persistent: Vec<String>,
}

/// A request of ZooKeeper's protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Op {
    Ping,
    Close,
    /// The server syncs with its leader before it handles the next request.
    Sync,
    Exists {
        path: String,
        watch: bool,
    },
    Get {
        path: String,
        watch: bool,
    },
    Children {
        path: String,
        watch: bool,
    },
    /// A write outside of a transaction, which cannot be a check.
    Write(Write),
    /// A transaction.
    Multi(Vec<Write>),
    /// Sets a persistent watch.
    AddWatch {
        path: String,
    },
    /// Removes all watches of a path.
    RemoveWatches {
        path: String,
    },
    SetWatches(WatchLists),
}

impl Op {
    /// Encodes the request with the given `xid`. Pings use a fixed xid.
    pub fn frame(&self, xid: i32) -> Vec<u8> {
        let mut writer = Writer::default();
        match self {
            Op::Ping => writer.int(PING).int(11),
            Op::Close => writer.int(xid).int(-11),
            Op::Sync => writer.int(xid).int(9).bytes(b"/"),
            Op::Exists { path, watch } => writer.int(xid).int(3).bytes(path.as_bytes()).flag(*watch),
            Op::Get { path, watch } => writer.int(xid).int(4).bytes(path.as_bytes()).flag(*watch),
            Op::Children { path, watch } => writer.int(xid).int(12).bytes(path.as_bytes()).flag(*watch),
            Op::Write(write) => write.arguments(writer.int(xid).int(write.opcode())),
            Op::Multi(writes) => {
                writer.int(xid).int(14);
                for write in writes {
                    write.arguments(writer.int(write.opcode()).flag(false).int(-1));
                }
                writer.int(-1).flag(true).int(-1)
            }
            // 0: persistent, not recursive.
            Op::AddWatch { path } => writer.int(xid).int(106).bytes(path.as_bytes()).int(0),
            // 3: watches of any kind.
            Op::RemoveWatches { path } => writer.int(xid).int(18).bytes(path.as_bytes()).int(3),
            Op::SetWatches(lists) => {
                writer.int(xid).int(105).long(lists.since).texts(&lists.data);
                writer.texts(&lists.existence).texts(&lists.children).texts(&lists.persistent).int(0)
            }
        };
        writer.frame()
    }

    /// Whether a reply with the number `found` belongs to this request, which was sent with the number `xid`.
    fn matches_reply(&self, found: i32, xid: i32) -> bool {
        found == if *self == Op::Ping { PING } else { xid }
    }

    fn outcome(&self, mut reader: Reader<'_>) -> Result<Outcome, MalformedMessage> {
        Ok(match self {
            Op::Exists { .. } => Outcome::Stat(NodeStat::read(&mut reader)?),
            Op::Get { .. } => {
                let data = reader.bytes()?.to_vec();
                Outcome::Data(data, NodeStat::read(&mut reader)?)
            }
            Op::Children { .. } => {
                let names = reader.texts()?;
                Outcome::Children(names, NodeStat::read(&mut reader)?)
            }
            Op::Multi(writes) => parts(&mut reader, writes.len())?,
            _ => Outcome::Done,
        })
    }
}

impl Write {
    fn opcode(&self) -> i32 {
        match self {
            Write::Create { .. } => 1,
            Write::Delete { .. } => 2,
            Write::Set { .. } => 5,
            Write::Check { .. } => 13,
        }
    }

    fn arguments<'w>(&self, writer: &'w mut Writer) -> &'w mut Writer {
        // ZooKeeper's versions have 31 bits, so no node has a larger one.
        let int =
            |version: &Option<u64>| version.map_or(-1, |version| i32::try_from(version).unwrap_or(i32::MAX));
        match self {
            Write::Create { path, data, mode } => {
                writer.bytes(path.as_bytes()).bytes(data);
                // One entry of access control: all rights for world:anyone.
                writer.int(1).int(31).bytes(b"world").bytes(b"anyone");
                writer.int(i32::from(mode.is_ephemeral()) + 2 * i32::from(mode.is_sequential()))
            }
            Write::Delete { path, version } | Write::Check { path, version } => {
                writer.bytes(path.as_bytes()).int(int(version))
            }
            Write::Set { path, data, version } => writer.bytes(path.as_bytes()).bytes(data).int(int(version)),
        }
    }
}

/// The fields of a node's stat that are used here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeStat {
    /// The zxid of the transaction that created the node.
    pub czxid: i64,
    /// The last transaction that set its data.
    pub mzxid: i64,
    pub version: i32,
    pub cversion: i32,
    /// The session of an ephemeral node; 0 for other nodes.
    pub owner: i64,
}

impl NodeStat {
    fn read(reader: &mut Reader<'_>) -> Result<Self, MalformedMessage> {
        let czxid = reader.long()?;
        let mzxid = reader.long()?;
        let _created_ms = reader.long()?;
        let _modified_ms = reader.long()?;
        let version = reader.int()?;
        let cversion = reader.int()?;
        let _acl_version = reader.int()?;
        let owner = reader.long()?;
        let _length = reader.int()?;
        let _children = reader.int()?;
        let _pzxid = reader.long()?;
        Ok(Self { czxid, mzxid, version, cversion, owner })
    }
}

/// The result of one write in a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    Done,
    /// The path of the created node.
    Path(String),
    /// The stat of a node after its data was set.
    Stat(NodeStat),
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Done,
    Stat(NodeStat),
    Data(Vec<u8>, NodeStat),
    Children(Vec<String>, NodeStat),
    /// The results of the writes in a transaction.
    Parts(Vec<Part>),
    Refused(Code),
    /// The first write in a transaction that was refused, with its index.
    RefusedAt(usize, Code),
}

/// A result, with the last transaction that the server has seen. For a write this is its own transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    pub zxid: i64,
    pub outcome: Outcome,
}

/// The kind of a watch event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WatchEventKind {
    Created,
    Deleted,
    DataChanged,
    ChildrenChanged,
}

/// A watch event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchEvent {
    pub path: String,
    pub what: WatchEventKind,
}

/// A message of a server, parsed without knowing the request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Message {
    /// An event of a watch.
    Watch(WatchEvent),
    /// An event that is not used here.
    Other,
    /// A reply, which is not parsed yet.
    Reply { xid: i32 },
}

impl Message {
    pub fn read(frame: &[u8]) -> Result<Self, MalformedMessage> {
        let mut reader = Reader(frame);
        let xid = reader.int()?;
        let _zxid = reader.long()?;
        let _code = reader.int()?;
        if xid != WATCH_EVENT {
            return Ok(Self::Reply { xid });
        }
        let kind = reader.int()?;
        let _state = reader.int()?;
        let path = reader.text()?;
        let what = match kind {
            1 => WatchEventKind::Created,
            2 => WatchEventKind::Deleted,
            3 => WatchEventKind::DataChanged,
            4 => WatchEventKind::ChildrenChanged,
            _ => return Ok(Self::Other),
        };
        Ok(Self::Watch(WatchEvent { path, what }))
    }
}

/// Parses the reply to a request with this number.
pub(super) fn reply(op: &Op, xid: i32, frame: &[u8]) -> Result<Reply, MalformedMessage> {
    let mut reader = Reader(frame);
    let found = reader.int()?;
    let zxid = reader.long()?;
    let code = reader.int()?;
    if !op.matches_reply(found, xid) {
        return Err(MalformedMessage);
    }
    let outcome = if code == 0 { op.outcome(reader)? } else { Outcome::Refused(Code(code)) };
    Ok(Reply { zxid, outcome })
}

/// The results of a transaction. If it was refused, each write has a code: 0 before the refused write, the error of
/// the refused write, and -2 after it.
fn parts(reader: &mut Reader<'_>, expected: usize) -> Result<Outcome, MalformedMessage> {
    const AFTER_ERROR: i32 = -2;
    let mut parts = Vec::new();
    let mut refused = None;
    loop {
        let kind = reader.int()?;
        let is_last = reader.flag()?;
        let _code = reader.int()?;
        if is_last {
            break;
        }
        parts.push(match kind {
            1 => Part::Path(reader.text()?),
            5 => Part::Stat(NodeStat::read(reader)?),
            2 | 13 => Part::Done,
            -1 => {
                let code = reader.int()?;
                if code != 0 && code != AFTER_ERROR && refused.is_none() {
                    refused = Some(Outcome::RefusedAt(parts.len(), Code(code)));
                }
                Part::Done
            }
            _ => return Err(MalformedMessage),
        });
        if parts.len() > expected {
            return Err(MalformedMessage);
        }
    }
    match refused {
        Some(refused) => Ok(refused),
        None if parts.len() == expected => Ok(Outcome::Parts(parts)),
        None => Err(MalformedMessage),
    }
}
