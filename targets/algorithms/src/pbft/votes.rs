//! Votes, and how they are authenticated (§5.2).
//!
//! Each pair of nodes shares a key. An *authenticator* has one MAC for each replica, so a vote can be passed on as proof:
//! each receiver checks its own entry. The keys are derived from the names of the nodes, which is good for tests only.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use hmac::{Hmac, KeyInit, Mac};
use ordalia_node::{NodeConfig, NodeId};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::state_machine::Command;

/// The first 128 bits of a SHA-256.
pub(crate) type Digest = [u64; 2];
/// The digest of the null request.
pub(crate) const NULL: Digest = [0; 2];

pub(crate) fn digest(content: &impl Serialize) -> Digest {
    let hash = Sha256::digest(serde_json::to_vec(content).unwrap_or_default());
    [word(&hash), word(&hash[8..])]
}

fn word(bytes: &[u8]) -> u64 {
    bytes.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// What a vote is for. A pre-prepare is the primary's `Prepare`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Phase {
    Request,
    Prepare,
    Commit,
    Checkpoint,
    ViewChange,
    NewView,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Vote {
    pub phase: Phase,
    pub view: u64,
    pub sequence: u64,
    pub digest: Digest,
}

/// A vote with its author and its authenticator.
#[derive(Clone, Serialize, Deserialize)]
pub struct SignedVote {
    pub(crate) vote: Vote,
    pub(crate) by: NodeId,
    macs: Arc<[u64]>,
}

impl fmt::Debug for SignedVote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Vote { phase, view, sequence, digest } = self.vote;
        write!(f, "<{phase:?} v{view} #{sequence} {:04x} {}>", digest[0] >> 48, self.by)
    }
}

/// A command, authenticated by its client's node.
#[derive(Clone, Serialize, Deserialize)]
pub struct Request(pub(crate) Arc<Command>, SignedVote);

impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

pub(crate) fn digest_of(request: Option<&Request>) -> Digest {
    request.map_or(NULL, |request| request.1.vote.digest)
}

/// A request with the votes of a quorum: the proof that it is prepared, or committed.
#[derive(Clone, Serialize, Deserialize)]
pub struct Certificate {
    pub(crate) vote: Vote,
    pub(crate) request: Option<Request>,
    pub(crate) votes: Vec<SignedVote>,
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} as #{} in v{}", self.request, self.vote.sequence, self.vote.view)
    }
}

/// The keys that one node shares with each node.
#[derive(Debug)]
pub(crate) struct Keys {
    id: NodeId,
    shared: Vec<Hmac<Sha256>>,
}

impl Keys {
    pub fn new(config: &NodeConfig) -> Self {
        let key = |peer: &NodeId| {
            Hmac::new_from_slice(format!("{} {}", config.id.min(*peer), config.id.max(*peer)).as_bytes()).ok()
        };
        Self { id: config.id, shared: config.nodes.iter().filter_map(key).collect() }
    }

    pub fn sign(&self, vote: Vote) -> SignedVote {
        SignedVote {
            vote,
            by: self.id,
            macs: self.shared.iter().map(|key| mac(key, self.id, vote)).collect(),
        }
    }

    pub fn verify(&self, SignedVote { vote, by, macs }: &SignedVote) -> bool {
        self.shared
            .get(by.index())
            .zip(macs.get(self.id.index()))
            .is_some_and(|(key, own)| mac(key, *by, *vote) == *own)
    }

    pub fn request(&self, command: Command) -> Request {
        let signed =
            self.sign(Vote { phase: Phase::Request, view: 0, sequence: 0, digest: digest(&command) });
        Request(Arc::new(command), signed)
    }

    pub fn is_authentic(&self, Request(command, signed): &Request) -> bool {
        (signed.by, signed.vote.phase, signed.vote.digest) == (command.id.0, Phase::Request, digest(command))
            && self.verify(signed)
    }

    /// Returns whether `quorum` distinct nodes have cast exactly this vote.
    pub fn proves(&self, votes: &[SignedVote], vote: Vote, quorum: usize) -> bool {
        let valid = votes.iter().filter(|signed| signed.vote == vote && self.verify(signed));
        valid.map(|signed| signed.by).collect::<BTreeSet<_>>().len() >= quorum
    }

    /// Verifies a certificate. The digest suffices, because every quorum contains a correct replica that
    /// checked the client's MAC.
    pub fn certifies(
        &self,
        Certificate { vote, request, votes }: &Certificate,
        phase: Phase,
        quorum: usize,
    ) -> bool {
        let content = request.as_ref().map_or(NULL, |request| digest(&request.0));
        (vote.phase, vote.digest) == (phase, content) && self.proves(votes, *vote, quorum)
    }
}

/// The first 64 bits of an HMAC-SHA-256.
fn mac(key: &Hmac<Sha256>, by: NodeId, Vote { phase, view, sequence, digest }: Vote) -> u64 {
    let words =
        [by.number().into(), phase as u64, view, sequence, digest[0], digest[1]].map(u64::to_be_bytes);
    word(&key.clone().chain_update(words.as_flattened()).finalize().into_bytes())
}
