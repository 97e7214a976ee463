//! Checkpoints, to which a pass can go back.

use super::budgeted_vec::BudgetedVec;
use super::events::Events;
use super::layer::Configuration;
use super::mask::Mask;
use super::pending::PendingSnapshot;
use super::search::{Search, Stop};
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// The number of completions between two checkpoints.
const SPACING: u64 = 64;

/// The state of a pass between two events.
pub(super) struct Checkpoint<'a, K> {
    pub(super) frontier: BudgetedVec<'a, Configuration<K>>,
    snapshot: PendingSnapshot<'a, K>,
    events: Events,
    cut: bool,
    passed: u64,
}

/// The two latest checkpoints. A pass goes back to the earlier one, so that it goes back far enough.
pub(super) struct Checkpoints<'a, K> {
    pub(super) earlier: Option<Checkpoint<'a, K>>,
    pub(super) later: Option<Checkpoint<'a, K>>,
    next: u64,
}

impl<K> Checkpoints<'_, K> {
    /// Creates an empty set of checkpoints.
    pub(super) fn new() -> Self {
        Self { earlier: None, later: None, next: 0 }
    }
}

impl<'a, K: Mask> Search<'a, K> {
    /// Sets a checkpoint if the last one is old enough. Returns whether it did.
    pub(super) fn note_point(&mut self, tracker: &'a BudgetTracker) -> Result<bool, BudgetLimit> {
        if self.passed < self.points.next {
            return Ok(false);
        }
        let mut frontier = BudgetedVec::new(tracker);
        frontier.copy(&self.frontier)?;
        let new = Checkpoint {
            frontier,
            snapshot: self.pending.snapshot(tracker)?,
            events: self.events.clone(),
            cut: self.cut,
            passed: self.passed,
        };
        if let Some(later) = self.points.later.take() {
            self.points.earlier = Some(later);
        }
        self.points.later = Some(new);
        self.points.next = self.passed + SPACING;
        Ok(true)
    }

    /// Goes back to the earlier checkpoint.
    pub(super) fn go_back(&mut self) -> Result<(), Stop> {
        // The later checkpoint is the target only if there is no earlier checkpoint. Otherwise it is dropped.
        let points = &mut self.points;
        if points.earlier.is_none() {
            points.earlier = points.later.take();
        }
        points.later = None;
        let Some(point) = &points.earlier else { return Err(Stop::Cut) };

        // A checkpoint has no copy of the crashed calls. So undo their invocations since then, and forget the identical
        // pending mutators.
        for call in (point.events.invoked()..self.events.invoked()).rev() {
            if self.objects.call(call).is_some_and(|call| call.complete.is_none() && !call.observes) {
                self.crashes.unbegin(self.objects.class_of(call)?);
            }
        }
        for slot in self.pending.mutators.slots() {
            self.crashes.end_identical(self.pending.at(slot).class, slot);
        }

        // Restore what the checkpoint has copied.
        self.frontier.clear();
        self.frontier.copy(&point.frontier)?;
        self.pending.restore(&point.snapshot)?;
        self.events = point.events.clone();
        self.cut = point.cut;
        self.passed = point.passed;
        points.next = point.passed + SPACING;

        // Register the mutators that were pending at the checkpoint.
        for slot in self.pending.mutators.slots() {
            self.crashes.begin_identical(self.pending.at(slot).class, slot);
        }
        Ok(())
    }
}
