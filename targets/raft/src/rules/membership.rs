//! Rules for when a leader may append a configuration and acknowledge a membership change.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{Effect, InvariantInfo, InvariantViolation, NodeId};

use super::cause::Cause;
use super::peer::Peer;
use super::step::Step;
use crate::StateMachine;
use crate::configuration::{Configuration, names};
use crate::message::{Message, Outcome};
use crate::progress::PeerStatus;
use crate::role::Leader;

pub(super) const CHANGE: InvariantInfo = InvariantInfo {
    name: "change-rule",
    source: "Ongaro's dissertation §4.1, as corrected in July 2015",
    about: "a leader adds or removes one server at a time, after committing the previous configuration \
         and an entry from its own term",
    otherwise: "two disjoint majorities can each elect a leader",
};

pub(super) const LEARNERS: InvariantInfo = InvariantInfo {
    name: "learner-rule",
    source: "Ongaro's dissertation §4.2.1",
    about: "a leader's quorums use exactly its latest configuration, and a server catches up before it \
         becomes a member",
    otherwise: "a minority can commit, or the cluster stalls while a new server catches up",
};

/// The monitor's view of a leader's voters and learners.
#[derive(Debug)]
pub(super) struct Members {
    voters: BTreeSet<NodeId>,
    /// The sequence number of the change that produced `voters`.
    number: u64,
    /// Maps each learner to the leader's last index at the time it became a learner.
    learners: BTreeMap<NodeId, u64>,
}

impl Members {
    /// Creates the monitor state for a node that was elected in this step.
    pub fn new<S: StateMachine>(step: &Step<'_, S>) -> Self {
        let number = step.raft.log.configuration().map_or(0, |configuration| configuration.number);
        Self { voters: step.raft.voters(), number, learners: BTreeMap::new() }
    }

    /// Checks the membership rules. `first` is the index of the term's first entry.
    pub fn check<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
        peers: &[Peer],
        first: u64,
    ) -> Result<(), InvariantViolation> {
        let is_new = step.before.configuration != step.after.configuration;
        if is_new && let Some(configuration) = step.raft.log.configuration() {
            self.check_change(step, configuration, first)?;
            self.check_catch_up(configuration, peers)?;
            self.voters = configuration.voters.clone();
            self.number = configuration.number;
        }
        if is_new || matches!(step.cause, Cause::Change) || step.before.role != step.after.role {
            self.check_peer_statuses(step, leader)?;
        }
        Ok(())
    }

    /// Checks that the leader was allowed to append `new` in this step. `self` still describes the previous
    /// configuration, and `first` is the index of the term's first entry.
    fn check_change<S: StateMachine>(
        &self,
        step: &Step<'_, S>,
        new: &Configuration,
        first: u64,
    ) -> Result<(), InvariantViolation> {
        let before = &step.before;
        let members = names(&new.voters);
        for (holds, objection) in [
            // `before.configuration` is the log index of the previous configuration.
            (before.commit >= before.configuration, "before the previous configuration was committed"),
            (before.commit >= first, "before committing an entry from its own term"),
            (self.voters.symmetric_difference(&new.voters).count() <= 1, "by more than one server at once"),
            // Equal numbers are allowed, because one request can produce several configurations.
            (new.number >= self.number, "for a superseded change"),
        ] {
            ensure!(CHANGE, holds, "changed the membership to {members} {objection}");
        }
        Ok(())
    }

    fn check_catch_up(&self, new: &Configuration, peers: &[Peer]) -> Result<(), InvariantViolation> {
        for node in new.voters.difference(&self.voters) {
            let has_entry = |goal: &u64| peers.iter().any(|peer| peer.id == *node && peer.matched >= *goal);
            ensure!(
                LEARNERS,
                self.learners.get(node).is_some_and(has_entry),
                "added {node} before it had caught up"
            );
        }
        Ok(())
    }

    fn check_peer_statuses<S: StateMachine>(
        &mut self,
        step: &Step<'_, S>,
        leader: &Leader<S>,
    ) -> Result<(), InvariantViolation> {
        for (peer, progress) in leader.peers.iter() {
            let is_counted = progress.status == PeerStatus::Voter;
            ensure!(
                LEARNERS,
                is_counted == self.voters.contains(peer),
                "has an incorrect voter status for {peer}"
            );
            if matches!(progress.status, PeerStatus::Learner { .. }) {
                self.learners.entry(*peer).or_insert(step.after.last);
            } else {
                self.learners.remove(peer);
            }
        }
        Ok(())
    }
}

/// Checks that a change is acknowledged only once its final configuration is committed. This also applies to a
/// leader that steps down in the same step.
pub(super) fn check_responses<S: StateMachine>(step: &Step<'_, S>) -> Result<(), InvariantViolation> {
    if !matches!(step.cause, Cause::Change) {
        return Ok(());
    }
    let has_responded = step.effects.iter().any(|effect| match effect {
        Effect::Reply { result, .. } => matches!(result, Ok(Outcome::Reconfigured)),
        Effect::Send { message: Message::Responses(responses), .. } => {
            responses.list.iter().any(|(_, outcome)| matches!(outcome, Outcome::Reconfigured))
        }
        _ => false,
    });
    let is_committed = step.after.commit >= step.after.configuration;
    ensure!(CHANGE, !has_responded || is_committed, "responded before the configuration was committed");
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ordalia_node::{Effects, Env, ReconfigureRequest, RecoveredState, RequestHandle};

    use super::super::Monitor;
    use super::*;
    use crate::event::{Action, Work};
    use crate::message::{AppendResponse, AppendResult, Op, VoteResponse};
    use crate::register::Register;
    use crate::{Cx, Event, Raft, Settings, Timer};

    /// Node n1, the leader of a three-node cluster. Tests choose its membership actions directly, so that they can
    /// make it break the rules.
    struct TestLeader {
        raft: Raft<Register>,
        monitor: Monitor,
        env: Env,
    }

    impl TestLeader {
        fn elected() -> Self {
            let mut env = Env::new(1);
            let mut out = Effects::new();
            let nodes = NodeId::all(3);
            let disk = RecoveredState::default();
            let mut cx = Cx::new(&mut env, &mut out);
            let raft =
                Raft::start(nodes[0], nodes[1..].to_vec(), Settings::default(), disk, &mut cx).unwrap();
            let monitor = Monitor::new(&raft, env.now());
            env.set_now(env.now() + Duration::from_secs(1));
            let mut node = Self { raft, monitor, env };
            node.step(Work::Event(Event::Timer(Timer::Election))).unwrap();
            for pre in [true, false] {
                node.receive(2, Message::VoteResponse(VoteResponse { term: 1, pre, granted: true }));
            }
            node
        }

        /// Returns a leader that has committed its no-op and then removed n3 in change 5.
        fn without_n3() -> Self {
            let mut node = Self::elected();
            node.acknowledge(2);
            node.append(5, &[1, 2]).unwrap();
            node.acknowledge(2);
            node
        }

        fn step(&mut self, work: Work<Register>) -> Result<(), InvariantViolation> {
            self.monitor.step(&mut self.raft, work, &mut Cx::new(&mut self.env, &mut Effects::new()))
        }

        fn receive(&mut self, from: u16, message: Message<Register>) {
            self.step(Work::Event(Event::Message(NodeId::new(from), message))).unwrap();
        }

        fn acknowledge(&mut self, from: u16) {
            let result = AppendResult::Match(self.raft.log.last_index());
            self.receive(from, Message::AppendResponse(AppendResponse { term: 1, result }));
        }

        fn request(&mut self, number: u64, members: &[u16]) {
            let request =
                ReconfigureRequest { number, members: members.iter().copied().map(NodeId::new).collect() };
            self.step(Work::Event(Event::Request(RequestHandle(number), Op::Reconfigure(request)))).unwrap();
        }

        fn append(&mut self, number: u64, voters: &[u16]) -> Result<(), InvariantViolation> {
            let index = self.raft.log.last_index() + 1;
            let voters = voters.iter().copied().map(NodeId::new).collect();
            self.step(Work::Action(Action::Append(Configuration { index, number, voters })))
        }
    }

    #[track_caller]
    fn assert_violates(result: Result<(), InvariantViolation>, rule: InvariantInfo, ending: &str) {
        let InvariantViolation { invariant, facts } = result.unwrap_err();
        assert!(invariant.name == rule.name && facts.ends_with(ending), "{}: {facts}", invariant.name);
    }

    #[test]
    fn change_requires_commit_in_current_term() {
        assert_violates(TestLeader::elected().append(1, &[1, 2]), CHANGE, "an entry from its own term");
    }

    #[test]
    fn change_requires_previous_configuration_committed() {
        let mut node = TestLeader::without_n3();
        node.append(6, &[1, 2]).unwrap();
        assert_violates(node.append(7, &[1]), CHANGE, "the previous configuration was committed");
    }

    #[test]
    fn change_is_limited_to_one_server() {
        assert_violates(TestLeader::without_n3().append(6, &[1, 3]), CHANGE, "more than one server at once");
    }

    #[test]
    fn superseded_change_must_not_be_appended() {
        assert_violates(TestLeader::without_n3().append(4, &[1]), CHANGE, "a superseded change");
    }

    #[test]
    fn change_must_commit_before_response() {
        let mut node = TestLeader::without_n3();
        node.request(6, &[1, 2]);
        node.append(6, &[1, 2]).unwrap();
        assert_violates(node.step(Work::Action(Action::Conclude)), CHANGE, "the configuration was committed");
    }

    #[test]
    fn learner_must_catch_up_before_promotion() {
        let [mut behind, mut complete] = [(); 2].map(|()| {
            let mut node = TestLeader::without_n3();
            node.request(6, &[1, 2, 3]);
            node.step(Work::Action(Action::UpdateLearners)).unwrap();
            node
        });
        assert_violates(behind.append(6, &[1, 2, 3]), LEARNERS, "added n3 before it had caught up");
        complete.acknowledge(3);
        complete.append(6, &[1, 2, 3]).unwrap();
    }

    #[test]
    fn leader_must_step_down_once_its_removal_commits() {
        let mut node = TestLeader::without_n3();
        node.append(6, &[2]).unwrap();
        assert!(node.raft.next_action(node.env.now()).is_none());
        node.acknowledge(2);
        let continues = node.step(Work::Action(Action::UpdateLearners));
        assert_violates(
            continues,
            super::super::election::ROLES,
            "not a follower in term 1 (leader: nobody)",
        );
    }
}
