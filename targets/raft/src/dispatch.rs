//! Node startup and event dispatch.

use ordalia_node::{NodeId, RecoveredState, StartError};

use crate::bugs::membership::Bug;
use crate::by_peer::ByPeer;
use crate::event::Work;
use crate::message::{Message, SessionId};
use crate::pending::Gateway;
use crate::record::{DurableState, Record};
use crate::role::{ReadCounts, Role};
use crate::rules::Monitor;
use crate::settings::MAX_TERM_STEP;
use crate::{Cx, Event, Raft, Settings, StateMachine, Timer};

impl<S: StateMachine> Raft<S> {
    /// Starts a node, or restarts it from its storage.
    ///
    /// # Errors
    /// Fails if the storage is corrupt.
    pub fn start(
        id: NodeId,
        peers: Vec<NodeId>,
        settings: Settings,
        disk: RecoveredState<Record<S::Command>>,
        cx: &mut Cx<'_, S>,
    ) -> Result<Self, StartError> {
        let mut stored = DurableState::<S>::recover(disk)?;
        if settings.membership_bugs.has(Bug::ForgetMembers) {
            stored.log.forget_configurations();
        }
        let now = cx.now();
        let session = SessionId { node: id.number(), incarnation: cx.sample_incarnation() };
        let last_peer_contact = ByPeer::new(&peers, || now);
        let mut raft = Self {
            id,
            peers,
            settings,
            term: stored.term,
            voted_for: stored.voted_for,
            commit_index: stored.snapshot.index,
            applied_index: stored.snapshot.index,
            log: stored.log,
            machine: stored.machine,
            sessions: stored.sessions,
            snapshot: stored.snapshot,
            incoming: None,
            role: Role::Follower,
            leader: None,
            // Assume recent contact with a leader, because a lease granted before the restart may still be valid.
            last_leader_contact: now,
            last_peer_contact,
            election_deadline: now,
            election_armed: false,
            gateway: Gateway::new(session),
            served: Vec::new(),
            read_counts: ReadCounts::default(),
            appended: None,
            monitor: None,
        };
        let has_log_suffix = raft.snapshot.index > 0 && raft.log.last_index() > raft.snapshot.index;
        cx.sometimes("a node restarted with a snapshot and entries after it", has_log_suffix);
        raft.reset_election(cx);
        let is_monitored = raft.settings.checks_rules && cx.env.records_assertions();
        raft.monitor = is_monitored.then(|| Box::new(Monitor::new(&raft, now)));
        Ok(raft)
    }

    /// Handles one event.
    pub fn step(&mut self, event: Event<S>, cx: &mut Cx<'_, S>) {
        self.handle_monitored(Work::Event(event), cx);
        while let Some(action) = self.next_action(cx.now()) {
            self.handle_monitored(Work::Action(action), cx);
        }
    }

    fn handle_monitored(&mut self, work: Work<S>, cx: &mut Cx<'_, S>) {
        let Some(mut monitor) = self.monitor.take() else { return self.handle(work, cx) };
        match monitor.step(self, work, cx) {
            Ok(()) => self.monitor = Some(monitor),
            Err(violation) => cx.env.violated(&violation),
        }
    }

    pub(crate) fn handle(&mut self, work: Work<S>, cx: &mut Cx<'_, S>) {
        match work {
            Work::Event(event) => self.on_event(event, cx),
            Work::Action(action) => self.act(action, cx),
        }
    }

    fn on_event(&mut self, event: Event<S>, cx: &mut Cx<'_, S>) {
        match event {
            Event::Message(from, message) => self.on_message(from, message, cx),
            Event::Request(handle, op) => self.on_request(handle, op, cx),
            Event::Own(command) => self.on_own(command, cx),
            Event::Timer(Timer::Election) => self.on_election_timer(cx),
            Event::Timer(Timer::Heartbeat) => self.on_heartbeat_timer(cx),
            Event::Timer(Timer::Gateway) => self.on_gateway_timer(cx),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message<S>, cx: &mut Cx<'_, S>) {
        let Some(last_contact) = self.last_peer_contact.get_mut(&from) else {
            return cx.reject(format!("from {from}, which is not a peer"));
        };
        *last_contact = cx.now();
        if message.term().is_some_and(|term| term.saturating_sub(self.term) > MAX_TERM_STEP) {
            cx.out.trace("reject-message", format!("from {from}: its term is too far ahead"));
            return;
        }
        match message {
            Message::RequestVote(vote) => self.on_request_vote(from, &vote, cx),
            Message::VoteResponse(response) => self.on_vote_response(from, &response, cx),
            Message::AppendEntries(append) => self.on_append_entries(from, append, cx),
            Message::AppendResponse(response) => self.on_append_response(from, &response, cx),
            Message::Heartbeat(heartbeat) => self.on_heartbeat(from, &heartbeat, cx),
            Message::HeartbeatResponse(response) => self.on_heartbeat_response(from, &response, cx),
            Message::InstallSnapshot(install) => self.on_install_snapshot(from, install, cx),
            Message::InstallResponse(response) => self.on_install_response(from, &response, cx),
            Message::TimeoutNow(now) => self.on_timeout_now(from, &now, cx),
            Message::Forward(forward) => self.on_forward(from, forward, cx),
            Message::Responses(responses) => self.on_forward_responses(responses, cx),
        }
    }
}
