//! A service outside the cluster that the nodes call over HTTP.

use std::fmt::Debug;
use std::time::Duration;

use crate::{NodeEvent, Value};

/// A service outside the cluster, as a state machine. The driver gives it every HTTP call that arrives: an HTTP
/// server in a real run, the simulator in virtual time.
pub trait ExternalService: Send + Debug {
    /// Handles an HTTP POST.
    ///
    /// `time_ns` counts from the start of the load, and is 0 before it. `path` is the path of the URL, with its
    /// leading slash. `rng` returns 64 random bits; the service has no other source of randomness.
    fn post(&mut self, time_ns: u64, path: &str, body: &Value, rng: &mut dyn FnMut() -> u64) -> ServiceReply;
}

/// The reply to an HTTP call.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceReply {
    /// The time until the reply is sent, or the connection breaks.
    pub after: Duration,
    /// The HTTP status; `None` if the connection breaks without a reply.
    pub status: Option<u16>,
    /// Events for the history, at the time of the call.
    pub events: Vec<NodeEvent>,
}

/// Why an HTTP call has no reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpCallError {
    /// Whether it is certain that nothing was sent.
    pub definite: bool,
    /// A description of the failure, for logs and histories.
    pub text: String,
}
