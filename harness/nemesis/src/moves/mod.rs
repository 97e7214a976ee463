//! Moves: short, system-independent fault patterns that presets are built from.
//!
//! A move consists of a few faults with a single purpose, such as electing a particular node. It selects nodes by role,
//! and scales its durations to the election timeout.

mod builder;
mod catch_up;
mod cluster;
mod comeback;
mod elections;
mod figure_8;
mod messages;
mod phases;
mod processes;
mod quorums;
mod random;
mod single;
mod split_change;
mod storage;

pub use builder::{MIN_LONGEST_MS, MoveBuilder, Span};
pub use cluster::{Cluster, without};
pub(crate) use single::SingleFaults;

/// A short pattern of faults with a single purpose. Most moves centre on one node, the *actor*, which the
/// [`MoveBuilder`] selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Move {
    /// The actor is killed, and restarts before the other nodes can start an election.
    Restart,
    /// The actor is killed.
    Kill,
    /// The actor crashes after a few more writes or messages, possibly in the middle of handling an event.
    Crash,
    /// The actor restarts several times in a row.
    Flicker,
    /// Waits for a protocol event, such as an election or a restart, and then kills either the node at which it
    /// occurred or the leader.
    KillAtStep,
    /// Restarts the actor to provoke one of the target's own triggers, and kills the node that fires it. In a built-in
    /// target, that node is sometimes paused instead.
    AtTrigger,
    /// The actor is paused.
    Pause,
    /// The leader is cut off and paused. When it resumes, it handles the queued client requests before the peer
    /// messages that would tell it about a successor.
    Freeze,
    /// The next leader to be elected is killed or cut off within its first few messages.
    Depose,
    /// Members are removed, and later added back.
    Remove,

    /// All nodes lose power, or sometimes only a random subset.
    Blackout,
    /// All nodes lose power. The actor stays up slightly longer than the others, and restarts last.
    Stagger,
    /// Each node crashes at an infrequent file operation, such as a rename.
    CrashAtRarePoints,
    /// The actor is killed, and crashes again while it recovers or catches up.
    CrashInRecovery,

    /// The leader is cut off.
    CutLeader,
    /// The voters are split into two sides that campaign simultaneously. Only the actor reaches both. It crashes just
    /// after voting for one side, so it may also vote for the other if it forgets its vote.
    SplitVote,

    /// Half of the voters, rounded down, are cut off from the others.
    Split,
    /// A one-way cut changes direction. First the actor's incoming messages are held. Then it receives them, but its
    /// outgoing messages are held, including its responses to that backlog.
    Reverse,
    /// The actor is cut off.
    Isolate,
    /// The actor can only send, or can only receive.
    OneWay,
    /// The actor's messages are held in one or both directions, and delivered later.
    Stall,
    /// The link between the actor and one peer is cut.
    CutLink,
    /// Non-voting nodes are cut off from the voters.
    CutNonVoters,
    /// The leader and the non-voting nodes can no longer send to the other voters. Responses to the leader are delayed
    /// more and more beforehand, so that it is slow to notice that it has been replaced.
    Strand,
    /// Links are cut so that only the actor reaches a majority, and no other node can be elected.
    Elect,
    /// The actor and just enough voters for a majority are cut off from the rest, including the leader. They can elect
    /// a new leader only with the actor's vote.
    Decide,
    /// The actor and the leader are cut off together.
    WithLeader,
    /// Two successive majorities overlap only in the actor: it completes the leader's quorum, then joins the other side
    /// of the partition.
    Pivot,
    /// A minority that includes the actor loses its links to the leader, but can still campaign among the other voters.
    /// Once a successor is elected, the old leader is cut off from all voters.
    Challenge,

    /// All links have a constant latency, which widens the windows between the steps of a protocol.
    Latency,
    /// The actor's messages are delayed.
    Lag,
    /// All messages get a random delay, so that two nodes can campaign simultaneously.
    Slow,
    /// Messages to the leader are delayed, and then its outgoing links are cut. It therefore keeps receiving old
    /// responses after its followers have stopped hearing from it.
    Stale,
    /// The actor's incoming links are cut, if possible just after it sends a message, so that no response arrives.
    Unanswered,
    /// Messages of one type are held.
    Hold,
    /// Messages arrive twice, usually only on the actor's links.
    Duplicate,
    /// Messages are captured and redelivered much later, sometimes at the moment when the actor becomes the leader or
    /// restarts.
    Replay,
    /// All messages arrive twice.
    DuplicateAll,
    /// Old messages are redelivered to each voter just after a protocol event occurs there, such as its election or
    /// restart.
    ReplayAtStep,
    /// Half of the messages are lost, usually only on the actor's links.
    Loss,

    /// A sequence of steps, each of which runs up to three randomly chosen moves concurrently.
    Random,
    /// An entry from an old term reaches a majority, and is then overwritten (Figure 8 of the Raft paper).
    Figure8,
    /// A deposed leader is re-elected, and receives responses from its earlier term.
    Comeback,
    /// An isolated leader is asked to remove all other members.
    LoneLeader,
    /// Two successive leaders each remove a different member, the second without knowing about the first change.
    CompetingChanges,
    /// Some members are removed. A remaining member then restarts, and can reach only the removed nodes.
    RestartedMember,
    /// The leader is cut off, and accumulates entries that it cannot commit. Shortly after a successor is elected, the
    /// successor is cut off in turn, and the old leader rejoins with its conflicting log.
    Overtake,
    /// A follower that is far behind catches up over a slow link, and the transfer is interrupted.
    InterruptTransfer,
}

impl Move {
    /// Returns true if the move is useful in this cluster.
    pub(crate) fn suits(self, cluster: &Cluster) -> bool {
        match self {
            Self::Strand => !cluster.non_voters().is_empty(),
            Self::InterruptTransfer => cluster.fails_over && cluster.voters.len() > 2,
            _ => true,
        }
    }
}

impl MoveBuilder<'_> {
    /// Adds a move's faults. Adds none if the cluster is too small for the move.
    pub fn make(&mut self, chosen: Move, span: Span) {
        match chosen {
            Move::Restart => self.restart(span),
            Move::Kill => self.kill(span),
            Move::Crash => self.crash(span),
            Move::Pause => self.pause(span),
            Move::Freeze => self.freeze(span),
            Move::Depose => self.depose(span),
            Move::Remove => self.remove(span),
            Move::Blackout => self.blackout(span),
            Move::Stagger => self.stagger(span),
            Move::CrashAtRarePoints => self.crash_at_rare_points(span),
            Move::CrashInRecovery => self.crash_in_recovery(span),
            Move::CutLeader => self.cut_leader(span),
            Move::SplitVote => self.split_vote(span),
            Move::Split => self.split(span),
            Move::Reverse => self.reverse(span),
            Move::Latency => self.latency(span),
            Move::Isolate => self.isolate(span),
            Move::OneWay => self.cut_one_way(span),
            Move::Stall => self.stall(span),
            Move::CutLink => self.cut_link(span),
            Move::CutNonVoters => self.cut_non_voters(span),
            Move::Strand => self.strand(span),
            Move::Elect => self.elect(span),
            Move::Decide => self.decide(span),
            Move::WithLeader => self.cut_with_leader(span),
            Move::Pivot => self.pivot(span),
            Move::Challenge => self.challenge(span),
            Move::Flicker => self.flicker(span),
            Move::ReplayAtStep => self.replay_at_step(span),
            Move::DuplicateAll => self.duplicate_all(span),
            Move::KillAtStep => self.kill_at_step(span),
            Move::AtTrigger => self.at_trigger(span),
            Move::Lag => self.lag(span),
            Move::Slow => self.slow(span),
            Move::Stale => self.stale(span),
            Move::Unanswered => self.unanswered(span),
            Move::Hold => self.hold(span),
            Move::Duplicate => self.duplicate(span),
            Move::Replay => self.replay(span),
            Move::Loss => self.loss(span),
            Move::Random => self.random_steps(span),
            Move::Figure8 => self.figure_8(span),
            Move::Comeback => self.comeback(span),
            Move::LoneLeader => self.lone_leader(span),
            Move::CompetingChanges => self.competing_changes(span),
            Move::RestartedMember => self.restarted_member(span),
            Move::Overtake => self.overtake(span),
            Move::InterruptTransfer => self.interrupt_transfer(span),
        }
    }
}
