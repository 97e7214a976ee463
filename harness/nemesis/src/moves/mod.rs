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
    /// The actor restarts so quickly that it stays in its term.
    Restart,
    /// The actor is killed.
    Kill,
    /// The actor crashes between two of its next writes or messages.
    Crash,
    /// The actor restarts several times in a row.
    Flicker,
    /// When a node takes a protocol step, either that node or the leader is killed.
    KillAtStep,
    /// The actor restarts. A node that fires a target-defined trigger in the meantime is killed or, in a built-in
    /// target, sometimes paused.
    AtTrigger,
    /// The actor is paused.
    Pause,
    /// The leader is paused. When it resumes, it receives client requests before peer messages.
    Freeze,
    /// The next leader fails within its first few messages.
    Depose,
    /// Members are removed, and later added back.
    Remove,

    /// All nodes lose power, or sometimes only a random subset.
    Blackout,
    /// All nodes lose power; the actor does so slightly later, and restarts last.
    Stagger,
    /// Each node crashes at its next rare file operations.
    CrashAtRarePoints,
    /// The actor is killed, and crashes again while it recovers or catches up.
    CrashInRecovery,

    /// The leader is cut off.
    CutLeader,
    /// Two sides campaign at once, and the only node that reaches both crashes just after its vote.
    SplitVote,

    /// The largest minority is cut off.
    Split,
    /// The actor's incoming messages are held. It then receives the backlog, but its outgoing messages are held.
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
    /// Non-voting nodes can reach only a deposed leader, which is slow to notice that it was replaced.
    Strand,
    /// Only the actor reaches a majority.
    Elect,
    /// A bare majority that excludes the leader stays connected, so it needs the actor's vote.
    Decide,
    /// The actor and the leader are cut off together.
    WithLeader,
    /// The leader needs the actor to commit, and then the actor switches sides.
    Pivot,
    /// The actor is cut off from the leader. Once a successor is elected, the old leader is cut off from all voters.
    Challenge,

    /// All links have a constant latency, which widens the windows between the steps of a protocol.
    Latency,
    /// The actor's messages are delayed.
    Lag,
    /// All messages get a random delay, so that two nodes can campaign simultaneously.
    Slow,
    /// The leader's messages stop getting through, and its last responses arrive late.
    Stale,
    /// The actor sends a message, and receives no responses from then on.
    Unanswered,
    /// Messages of one type are held.
    Hold,
    /// Messages arrive twice.
    Duplicate,
    /// Messages are redelivered much later, possibly once the actor is the leader or has restarted.
    Replay,
    /// All messages arrive twice.
    DuplicateAll,
    /// Each voter receives old messages again when it takes a protocol step.
    ReplayAtStep,
    /// Half of the messages are lost.
    Loss,

    /// Steps of up to three random moves each.
    Random,
    /// An entry of an old term reaches a majority, and is then overwritten.
    Figure8,
    /// A deposed leader is re-elected, and receives responses from its earlier term.
    Comeback,
    /// An isolated leader is asked to remove all other members.
    LoneLeader,
    /// Two leaders in a row each remove a different member.
    CompetingChanges,
    /// A member restarts, and then reaches only nodes that were removed.
    RestartedMember,
    /// The leader builds up an uncommitted log, and returns when its successor has committed a little and is cut off.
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
