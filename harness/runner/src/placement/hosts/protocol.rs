//! The messages between the controller and an agent. Each is one line of JSON. Both sides run the same binary, so the
//! protocol needs no versioning.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use ordalia_node::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::network::filter;
use crate::placement::{Exit, LaunchSpec, MachineRequest, PlacementError};

/// The maximum file chunk size per message, in bytes. Even a slow connection can transfer this much before the agent's
/// [`LEASE`](super::LEASE) expires.
pub(super) const CHUNK: u64 = 256 << 10;

/// A run's temporary directory on a remote host, which is removed when the run ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostDirectory(pub PathBuf);

impl HostDirectory {
    /// Returns the path of the copied executable.
    pub fn executable(&self) -> PathBuf {
        self.0.join("ordalia")
    }

    /// Returns the directory that contains the [uploads](super::Upload).
    pub fn uploads(&self) -> PathBuf {
        self.0.join("files")
    }

    /// Returns the directory that contains the node's data and logs.
    pub fn node(&self) -> PathBuf {
        self.0.join("node")
    }
}

/// A message to the agent. Multiple requests may be in flight at once.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Call {
    /// A request and its ID.
    Ask(u64, Box<Request>),
    /// Cancels the request with this ID, killing its command.
    Cancel(u64),
}

/// Most requests correspond to [`Placement`](crate::placement::Placement) methods and return the same results.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Must be the first request. Returns a [`Welcome`].
    Hello(Hello),
    /// Returns whether the controller's test connection reached the node's port, and releases that port.
    Reached,
    /// Appends to a file in the upload directory and sets its permissions.
    Upload {
        name: PathBuf,
        mode: u32,
        bytes: Bytes,
    },
    Start(LaunchSpec),
    Exec(LaunchSpec),
    Kill,
    Stop(Duration),
    Pause,
    Resume,
    Listens(SocketAddr),
    Order(MachineRequest),
    Filter(filter::Request),
    /// Fetches the next [`Chunk`] of each log. Returns whether there may be more.
    Tail,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    pub node: NodeId,
    /// The node's address, if the user specified one.
    pub address: Option<Ipv4Addr>,
    /// The first of the node's ports.
    pub port: u16,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Welcome {
    pub address: Ipv4Addr,
    /// The agent's process ID.
    pub pid: i32,
    pub directory: HostDirectory,
}

/// A message to the controller.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AgentResponse {
    /// The ID of the request that this responds to.
    pub id: u64,
    /// The type of the value depends on the request.
    pub result: Result<Value, AgentError>,
    /// The node's state when the response was sent.
    pub process: ProcessStatus,
    pub chunks: Vec<Chunk>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ProcessStatus {
    pub pid: Option<i32>,
    pub exit: Option<Exit>,
}

/// A contiguous part of a log.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Chunk {
    /// The copy's file name.
    pub name: String,
    /// The byte offset in the copy.
    pub offset: u64,
    pub bytes: Bytes,
}

/// A serializable summary of a [`PlacementError`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum AgentError {
    NotRunning(Option<Exit>),
    Unusable(String),
    Failed(String),
}

impl From<PlacementError> for AgentError {
    fn from(error: PlacementError) -> Self {
        match error {
            PlacementError::NotRunning { exit, .. } => Self::NotRunning(exit),
            PlacementError::Spawn { .. } => Self::Unusable(format!(
                "{error}; a host has only its installed programs, the files mentioned in commands, and \
                 the files listed in `upload`"
            )),
            PlacementError::Supervisor { .. } | PlacementError::WorkingDirectory { .. } => {
                Self::Unusable(error.to_string())
            }
            _ => Self::Failed(error.to_string()),
        }
    }
}

impl From<std::io::Error> for AgentError {
    fn from(error: std::io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Bytes that are serialized as Base64.
#[derive(Debug)]
pub(crate) struct Bytes(pub Vec<u8>);

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&BASE64_STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BASE64_STANDARD.decode(String::deserialize(deserializer)?).map(Self).map_err(serde::de::Error::custom)
    }
}
