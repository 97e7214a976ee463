//! Protocol descriptors. The rest of the crate consults a [`ProtocolSpec`] instead of matching on the protocol.

use std::io;
use std::net::{SocketAddr, SocketAddrV4};

use ordalia_node::Status;
use ordalia_runner::target::{BoxedFuture, Client, TargetError};

use super::call::Connection;
use crate::deployment::{Deployment, Member};
use crate::file::{ClientSpec, RequestSpec};

/// What a protocol supports, which settings it accepts, and how to construct its client.
///
/// There are deliberately no defaults, so that every protocol has to decide on every field.
pub(crate) struct ProtocolSpec {
    /// The request types that the client can send.
    pub requests: Requests,
    /// The protocol-specific `[client]` keys that a target file may set. Validation rejects the others.
    pub keys: &'static [ClientKey],
    /// The credentials that a target file may configure.
    pub credentials: Credentials,
    /// How to construct the client.
    pub connector: Connector,
    /// Opens a connection for polling a node's status, if the protocol can identify the leader without a
    /// `[leader]` probe.
    pub status: Option<ConnectForStatus>,
    /// Prepares the cluster, for example by creating a bucket. It runs once on the first node, after the target
    /// file's `setup` command.
    pub set_up: Option<SetUp>,
}

/// Where a protocol's request types come from.
pub(crate) enum Requests {
    /// The client implements exactly these.
    Fixed(&'static [&'static str]),
    /// The client forwards any request unchanged, so it also supports custom workloads. The target file lists the
    /// request types in `operations`.
    Forwarded { default: &'static [&'static str] },
    /// The target file defines each request in `[requests.NAME]`, and classifies responses in `[errors]`.
    Templated(RequestFormat),
}

/// The protocol-specific part of a `[requests.NAME]` table.
pub(crate) struct RequestFormat {
    /// The protocol-specific keys that the table may set.
    pub keys: &'static [RequestKey],
    /// The key that every request must set.
    pub required_key: &'static str,
    /// Checks that `required_key` is present and well formed.
    pub is_valid: fn(&RequestSpec) -> bool,
    /// The error message if `is_valid` fails.
    pub expected: &'static str,
}

/// A `[client]` key that only some protocols accept.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClientKey {
    Database,
    Headers,
    LocalReads,
    Stdio,
    Token,
    UnfencedLocks,
}

/// A `[requests.NAME]` key that only some protocols accept.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RequestKey {
    Body,
    Command,
    Confirm,
    Method,
    Path,
}

/// Which combinations of `user` and `password` a protocol accepts. With any variant except `Unsupported`, the target
/// file may also set `tls`. Omitting both `user` and `password` is always valid.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Credentials {
    Unsupported,
    /// The user and the password must be set together.
    UserAndPassword,
    /// The user and the password must be set together, and are sent in an HTTP `Authorization: Basic` header.
    HttpBasic,
    /// A user requires a password, but a password may be set alone.
    OptionalUser,
    /// The user and the password may each be set alone.
    Independent,
}

/// How to construct a protocol's client.
pub(crate) enum Connector {
    /// Opens a [`Connection`], which a [`NodeClient`](super::NodeClient) drives. Most protocols use this.
    Network(fn(Endpoint<'_>) -> Connecting<'_>),
    /// Runs the client program in the target file's `command`.
    Program,
    /// Creates a complete client that handles its own timeouts and reconnection. It supports only IPv4.
    Standalone(fn(SocketAddrV4, &ClientSpec) -> Box<dyn Client>),
    /// The client was compiled out, and needs this Cargo feature.
    #[allow(dead_code, reason = "never constructed if all features are enabled")]
    MissingFeature(&'static str),
}

/// The node to connect to.
#[derive(Clone, Copy)]
pub(crate) struct Endpoint<'a> {
    pub deployment: &'a Deployment,
    /// The node's addresses, placeholders and credentials.
    pub member: &'a Member,
    /// The name of the connecting client, such as `c3`.
    pub client_name: &'a str,
}

/// A future that resolves to a new connection.
pub(crate) type Connecting<'a, C = dyn Connection> = BoxedFuture<'a, io::Result<Box<C>>>;

/// The signature of [`ProtocolSpec::status`].
pub(crate) type ConnectForStatus = fn(&Member) -> Connecting<'_, dyn StatusConnection>;

/// The signature of [`ProtocolSpec::set_up`].
pub(crate) type SetUp = for<'a> fn(&'a Deployment, &'a Member) -> BoxedFuture<'a, Result<(), TargetError>>;

/// A connection that can also query a node's status.
pub(crate) trait StatusConnection: Connection {
    /// Returns the node's role and, if known, its term and leader.
    fn status(&mut self) -> BoxedFuture<'_, io::Result<Status>>;
}

/// Boxes a connection future and its result, for use in [`Connector::Network`].
pub(super) fn boxed<'a, C: Connection + 'static>(
    connect: impl Future<Output = io::Result<C>> + Send + 'a,
) -> Connecting<'a> {
    Box::pin(async move { Ok(Box::new(connect.await?) as Box<dyn Connection>) })
}

impl ProtocolSpec {
    pub fn accepts(&self, key: ClientKey) -> bool {
        self.keys.contains(&key)
    }

    pub fn accepts_in_request(&self, key: RequestKey) -> bool {
        matches!(&self.requests, Requests::Templated(format) if format.keys.contains(&key))
    }

    pub fn forwards_requests(&self) -> bool {
        matches!(self.requests, Requests::Forwarded { .. })
    }

    pub fn has_templated_requests(&self) -> bool {
        matches!(self.requests, Requests::Templated(_))
    }

    pub fn runs_client_program(&self) -> bool {
        matches!(self.connector, Connector::Program)
    }

    pub fn reports_leader(&self) -> bool {
        self.status.is_some()
    }

    pub fn uses_basic_auth(&self) -> bool {
        self.credentials == Credentials::HttpBasic
    }

    /// Returns the request types that the client supports under these settings, or `None` if they come from
    /// `[requests.NAME]` tables.
    pub fn operations(&self, client: &ClientSpec) -> Option<Vec<String>> {
        let to_strings = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        match self.requests {
            Requests::Fixed(names) => Some(to_strings(names)),
            Requests::Forwarded { default } => {
                Some(client.operations.clone().unwrap_or_else(|| to_strings(default)))
            }
            Requests::Templated(_) => None,
        }
    }

    /// Returns an error message if the client needs a Cargo feature that this binary was built without.
    pub fn missing_feature(&self) -> Option<String> {
        let Connector::MissingFeature(feature) = self.connector else { return None };
        Some(format!(
            "Ordalia was built without the {feature} client; rebuild it with: cargo build --release \
             --features {feature}"
        ))
    }
}

impl Credentials {
    pub fn user_requires_password(self) -> bool {
        match self {
            Self::Unsupported | Self::UserAndPassword | Self::HttpBasic | Self::OptionalUser => true,
            Self::Independent => false,
        }
    }

    pub fn password_requires_user(self) -> bool {
        match self {
            Self::UserAndPassword | Self::HttpBasic => true,
            Self::Unsupported | Self::OptionalUser | Self::Independent => false,
        }
    }
}

impl Endpoint<'_> {
    /// Returns the address to connect to, which is the node's client proxy if the test uses one.
    pub fn address(&self) -> SocketAddr {
        self.member.environment.listen
    }
}
