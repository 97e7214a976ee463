//! Faults on the connections between clients and nodes. The nodes can still reach their peers.
//!
//! A request may take effect even though its response is lost, so a client library that retries may execute
//! it twice.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Trait, Variant, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::{self, NodeSelection};
use crate::schedule::check::MAX_DELAY_MS;
use crate::{Injection, Roles, Targets};

/// Disrupts the connections from all clients to some nodes until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientCut {
    /// The nodes whose client connections are affected.
    pub targets: Targets,
    /// If set, the connections are reset several times per second, instead of being blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resets: Option<ConnectionResets>,
    /// If set, requests and responses are each delayed by up to this many milliseconds, instead of being blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay_ms: Option<u64>,
}

impl ClientCut {
    /// Returns true if the traffic is blocked, which a packet filter can do. The other forms need a proxy.
    pub fn is_block(&self) -> bool {
        self.resets.is_none() && self.delay_ms.is_none()
    }
}

/// When a [`ClientCut`] resets connections. Clients can reconnect immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConnectionResets {
    /// At arbitrary times, including while a connection is idle.
    Anytime,
    /// After the node has received a request, and before the client has received the response.
    BeforeResponse,
    /// After the client has received the beginning of a response.
    DuringResponse,
}

const RESET: &str = "reset";
const LOST_RESPONSE: &str = "lost-response";
const PARTIAL_RESPONSE: &str = "partial-response";
const SLOW: &str = "slow";

/// The delays of a slow link. The last one exceeds the usual client timeout, so that responses arrive after it.
const DELAYS_MS: &[u64] = &[20, 100, 1_000];

const VARIANTS: &[Variant] = &{
    let [one, minority, majority, all, leader] = selection::VARIANTS;
    let reset = Variant::new(RESET, 1, "repeatedly resets all client connections (opt-in)");
    let lost =
        "repeatedly delivers requests, and resets their connections before the responses arrive (opt-in)";
    let partial = "repeatedly resets client connections in the middle of a response (opt-in)";
    [
        one,
        minority,
        majority,
        all,
        leader,
        reset,
        Variant::new(LOST_RESPONSE, 1, lost),
        Variant::new(PARTIAL_RESPONSE, 1, partial),
        Variant::new(SLOW, 1, "delays the requests and responses of all clients (opt-in)"),
    ]
};

pub(crate) const INFO: KindInfo = KindInfo {
    name: "client-cut",
    about: "cuts, resets or delays the connections between clients and nodes (real processes only)",
    evidence: "a client connection that was blocked, reset or delayed",
    effects: &[FaultEffect::CutsClients],
    hazards: &[FailureMode::Cut],
    traits: &[Trait::OnRequest],
    variants: VARIANTS,
    table: &[
        weighted("leader", 2, 500, 2500),
        weighted("one", 2, 500, 2500),
        weighted("minority", 1, 500, 2500),
        weighted("majority", 1, 300, 1500),
        weighted("all", 1, 300, 1000),
        weighted(RESET, 0, 500, 1500),
        weighted(LOST_RESPONSE, 0, 500, 1500),
        weighted(PARTIAL_RESPONSE, 0, 500, 1500),
        weighted(SLOW, 0, 500, 1500),
    ],
    sample: |variant, sampler| {
        let (selection, resets) = match variant {
            RESET => (NodeSelection::All, Some(ConnectionResets::Anytime)),
            LOST_RESPONSE => (NodeSelection::All, Some(ConnectionResets::BeforeResponse)),
            PARTIAL_RESPONSE => (NodeSelection::All, Some(ConnectionResets::DuringResponse)),
            SLOW => (NodeSelection::All, None),
            _ => (NodeSelection::named(variant), None),
        };
        let delay_ms = (variant == SLOW).then(|| sampler.one_of(DELAYS_MS));
        ClientCut { targets: sampler.serving_targets(selection), resets, delay_ms }.into()
    },
};

impl Definition for ClientCut {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let nodes = self.targets.resolve(roles)?;
        Some(match (self.resets, self.delay_ms) {
            (Some(resets), _) => Injection::ResetClients { nodes, resets },
            (None, Some(delay_ms)) => Injection::DelayClients { nodes, delay_ms },
            (None, None) => Injection::CutClients(nodes),
        })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let targets = targets_label(&self.targets, resolved);
        match (self.resets, self.delay_ms) {
            (None, None) => format!("cut clients from {targets}"),
            (None, Some(delay_ms)) => format!("delay the clients of {targets} by up to {delay_ms} ms"),
            (Some(ConnectionResets::Anytime), _) => format!("reset client connections to {targets}"),
            (Some(ConnectionResets::BeforeResponse), _) => format!("lose responses from {targets}"),
            (Some(ConnectionResets::DuringResponse), _) => format!("cut off responses from {targets}"),
        }
    }

    fn check(&self) -> Result<(), ParameterError> {
        let why = match (self.resets, self.delay_ms) {
            (Some(_), Some(_)) => "expected resets or delay_ms, not both".to_owned(),
            (None, Some(delay_ms)) if !(1..=MAX_DELAY_MS).contains(&delay_ms) => {
                format!("expected delay_ms from 1 to {MAX_DELAY_MS}, found {delay_ms}")
            }
            _ => return Ok(()),
        };
        Err(ParameterError::OutOfRange(why))
    }
}
