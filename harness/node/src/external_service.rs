//! A service outside the cluster that the nodes call over HTTP.

use std::fmt::Debug;
use std::time::Duration;

use crate::{NodeEvent, Value};

/// A service outside the cluster, modelled as a state machine. It receives every HTTP call, either from an
/// HTTP server in a real run or from the simulator in virtual time.
pub trait ExternalService: Send + Debug {
    /// Handles an HTTP POST.
    ///
    /// `time_ns` is the time since the start of the load phase, or 0 before it starts. `path` is the URL
    /// path, including the leading slash. `rng` returns 64 random bits, and is the service's only source of
    /// randomness.
    fn post(
        &mut self,
        time_ns: u64,
        path: &str,
        body: &Value,
        rng: &mut dyn FnMut() -> u64,
    ) -> ExternalServiceReply;
}

/// The reply to an HTTP call.
#[derive(Clone, Debug, PartialEq)]
pub struct ExternalServiceReply {
    /// The time until the reply is sent, or the connection breaks.
    pub after: Duration,
    /// The HTTP status; `None` if the connection breaks without a reply.
    pub status: Option<u16>,
    /// Events to record in the history at the time of the call.
    pub events: Vec<NodeEvent>,
}

/// The error for an HTTP call that received no reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpCallError {
    /// Whether the request was definitely never sent.
    pub definite: bool,
    /// A description of the failure, for logs and histories.
    pub text: String,
}
