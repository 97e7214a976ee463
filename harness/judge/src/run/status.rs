//! Replicated log invariants that can be checked from node status alone.
//!
//! They come from Raft (Ongaro and Ousterhout 2014, Figures 2 and 3), and apply equally to Zab epochs and
//! Viewstamped Replication views. They require no system-specific code, and often fail long before a client
//! notices.
//!
//! A status reflects a node's memory, which can be ahead of its disk. A restart may therefore roll back the
//! commit index, or a term that the node had only just reached. During a fault that may alter the node's
//! data, the term and commit index can take any value. After such a fault, the node is no longer expected to
//! remember its term across restarts.
//!
//! Many programs read their role and term without a lock, so a response can be *torn*: a leader that is being deposed
//! reports its old role with the new term. This can happen only while the term is changing. If the neighbouring
//! responses show a term change, a leadership claim therefore counts only if the next response repeats it.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::details::Details;
use ordalia_history::verdict::wording::{at, node};
use ordalia_history::verdict::{Judgement, Message, Verdict, message};
use ordalia_history::{FaultEffect, FaultWindow};
use ordalia_node::{NodeId, Status};
use serde::{Deserialize, Serialize};

use ordalia_store::record::{ReportedStatusField, RunInfo, StateHash, StatusSample};

/// How long a node must have reported a term before that term is assumed to be durable, in nanoseconds.
const DURABLE_AFTER_NS: u64 = 2_000_000_000;

/// Fault effects that may legitimately cause a node to lose data.
const MAY_LOSE_DATA: [FaultEffect; 4] = [
    FaultEffect::DisturbsDisk,
    FaultEffect::ChangesMembers,
    FaultEffect::ChangesVersion,
    FaultEffect::Custom,
];

/// What the [`STATUS`](crate::STATUS) judgement could not verify. Each field is an explanation, and is usually `None`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StatusCheckCaveats {
    /// Why no state hashes were compared, although the target declares that its nodes report them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub states_not_compared: Option<String>,
    /// Why one node's state was excluded from the comparison, although other states were compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_left_out: Option<String>,
    /// A second leader in a term, seen only in a response that may reflect a torn read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubtful_leader: Option<String>,
}

impl Details for StatusCheckCaveats {}

/// Checks a run's status samples, one at a time and in chronological order.
pub(super) struct StatusJudge<'a> {
    info: &'a RunInfo,
    faults: Vec<FaultWindow>,
    /// The first leader observed in each replica set and term, and when it was observed.
    leaders: BTreeMap<(&'a str, u64), (NodeId, u64)>,
    /// The leadership claims that may be torn reads, as `(term, node)`.
    doubtful_claims: BTreeSet<(u64, NodeId)>,
    nodes: BTreeMap<NodeId, NodeState>,
    /// The highest term reported in each replica set.
    highest_terms: BTreeMap<&'a str, u64>,
    terms: u64,
    commit_indexes: u64,
    judgement: Judgement,
}

/// A term or commit index that a node reported, and the time of the sample.
#[derive(Clone, Copy)]
struct Reading {
    value: u64,
    time: u64,
}

/// A response in which a node claims to be the leader.
#[derive(Clone, Copy)]
struct LeadershipClaim {
    term: u64,
    time: u64,
    /// Whether the previous response had a lower term.
    follows_lower_term: bool,
}

/// What the samples so far have shown about one node.
#[derive(Default)]
struct NodeState {
    /// The time of the node's last sample. Samples are timestamped at the end of a polling round, so the
    /// response was produced between the previous sample and this one.
    sampled_ns: u64,
    /// The earliest possible time of the node's last response.
    responded_ns: u64,
    /// The number of faults that had started by the last sample.
    faults: usize,
    /// The process that sent the last response.
    pid: Option<i32>,
    /// The latest end time of any fault that may have killed the node's process.
    killed_until: Option<u64>,
    /// The latest end time of any fault that may have changed the node's data.
    data_changed_until: Option<u64>,
    /// The latest end time of any fault that paused the node.
    paused_until: Option<u64>,
    may_have_lost_data: bool,
    /// The node may have forgotten all terms up to this one, so its leadership claims in those terms are ignored.
    forgotten_term: Option<u64>,
    /// Whether the node has ever claimed leadership.
    has_led: bool,
    /// Whether the node has ever reported a term.
    has_term: bool,
    /// The most recently reported term.
    last_term: Option<u64>,
    /// The leadership claim in the last response, which is judged when the next response arrives.
    claim: Option<LeadershipClaim>,
    /// The current process's latest term. Like `commit_index`, it is cleared when the node may have restarted.
    term: Option<Reading>,
    commit_index: Option<Reading>,
    /// The highest term that the node must remember after a restart.
    durable_term: Option<Reading>,
}

impl<'a> StatusJudge<'a> {
    pub(super) fn new(info: &'a RunInfo, faults: Vec<FaultWindow>) -> Self {
        let judgement = Judgement::new(Verdict::Valid);
        Self {
            info,
            faults,
            leaders: BTreeMap::new(),
            doubtful_claims: BTreeSet::new(),
            nodes: BTreeMap::new(),
            highest_terms: BTreeMap::new(),
            terms: 0,
            commit_indexes: 0,
            judgement,
        }
    }

    /// Judges the next sample.
    pub(super) fn add(&mut self, sample: StatusSample) {
        let StatusSample { time, node, status, pid } = sample;
        let mut node_state = self.nodes.remove(&node).unwrap_or_default();
        self.note_faults(node, &mut node_state, time);

        // A node that is unresponsive but not paused may be restarting outside the harness's control.
        let is_absent =
            status.is_none() && node_state.paused_until.is_none_or(|end| end < node_state.sampled_ns);
        if is_absent || self.may_have_restarted(node, &node_state, pid, time) {
            // A new process may report lower values, so forget what the old one reported.
            node_state.term = None;
            node_state.commit_index = None;
            let highest_term = self.highest_terms.get(self.info.replica_set_of(node)).copied().unwrap_or(0);
            node_state.forgotten_term = node_state.may_have_lost_data.then_some(highest_term);
        }

        // The term must not decrease, and each term has at most one leader.
        let is_leader = status.as_ref().is_some_and(Status::is_leader);
        node_state.has_led |= is_leader;
        if node_state.may_have_lost_data {
            node_state.durable_term = None;
        }
        if let Some(term) = status.as_ref().and_then(|status| status.term) {
            self.add_term(node, &mut node_state, Reading { value: term, time });
            if let Some(claim) = node_state.claim.take() {
                let is_repeated = is_leader && term == claim.term;
                let has_risen = claim.follows_lower_term || term > claim.term;
                self.add_claim(node, claim, has_risen && !is_repeated);
            }
            if is_leader && Some(term) > node_state.forgotten_term {
                let follows_lower_term = node_state.last_term.is_some_and(|last| last < term);
                node_state.claim = Some(LeadershipClaim { term, time, follows_lower_term });
            }
            node_state.last_term = Some(term);
        }

        // A process's commit index must not decrease.
        let has_responded = status.is_some();
        if let Some(value) = status.and_then(|status| status.fields.get(Status::COMMIT_INDEX)?.as_u64()) {
            self.commit_indexes += 1;
            self.require_monotonic(
                "commit-index-fell",
                "commit index",
                node,
                node_state.commit_index,
                Reading { value, time },
            );
            node_state.commit_index = Some(Reading { value, time });
        }

        if has_responded {
            node_state.responded_ns = node_state.sampled_ns;
            node_state.pid = pid;
        }
        node_state.sampled_ns = time;
        self.nodes.insert(node, node_state);
    }

    fn add_term(&mut self, node: NodeId, node_state: &mut NodeState, now: Reading) {
        self.terms += 1;
        let highest_term = self.highest_terms.entry(self.info.replica_set_of(node)).or_default();
        *highest_term = now.value.max(*highest_term);
        node_state.has_term = true;
        // A restarted node may report term 0 until it has loaded its state, so do not compare 0 with the durable term.
        let before =
            if now.value > 0 { node_state.term.or(node_state.durable_term) } else { node_state.term };
        self.require_monotonic("term-fell", "term", node, before, now);
        let since = node_state.term.filter(|term| term.value == now.value).unwrap_or(now);
        // The term is durable if the node has reported it for long enough. Measure up to the previous sample, which is
        // the earliest that this response can have been sent.
        if node_state.sampled_ns.saturating_sub(since.time) >= DURABLE_AFTER_NS {
            node_state.durable_term = Some(since);
        }
        node_state.term = if now.value > 0 { Some(since) } else { None };
    }

    fn add_claim(&mut self, node: NodeId, claim: LeadershipClaim, may_be_torn: bool) {
        if may_be_torn {
            self.doubtful_claims.insert((claim.term, node));
        } else {
            self.add_leader(node, claim.term, claim.time);
        }
    }

    /// Judges claims with no subsequent response, and records the first doubtful claim that contradicts
    /// another.
    fn finish_claims(&mut self) {
        let mut open =
            Vec::from_iter(self.nodes.iter().filter_map(|(id, node_state)| Some((*id, node_state.claim?))));
        open.sort_by_key(|(_, claim)| claim.time);
        for (id, claim) in open {
            self.add_claim(id, claim, claim.follows_lower_term);
        }

        // Report a doubtful claim only if another node claimed the same term. Every normal leader change also leaves a
        // doubtful claim: the old leader's last response before its term rose.
        let mut leaders = self.leaders.clone();
        for &(term, id) in &self.doubtful_claims {
            let (leader, _) = *leaders.entry((self.info.replica_set_of(id), term)).or_insert((id, 0));
            if leader != id {
                let why = format!(
                    "{id} once claimed to be the leader in term {term}, as did {leader}, but its term \
                     was changing at the time"
                );
                self.judgement
                    .set(&StatusCheckCaveats { doubtful_leader: Some(why), ..StatusCheckCaveats::default() });
                return;
            }
        }
    }

    fn add_leader(&mut self, leader: NodeId, term: u64, time: u64) {
        let replica_set = self.info.replica_set_of(leader);
        let (first, then) = *self.leaders.entry((replica_set, term)).or_insert((leader, time));
        if first != leader {
            // Sort the claims by time. They may arrive out of order, because each is judged only on its
            // node's next response.
            let mut claims = [(then, first), (time, leader)];
            claims.sort_unstable();
            let [(then, first), (time, leader)] = claims;
            let term =
                if replica_set.is_empty() { term.to_string() } else { format!("{term} of {replica_set}") };
            let first_leader = node(&first.to_string());
            let second_leader = node(&leader.to_string());
            self.broken(
                "two-leaders",
                message!(
                    "term {term} has two leaders: {} claimed leadership at {}, and {} at {}",
                    first_leader,
                    at(then),
                    second_leader,
                    at(time)
                ),
            );
        }
    }

    /// Reports a violation of the given `kind` if a node's term or commit index decreased. `what` names the value.
    fn require_monotonic(
        &mut self,
        kind: &str,
        what: &str,
        id: NodeId,
        before: Option<Reading>,
        now: Reading,
    ) {
        if let Some(Reading { value, time }) = before.filter(|before| before.value > now.value) {
            let name = node(&id.to_string());
            let lower = now.value;
            self.broken(
                kind,
                message!(
                    "the {what} of {} decreased from {value} at {} to {lower} at {}",
                    name,
                    at(time),
                    at(now.time)
                ),
            );
        }
    }

    /// Adds a violation unless one of this kind already exists, because every later sample would repeat it.
    fn broken(&mut self, kind: &str, message: Message) {
        if !self.judgement.kinds().contains(&kind) {
            self.judgement.broken(kind, message);
        }
    }

    /// Returns whether a node may have restarted since its last response. An exit is recorded before its restart, so it
    /// is never later than the new process's first response.
    fn may_have_restarted(
        &self,
        node: NodeId,
        node_state: &NodeState,
        pid: Option<i32>,
        now_ns: u64,
    ) -> bool {
        let mut exits = self.info.deaths.iter().chain(&self.info.restarts);
        // A rolling restart is long, but each node runs undisturbed for most of it, so trust an unchanged PID.
        let is_same_process = pid.is_some() && pid == node_state.pid;
        let killed_until = if is_same_process { None } else { node_state.killed_until };
        killed_until.max(node_state.data_changed_until).is_some_and(|end| end >= node_state.responded_ns)
            || exits.any(|exit| {
                (node_state.responded_ns..=now_ns).contains(&exit.time) && exit.node == node.to_string()
            })
    }

    /// Applies the faults that have started since the node's last sample.
    fn note_faults(&self, node: NodeId, node_state: &mut NodeState, now_ns: u64) {
        for fault in self.faults[node_state.faults..].iter().take_while(|fault| fault.start_ns <= now_ns) {
            node_state.faults += 1;
            if may_affect(fault, node) {
                let end = |effect| fault.has(effect).then(|| fault.end_ns.unwrap_or(u64::MAX));
                node_state.killed_until = node_state.killed_until.max(end(FaultEffect::EndsProcess));
                node_state.paused_until = node_state.paused_until.max(end(FaultEffect::Pauses));
                let loses_data_until = MAY_LOSE_DATA.into_iter().find_map(end);
                // Nodes involved in a membership change may be reinitialized at any time until the run ends.
                let changes_members = fault.has(FaultEffect::ChangesMembers).then_some(u64::MAX);
                node_state.data_changed_until =
                    node_state.data_changed_until.max(loses_data_until).max(changes_members);
                node_state.may_have_lost_data |= loses_data_until.is_some();
            }
        }
    }

    pub(super) fn finish(mut self) -> Judgement {
        self.finish_claims();
        let expected = [
            (ReportedStatusField::Term, "term", self.terms),
            (ReportedStatusField::CommitIndex, "commit index", self.commit_indexes),
        ];
        for (part, what, count) in expected {
            if self.info.reported.contains(&part) && count == 0 {
                let why = format!("no node reported its {what}, so it was not checked");
                self.judgement.unknown("not-reported", why);
            }
        }
        let needs_term = self.info.reported.contains(&ReportedStatusField::Term) && self.terms > 0;
        if let Some((node, _)) =
            self.nodes.iter().find(|(_, node_state)| needs_term && node_state.has_led && !node_state.has_term)
        {
            let why = format!("{node} was the leader but never reported a term, so its term was not checked");
            self.judgement.unknown("not-reported", why);
        }
        self.judgement.detail("terms_with_a_leader", self.leaders.len());
        if self.info.reported.contains(&ReportedStatusField::State) {
            self.compare_states();
        }
        self.judgement
    }

    fn compare_states(&mut self) {
        // The first state reported for each replica set and index.
        let mut first_states = BTreeMap::<(&str, &str), &StateHash>::new();
        let mut compared = 0;
        for other in &self.info.states {
            let replica_set = self.info.replica_set_of(other.node);
            let first = *first_states.entry((replica_set, &other.index)).or_insert(other);
            if first.node == other.node {
                continue;
            }
            compared += 1;
            if first.hash != other.hash {
                let [a, b] = [first, other].map(|state| node(&state.node.to_string()));
                let index = &first.index;
                let why = message!(
                    "at index {index}, {} has state hash {}, but {} has {}",
                    a,
                    &first.hash,
                    b,
                    &other.hash
                );
                self.broken("states-differ", why);
            }
        }
        self.judgement.detail("states_compared", compared);
        let mut caveats = StatusCheckCaveats::default();
        if compared > 0 {
            caveats.state_left_out = self.left_out();
        } else if first_states.is_empty() {
            caveats.states_not_compared = Some("no node reported a state hash".to_owned());
        } else {
            caveats.states_not_compared =
                Some("no two nodes reported a state hash at the same index".to_owned());
        }
        self.judgement.set(&caveats);
    }

    /// Explains why a node's state could not be compared with any other, if there is such a node.
    fn left_out(&self) -> Option<String> {
        let states = &self.info.states;
        let has_partner = |state: &StateHash| {
            let is_replica = |node| {
                node != state.node && self.info.replica_set_of(node) == self.info.replica_set_of(state.node)
            };
            states.iter().any(|other| is_replica(other.node) && other.index == state.index)
        };
        let is_compared = |node| states.iter().any(|state| state.node == node && has_partner(state));
        let alone = states.iter().rfind(|state| !is_compared(state.node));
        let alone =
            alone.map(|StateHash { node, index, .. }| format!("{node} was the only node at index {index}"));
        alone.or_else(|| self.info.state_error.clone())
    }
}

/// Returns whether a fault may affect a node. A membership change also restarts nodes that it does not name.
fn may_affect(fault: &FaultWindow, node: NodeId) -> bool {
    fault.nodes.is_empty()
        || fault.has(FaultEffect::ChangesMembers)
        || fault.nodes.contains(&node.to_string())
}
