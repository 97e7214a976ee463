//! [Moves](super::Move) that kill, pause or remove processes.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::cluster::without;
use super::{MoveBuilder, Span};
use crate::{
    Crash, CutMode, Fault, FaultKind, Kill, Membership, Partition, PartitionShape, Pause, Role, Targets,
    TimedFault,
};

/// How many members to remove together. Repeated entries are proportionally more likely.
const REMOVED_COUNTS: [usize; 6] = [1, 1, 1, 2, 2, 3];

/// The maximum number of consecutive restarts.
const MAX_FLICKERS: u32 = 4;

/// Extra time to wait for an external system's trigger after recovery, in milliseconds. Periodic work, such as
/// compaction, does not scale with the election timeout.
const TRIGGER_WAIT_MS: u64 = 1_500;

impl MoveBuilder<'_> {
    fn targets(&mut self) -> Targets {
        if self.targets_leader_role() {
            Targets::Role(Role::Leader)
        } else {
            Targets::Nodes(vec![self.actor()])
        }
    }

    pub(super) fn restart(&mut self, span: Span) {
        let length_ms = self.log_between(1, self.cluster.election_ms / 10);
        self.kill(Span { length_ms, ..span });
    }

    pub(super) fn flicker(&mut self, span: Span) {
        let actor = self.actor();
        let mut start_ms = span.start_ms;
        for _ in 0..MAX_FLICKERS {
            if start_ms >= span.end_ms() {
                break;
            }
            let length_ms = self.log_between(1, self.cluster.election_ms / 30);
            self.add(Span { start_ms, length_ms }.with(Kill { targets: Targets::Nodes(vec![actor]) }));
            start_ms += length_ms + self.log_between(self.cluster.election_ms / 4, self.cluster.election_ms);
        }
    }

    pub(super) fn kill_at_step(&mut self, span: Span) {
        let trigger = self.step_trigger();
        let role = if self.rng.random() { Role::Trigger } else { Role::Leader };
        let delay_ms = self.log_between(1, self.cluster.election_ms / 10) - 1;
        // Allow extra time, because the trigger may fire late.
        let span = Span { length_ms: span.length_ms + self.cluster.election_ms, ..span };
        self.add(span.with(Kill { targets: Targets::Role(role) }).on(trigger, delay_ms));
    }

    pub(super) fn at_trigger(&mut self, span: Span) {
        let mut declared = self.cluster.triggers.clone();
        declared.retain(|name| {
            !(self.cluster.allowed.capabilities.is_simulated
                && TimedFault::SIMULATED_TRIGGERS.contains(&name.as_str()))
        });
        let Some(trigger) = declared.choose(&mut self.rng) else { return };

        // Kill a node first: most triggers mark an election or a recovery, which never happen in a healthy cluster.
        self.kill(Span { length_ms: span.length_ms / 2, ..span });

        let targets = Targets::Role(Role::Trigger);
        // Always kill the nodes of an external system instead of pausing them. Its tests have time for only a few of
        // these faults, so each one should exercise crash recovery.
        let allowed = &self.cluster.allowed;
        let pauses = !allowed.capabilities.is_external
            && allowed.claimed.contains(&FaultKind::Pause)
            && self.rng.random_ratio(1, 3);
        let extra_ms =
            self.cluster.recovery_ms + if allowed.capabilities.is_external { TRIGGER_WAIT_MS } else { 0 };
        let span = Span { length_ms: span.length_ms + extra_ms, ..span };
        let fault: Fault = if pauses { Pause::new(targets).into() } else { Kill { targets }.into() };
        let delay_ms = self.log_between(1, 20) - 1;
        self.add(span.with(fault).on(trigger, delay_ms));
    }

    pub(super) fn kill(&mut self, span: Span) {
        let targets = self.targets();
        self.add(span.with(Kill { targets }));
    }

    pub(super) fn crash(&mut self, span: Span) {
        let targets = self.targets();
        let after = self.rng.random_range(0..4);
        let length_ms = span.length_ms.min(self.cluster.election_ms);
        self.add(Span { length_ms, ..span }.with(Crash::new(targets, after)));
    }

    pub(super) fn pause(&mut self, span: Span) {
        let targets = self.targets();
        self.add(span.with(Pause::new(targets)));
    }

    pub(super) fn freeze(&mut self, span: Span) {
        // Heal the cut just before the pause ends, so that the held messages queue up behind client requests.
        let cut =
            Partition { shape: PartitionShape::Leader, links: Vec::new(), mode: CutMode::Drop, hub: None };
        self.add(Span::between(span.start_ms, span.end_ms().saturating_sub(2)).with(cut));

        let awake_ms = self.rng.random_range(0..=self.cluster.election_ms / 3).min(span.length_ms / 2);
        let paused = Span::between(span.start_ms + awake_ms, span.end_ms());
        self.add(paused.with(Pause::new(Targets::Role(Role::Leader))));
    }

    pub(super) fn depose(&mut self, span: Span) {
        let election_ms = self.cluster.election_ms;
        let fault: Fault = if self.rng.random() {
            self.partition(PartitionShape::Leader, Vec::new()).into()
        } else {
            Kill { targets: Targets::Role(Role::Leader) }.into()
        };
        // Allow extra time, because the fault waits for an election, which may take longer than `span`.
        let length_ms = span.length_ms + election_ms * 3;
        let delay_ms = self.log_between(1, election_ms / 3) - 1;
        self.add(Span { length_ms, ..span }.with(fault).on(TimedFault::NEW_LEADER, delay_ms));
    }

    pub(super) fn remove(&mut self, span: Span) {
        let Some(actor) = self.voter() else { return };
        let voters = &self.cluster.voters;

        // Half of the time, remove the actor first. Otherwise, remove only other voters.
        let mut removed = without(voters, &[actor]);
        removed.shuffle(&mut self.rng);
        if self.rng.random() {
            removed.insert(0, actor);
        }
        let count = REMOVED_COUNTS[self.rng.random_range(0..REMOVED_COUNTS.len())];
        removed.truncate(count.min(voters.len() - 1));
        self.add(span.with(Membership { targets: Targets::Nodes(removed), replaces: false }));
    }
}
