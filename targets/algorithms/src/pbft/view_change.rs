//! View changes (§4.4, §4.5.2).
//!
//! A replica that waits too long for a request leaves its view, and shows what it has prepared. The next primary collects
//! a quorum of these. A committed request is prepared at one correct replica of any quorum, so it keeps its number. The
//! backups repeat the computation, so the primary cannot cheat.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, NodeId};
use serde::{Deserialize, Serialize};

use crate::pbft::votes::{Certificate, NULL, Phase, Request, SignedVote, Vote, digest};
use crate::pbft::{Bug, Message, Out, Pbft, Record, Timer};

/// The maximum view timeout. The timeout doubles until it reaches this limit.
const LONGEST_TIMEOUT: Duration = Duration::from_secs(3);

/// The message that a replica sends when it leaves a view, containing the paper's C and P.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ViewChange {
    pub(crate) signed: SignedVote,
    pub(crate) checkpoint: Vec<SignedVote>,
    pub(crate) prepared: Vec<Certificate>,
}

/// The message that starts a view, containing the paper's V and O.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewView {
    signed: SignedVote,
    changes: Vec<ViewChange>,
    pre_prepares: Vec<SignedVote>,
}

#[derive(Debug)]
pub(crate) struct Views {
    /// The current view. The replica votes in no earlier view.
    pub current: u64,
    /// The newest view that has begun, unless that is the first.
    pub newest: Option<Box<NewView>>,
    /// The highest sequence number that the newest view has decided.
    pub floor: u64,
    /// The newest view change of each replica.
    pub changes: BTreeMap<NodeId, ViewChange>,
    first_timeout: Duration,
    timeout: Duration,
    /// Whether the timer is running. `None` if it must be reset.
    is_watching: Option<bool>,
}

impl Views {
    pub fn new(timeout: Duration) -> Self {
        Self {
            current: 0,
            newest: None,
            floor: 0,
            changes: BTreeMap::new(),
            first_timeout: timeout,
            timeout,
            is_watching: None,
        }
    }

    pub fn begun(&self) -> u64 {
        self.newest.as_ref().map_or(0, |new| new.signed.vote.view)
    }

    pub fn is_active(&self) -> bool {
        self.begun() == self.current
    }

    pub fn on_progress(&mut self) {
        self.timeout = self.first_timeout;
        self.is_watching = None;
    }

    pub fn note(&mut self, new: NewView) {
        self.current = self.current.max(new.signed.vote.view);
        self.floor = new.signed.vote.sequence;
        self.newest = Some(Box::new(new));
    }
}

/// The vote that authenticates a view change.
pub(crate) fn change_vote(view: u64, checkpoint: &[SignedVote], prepared: &[Certificate]) -> Vote {
    let sequence = checkpoint.first().map_or(0, |signed| signed.vote.sequence);
    let votes: Vec<Vote> = prepared.iter().map(|proof| proof.vote).collect();
    Vote { phase: Phase::ViewChange, view, sequence, digest: digest(&votes) }
}

/// The vote that authenticates a new view, and its pre-prepares: for each number after the newest checkpoint, the request
/// that was prepared in the latest view, or the null request.
fn decide(view: u64, changes: &[ViewChange]) -> (Vote, Vec<(Vote, Option<Request>)>) {
    let stable = changes.iter().map(|change| change.signed.vote.sequence).max().unwrap_or(0);
    let mut proofs: Vec<&Certificate> = changes.iter().flat_map(|change| &change.prepared).collect();
    proofs.sort_by_key(|proof| proof.vote.view);
    let latest: BTreeMap<u64, &Certificate> =
        proofs.into_iter().map(|proof| (proof.vote.sequence, proof)).collect();
    let last = latest.keys().next_back().map_or(stable, |last| stable.max(*last));
    let again = |sequence| {
        let (digest, request) =
            latest.get(&sequence).map_or((NULL, None), |proof| (proof.vote.digest, proof.request.clone()));
        (Vote { phase: Phase::Prepare, view, sequence, digest }, request)
    };
    let chosen: Vec<_> = changes.iter().map(|change| (change.signed.by, change.signed.vote)).collect();
    (
        Vote { phase: Phase::NewView, view, sequence: last, digest: digest(&chosen) },
        (stable + 1..=last).map(again).collect(),
    )
}

impl Pbft {
    /// Runs the timer while a request waits, or while a quorum waits for the new view. A replica that has left alone
    /// does not run ahead.
    pub(crate) fn watch_primary(&mut self, out: &mut Out) {
        let has_left =
            self.views.changes.values().filter(|change| change.signed.vote.view >= self.views.current);
        let waits =
            if self.views.is_active() { !self.pending.is_empty() } else { has_left.count() >= self.quorum() };
        if self.views.is_watching.replace(waits) != Some(waits) {
            if waits { out.set_timer(Timer::View, self.views.timeout) } else { out.cancel_timer(Timer::View) }
        }
    }

    pub(crate) fn leave_for(&mut self, view: u64, out: &mut Out) {
        out.trace("become-candidate", format!("view {view}"));
        self.views.current = view;
        self.views.is_watching = None;
        if !self.bugs.has(Bug::TimeoutConstant) {
            self.views.timeout = LONGEST_TIMEOUT.min(self.views.timeout * 2);
        }
        out.persist(Record::Left(view));
        let checkpoint = self.checkpoints.proof.clone();
        let prepared: Vec<Certificate> = self.log.values().filter_map(|slot| slot.prepared.clone()).collect();
        let change = ViewChange {
            signed: self.keys.sign(change_vote(view, &checkpoint, &prepared)),
            checkpoint,
            prepared,
        };
        out.send_all(&self.peers, &Message::ViewChange(Box::new(change.clone())));
        self.collect(change, out);
    }

    pub(crate) fn on_view_change(&mut self, change: ViewChange, out: &mut Out) {
        let known = self.views.changes.get(&change.signed.by).map_or(0, |known| known.signed.vote.view);
        if change.signed.vote.view > known.max(self.views.begun()) && self.is_valid(&change) {
            self.collect(change, out);
        }
    }

    fn is_valid(&self, ViewChange { signed, checkpoint, prepared }: &ViewChange) -> bool {
        let is_stable = |first: &SignedVote| {
            first.vote.phase == Phase::Checkpoint && self.keys.proves(checkpoint, first.vote, self.quorum())
        };
        let is_prepared = |proof: &Certificate| {
            proof.vote.view < signed.vote.view && self.keys.certifies(proof, Phase::Prepare, self.quorum())
        };
        signed.vote == change_vote(signed.vote.view, checkpoint, prepared)
            && self.keys.verify(signed)
            && (self.bugs.has(Bug::NoViewProof)
                || checkpoint.first().is_none_or(is_stable) && prepared.iter().all(is_prepared))
    }

    fn collect(&mut self, change: ViewChange, out: &mut Out) {
        self.views.changes.insert(change.signed.by, change);
        let view = self.views.current;
        let received = self.views.changes.values();
        // Of f+1 replicas that are ahead, one is correct.
        let ahead: Vec<u64> =
            received.clone().map(|change| change.signed.vote.view).filter(|other| *other > view).collect();
        if let Some(next) = ahead.iter().min()
            && ahead.len() > self.f()
        {
            return self.leave_for(*next, out);
        }
        let changes = received.filter(|change| change.signed.vote.view == view);
        if self.primary(view) == self.id
            && !self.views.is_active()
            && changes.clone().count() >= self.quorum()
        {
            let changes: Vec<ViewChange> = changes.cloned().collect();
            let (vote, decided) = decide(view, &changes);
            let pre_prepares = decided.into_iter().map(|(vote, _)| self.keys.sign(vote)).collect();
            let new = NewView { signed: self.keys.sign(vote), changes, pre_prepares };
            out.trace("become-leader", format!("view {view}"));
            self.begin(new.clone(), out);
            out.send_all(&self.peers, &Message::NewView(Box::new(new)));
        }
    }

    pub(crate) fn on_new_view(&mut self, new: NewView, out: &mut Out) {
        let view = new.signed.vote.view;
        let authors: BTreeSet<NodeId> = new.changes.iter().map(|change| change.signed.by).collect();
        let is_valid = |change: &ViewChange| change.signed.vote.view == view && self.is_valid(change);
        if view <= self.views.begun() || authors.len() < self.quorum() || !new.changes.iter().all(is_valid) {
            return;
        }
        let (vote, decided) = decide(view, &new.changes);
        let signed = || new.pre_prepares.iter().chain([&new.signed]);
        if signed().map(|signed| signed.vote).eq(decided.iter().map(|(vote, _)| *vote).chain([vote]))
            && signed().all(|signed| signed.by == self.primary(view) && self.keys.verify(signed))
        {
            self.begin(new, out);
        }
    }

    /// Begins a view. A replica that has left it already only learns where to send requests.
    fn begin(&mut self, new: NewView, out: &mut Out) {
        out.persist(Record::Began(Box::new(new.clone())));
        self.views.note(new);
        self.accept_decided(out);
    }

    fn accept_decided(&mut self, out: &mut Out) {
        let view = self.views.current;
        if !self.views.is_active() {
            return;
        }
        let Some(new) = self.views.newest.as_ref() else { return };
        for (signed, (vote, request)) in
            new.pre_prepares.clone().into_iter().zip(decide(view, &new.changes).1)
        {
            if vote.sequence > self.low_mark()
                && !self.log.get(&vote.sequence).is_some_and(|slot| slot.is_taken_in(view))
            {
                self.accept(signed, request, out);
            }
        }
    }

    /// After a restart, says again what it had said.
    pub(crate) fn resume(&mut self, out: &mut Out) {
        if !self.views.is_active() {
            return self.leave_for(self.views.current, out);
        }
        let sequences: Vec<u64> = self.log.keys().copied().collect();
        for sequence in sequences {
            self.prepare(sequence, out);
        }
        self.accept_decided(out);
    }
}

const COMMITS_SURVIVE: InvariantInfo = InvariantInfo {
    name: "commits-survive",
    source: "Castro and Liskov 1999, §4.5.1",
    about: "a committed request keeps its sequence number in all later views",
    otherwise: "replicas execute different requests",
};

pub(crate) fn commits_survive() -> Invariant<Pbft> {
    let mut checked = 0;
    Invariant::new(COMMITS_SURVIVE, move |cluster: &dyn GlobalClusterState<Pbft>, changed| {
        let newest = cluster.node(changed).and_then(|node| node.views.newest.as_ref());
        let Some(new) = newest.filter(|new| new.signed.vote.view > checked) else { return Ok(()) };
        checked = new.signed.vote.view;
        for SignedVote { vote, .. } in &new.pre_prepares {
            let committed = |node: &Pbft| Some(node.log.get(&vote.sequence)?.committed.as_ref()?.vote.digest);
            if let Some((id, _)) =
                cluster.nodes().find(|(_, node)| committed(node).is_some_and(|digest| digest != vote.digest))
            {
                return Err(format!(
                    "{changed} started view {checked} with a request at sequence number {} that \
                     differs from the one {id} committed",
                    vote.sequence
                ));
            }
        }
        Ok(())
    })
}
