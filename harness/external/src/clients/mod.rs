//! Clients for all protocols, which share one rule for classifying errors as definite.
//!
//! A request *definitely* had no effect only if no connection was opened or the response says so. Once the
//! first byte has been sent, any other failure is indeterminate. Requests are therefore never resent, except
//! after a redirect, and a failed connection is never reused. For the same reason, client libraries are used
//! without their connection pools. The NATS and ZooKeeper clients are implemented here, because the existing
//! libraries reconnect automatically.

mod call;
pub(crate) mod etcd;
mod http;
mod json_lines;
pub(crate) mod nats;
mod node_client;
mod normalize;
pub(crate) mod prober;
mod redis;
mod response;
mod rows;
mod scoped_keys;
#[cfg(any(feature = "postgres", feature = "mysql"))]
mod sql;
mod steps;
mod versioned;
pub mod zookeeper;

pub(crate) use http::Http;
pub(crate) use json_lines::parse_maelstrom_reply;
pub(crate) use node_client::NodeClient;
pub(crate) use normalize::{NormalizingClient, WrittenForms};
pub(crate) use response::{RawResponse, contains, plain};
pub(crate) use scoped_keys::ScopedKeysClient;

pub(crate) use self::redis::Redis;
