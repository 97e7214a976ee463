//! The presets that `--faults` accepts. Each is a list of bursts, which are built from [moves](crate::moves).

use crate::FaultKind::{
    self, Bandwidth, Crash, Delay, Duplicate, Hold, Kill, Loss, Membership, Partition, Pause, PowerLoss,
    Replay,
};
use crate::generate::preset_bursts::{PresetDefinition, burst};
use crate::moves::Move;
use crate::{AllowedFaults, SystemTiming};

ordalia_node::named! {
    /// A predefined fault pattern that provokes rare interleavings.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Preset {
        /// Successive leaders fail while their latest entries are replicated only to a minority.
        Figure8 = "figure-8",
        /// The membership changes during a partition.
        SplitChange = "split-change",
        /// Random combinations of up to three fault patterns, each lasting a few election timeouts.
        Mixed = "mixed",
        /// A deposed leader is re-elected, and receives responses from its earlier term.
        Comeback = "comeback",
        /// Partitions, one-way cuts and short pauses, back to back and under link latency.
        Churn = "churn",
        /// Frequent power losses, some of them staggered.
        Blackouts = "blackouts",
        /// Nodes crash at infrequent file operations, such as those in snapshots, elections and recovery.
        CrashPoints = "crash-points",
        /// Faults hit the node that fires one of the target's triggers.
        Triggers = "triggers",
        /// A series of partitions, each of which leaves a different bare majority connected until a trigger fires.
        Rounds = "rounds",
    }
}

impl Preset {
    /// Returns a one-line description of the preset and the bugs it finds.
    pub fn about(self) -> &'static str {
        match self {
            Preset::Figure8 => {
                "makes successive leaders fail while their entries are only partly replicated; finds \
                 unsafe commits of entries from earlier terms (Raft paper, Figure 8)"
            }
            Preset::SplitChange => {
                "removes nodes during a partition, so that both sides might believe they have a \
                 majority; finds unsafe membership changes"
            }
            Preset::Mixed => {
                "randomly combines partitions, restarts and message delays in steps that last about \
                 one election; finds bugs in leader changes"
            }
            Preset::Comeback => {
                "re-elects a deposed leader with a shorter log and redelivers old responses to it; \
                 finds stale state left over from its earlier term"
            }
            Preset::Churn => {
                "injects partitions, one-way partitions and short pauses back to back, with added \
                 network latency; finds stale reads and lost or duplicated writes"
            }
            Preset::Blackouts => {
                "injects frequent power losses, some of them staggered; finds writes that are \
                 acknowledged before they are synced, and recovery bugs"
            }
            Preset::CrashPoints => {
                "crashes nodes at infrequent file operations during snapshots, elections and recovery, and \
                 interrupts snapshot transfers; finds non-atomic updates"
            }
            Preset::Triggers => {
                "restarts a node, then kills the next node that fires one of the target's triggers \
                 ([triggers] in a target file)"
            }
            Preset::Rounds => {
                "connects one bare majority after another, each until an election, a disk write or an \
                 acknowledged write; finds bugs in leader changes and log repair"
            }
        }
    }

    /// Returns the preset's definition for a system with this timing.
    pub(crate) fn definition_for(self, timing: Option<&SystemTiming>) -> &'static PresetDefinition {
        let never_fails_over = timing.is_some_and(|timing| timing.failover_ms.is_none());
        if self == Preset::Churn && never_fails_over { &BRIEF_CHURN } else { self.definition() }
    }

    /// Returns the preset's default definition.
    pub(crate) fn definition(self) -> &'static PresetDefinition {
        match self {
            Preset::Figure8 => &FIGURE_8,
            Preset::SplitChange => &SPLIT_CHANGE,
            Preset::Mixed => &MIXED,
            Preset::Comeback => &COMEBACK,
            Preset::Churn => &CHURN,
            Preset::Blackouts => &BLACKOUTS,
            Preset::CrashPoints => &CRASH_POINTS,
            Preset::Triggers => &TRIGGERS,
            Preset::Rounds => &ROUNDS,
        }
    }

    /// Whether the preset tests little unless the leader changes.
    pub(crate) fn changes_leaders(self) -> bool {
        matches!(self, Preset::Figure8 | Preset::Mixed | Preset::Comeback | Preset::Churn | Preset::Rounds)
    }

    /// Returns the fault kinds that the preset needs.
    pub fn kinds(self) -> &'static [FaultKind] {
        self.definition().kinds
    }

    /// Returns the fault kinds that the preset uses for a target: its required kinds, plus the optional ones that the
    /// target claims to tolerate.
    pub(crate) fn kinds_within(self, allowed: Option<&AllowedFaults>) -> Vec<FaultKind> {
        let mut kinds = self.kinds().to_vec();
        let Some(allowed) = allowed else { return kinds };
        for &kind in self.definition().optional_kinds {
            // Include membership changes only in simulation: a real system's administrative commands are too slow.
            let is_suitable =
                if kind == Membership { allowed.capabilities.is_simulated } else { allowed.is_in_all(kind) };
            if is_suitable && allowed.claimed.contains(&kind) {
                kinds.push(kind);
            }
        }
        kinds
    }
}

const LATENCY: &[Move] = &[Move::Latency];
const RARE_POINTS: &[Move] = &[Move::CrashAtRarePoints];
/// Moves that leave nodes with different views of the cluster.
const ASYMMETRIC: &[Move] =
    &[Move::Stale, Move::Lag, Move::OneWay, Move::CutLink, Move::Elect, Move::Pivot, Move::Restart];

const CHURN: PresetDefinition = PresetDefinition {
    bursts: &[
        burst(&[Move::Split], 6, (130, 550)).under(LATENCY),
        burst(&[Move::Reverse], 1, (400, 500)).at_leader(),
        burst(&[Move::Reverse], 1, (400, 500)).at_leader(),
        burst(&[Move::Reverse, Move::Stale], 1, (400, 500)),
        burst(&[Move::Freeze], 2, (250, 550)).with_gap(100),
        burst(&[Move::CutLeader], 2, (180, 300)).with_gap(100).under(LATENCY),
        burst(ASYMMETRIC, 3, (200, 450)).under(LATENCY),
    ],
    kinds: &[Partition],
    optional_kinds: &[Delay, Pause, Kill],
};

/// The `churn` preset for a system that never fails over, and so merely waits out a long partition. Such a system's
/// bugs involve requests that are in flight when a fault starts, so the faults are brief and the load resumes between
/// them.
const BRIEF_CHURN: PresetDefinition = PresetDefinition {
    bursts: &[
        burst(&[Move::Stall], 4, (70, 270)).with_gap(50).under(LATENCY),
        burst(&[Move::Stall, Move::Stall, Move::Pause], 5, (70, 270)).with_gap(50),
        burst(&[Move::Split, Move::Restart], 2, (70, 200)).with_gap(50).under(LATENCY),
    ],
    ..CHURN
};

const BLACKOUTS: PresetDefinition = PresetDefinition {
    bursts: &[
        burst(&[Move::Blackout], 1, (50, 100)),
        burst(&[Move::Blackout], 2, (50, 100)).with_gap(300),
        burst(&[Move::Stagger], 1, (400, 500)),
        burst(&[Move::Stagger], 1, (400, 500)).at_leader(),
        burst(&[Move::Stagger], 1, (400, 500)).at_leader(),
    ],
    kinds: &[PowerLoss],
    optional_kinds: &[],
};

const CRASH_POINTS: PresetDefinition = PresetDefinition {
    bursts: &[
        burst(&[Move::CrashInRecovery], 1, (400, 800)),
        // This burst has no other faults, because only an undisturbed cluster writes enough to take snapshots.
        burst(&[], 1, (1_500, 2_000)).under(RARE_POINTS),
        burst(&[Move::CutLeader, Move::Split], 2, (200, 350)).under(RARE_POINTS),
        burst(&[Move::SplitVote], 1, (450, 500)).at_leader(),
        burst(&[Move::SplitVote], 1, (450, 500)).at_leader(),
        burst(&[Move::SplitVote], 1, (450, 500)).at_leader(),
        burst(&[Move::InterruptTransfer], 1, (1_400, 1_800)).with_known_leader(),
    ],
    kinds: &[Crash],
    optional_kinds: &[Kill, Partition, Delay, PowerLoss, Bandwidth],
};

const TRIGGERS: PresetDefinition = PresetDefinition {
    bursts: &[burst(&[Move::AtTrigger], 1, (400, 700))],
    kinds: &[Kill],
    optional_kinds: &[Pause],
};

/// Rounds use no moves; see [`rounds`](super::rounds) for their generator.
const ROUNDS: PresetDefinition =
    PresetDefinition { bursts: &[], kinds: &[Partition], optional_kinds: &[Delay, Pause, Kill, PowerLoss] };

const MIXED: PresetDefinition = PresetDefinition {
    bursts: &[
        burst(&[Move::Split, Move::Elect, Move::Isolate], 3, (150, 400)),
        burst(&[Move::Random], 1, (100, 700)),
        burst(&[Move::Random], 1, (100, 700)),
        burst(&[Move::Random], 1, (100, 700)),
        burst(&[Move::Random], 1, (800, 2_000)),
        burst(&[Move::Random], 1, (100, 700)).with_known_leader(),
        burst(&[Move::Random], 1, (100, 700)).with_known_leader(),
        burst(&[Move::Random], 1, (500, 1_500)).with_known_leader(),
        burst(&[Move::Strand], 1, (700, 900)).with_known_leader(),
    ],
    kinds: &[Partition],
    optional_kinds: &[Kill, Crash, Pause, Delay, Loss, Duplicate, Hold, Replay, Membership],
};

const FIGURE_8: PresetDefinition = PresetDefinition {
    bursts: &[burst(&[Move::Figure8], 1, (1_180, 1_200)).with_known_leader()],
    kinds: &[Partition, Delay],
    optional_kinds: &[],
};

const COMEBACK: PresetDefinition = PresetDefinition {
    bursts: &[burst(&[Move::Comeback], 1, (950, 1_000)).with_known_leader()],
    kinds: &[Partition],
    optional_kinds: &[Delay, Replay],
};

const MEMBERSHIP_CHANGES: &[Move] = &[Move::LoneLeader, Move::CompetingChanges, Move::RestartedMember];
const SPLIT_CHANGE: PresetDefinition = PresetDefinition {
    bursts: &[burst(MEMBERSHIP_CHANGES, 1, (1_030, 1_050)).with_known_leader()],
    kinds: &[Membership, Partition],
    optional_kinds: &[Kill, Delay],
};

impl AllowedFaults {
    /// Returns true if all of a preset's fault kinds are allowed.
    pub fn claims(&self, preset: Preset) -> bool {
        preset.kinds().iter().all(|kind| self.claimed.contains(kind))
    }
}
