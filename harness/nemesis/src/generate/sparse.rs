//! Generates the faults for a list of fault kinds, such as `--faults kill,partition`.
//!
//! Unlike a preset's faults, these are *sparse*: each burst is a single fault or an overlapping pair, and a quiet
//! period follows it. The [timeline](super::timeline) alternately asks [`SparseBursts`] for a burst and a gap, until
//! the next burst no longer fits. The bursts come in two phases:
//!
//! 1. **Guaranteed faults.** Each item on the [agenda], such as a failover or a requested kind, becomes one burst.
//!    The [`Budget`] shortens it if necessary, to leave time for the items after it.
//! 2. **Random faults** from the weighted [table](super::table) fill the remaining time. In a randomized test, they are
//!    [episodes](super::episodes).
//!
//! [`Pacing`] scales the durations and gaps in both phases to the system under test.
//!
//! There are three modes. [`generate_for`](super::generate_for) tries them in order until the schedule covers the
//! required faults, skipping the first if the system's timing is known:
//!
//! | mode | agenda |
//! |---|---|
//! | [`SparseBursts::new`] | empty, so all faults are random |
//! | [`SparseBursts::with_agenda`] | complete, with normal gaps |
//! | [`SparseBursts::packed`] | required items only, squeezed into a short load |
//!
//! Faults, durations and gaps all share one RNG stream, so adding, removing or reordering a random choice changes the
//! schedule for every seed.

use std::ops::Range;

use super::RequiredLoadTime;
use super::agenda::{self, Item, Purpose};
use super::budget::Budget;
use super::episodes::Episodes;
use super::pacing::Pacing;
use super::timeline::{BurstSource, Gap};
use crate::fault::definition::TableRow;
use crate::generate::rng::Rng;
use crate::moves::{SingleFaults, Span};
use crate::system::timing::{Length, TABLE_LONGEST_MS};
use crate::{
    ClusterUnderTest, FaultKind, FaultRequest, FaultSelection, PartitionShape, Role, Schedule, TimedFault,
};

/// The RNG stream for faults, durations and gaps.
const FAULT_STREAM: u64 = 1;
/// The RNG stream for building the agenda.
const AGENDA_STREAM: u64 = 101;

/// The minimum duration to sample for an agenda item that names only a fault kind. A briefer fault might have no
/// effect.
const MIN_REQUESTED_MS: u64 = 1_500;
/// A load shorter than this is not expected to cover every node group.
const MIN_GROUP_COVERAGE_MS: u64 = 8_000;

/// Generates the bursts for the fault kinds that a selection lists.
pub(super) struct SparseBursts<'a> {
    seed: u64,
    cluster: &'a ClusterUnderTest,
    selection: &'a FaultSelection,
    /// The duration of the load phase.
    load_ms: u64,
    singles: SingleFaults<'a>,
    pacing: Pacing<'a>,
    budget: Budget,
    /// The guaranteed faults that are not yet scheduled, in order.
    agenda: Vec<Item>,
    episodes: Option<Episodes<'a>>,
}

impl<'a> SparseBursts<'a> {
    /// Creates a generator that produces only random faults.
    pub(super) fn new(
        seed: u64,
        cluster: &'a ClusterUnderTest,
        load_ms: u64,
        selection: &'a FaultSelection,
    ) -> Self {
        let singles = SingleFaults::new(cluster, selection, Rng::new(seed, FAULT_STREAM));
        let pacing = Pacing::new(cluster, selection, singles.table());
        let budget = Budget::new(&pacing, selection.fixed_ms);
        let episodes = selection
            .has_episodes()
            .then(|| Episodes::new(cluster, selection, pacing.agenda_timing(), load_ms));
        Self { seed, cluster, selection, load_ms, singles, pacing, budget, agenda: Vec::new(), episodes }
    }

    /// Schedules the selection's guaranteed faults before the random ones.
    pub(super) fn with_agenda(mut self) -> Self {
        let mut rng = Rng::new(self.seed, AGENDA_STREAM);
        let timing = self.pacing.agenda_timing();
        self.agenda = agenda::items(self.cluster, self.selection, self.singles.table(), &timing, &mut rng);
        self
    }

    /// Keeps only the required agenda items, and shortens them and their gaps to fit the load.
    pub(super) fn packed(mut self) -> Self {
        self.agenda.retain(Item::is_required);
        let (_, latest_start_ms) = self.pacing.first_start_range_ms(self.load_ms);
        let available_ms = self.pacing.deadline_ms(self.load_ms).saturating_sub(latest_start_ms);
        self.budget.pack(&self.agenda, available_ms);
        self
    }

    /// Returns the coverage that the verdict requires of the schedule.
    pub(super) fn request(&self) -> FaultRequest {
        agenda::request(&self.agenda, self.cluster, self.selection, self.singles.table())
    }

    /// See [`agenda::presets_need_failover`].
    pub(super) fn presets_need_failover(&self) -> bool {
        agenda::presets_need_failover(self.cluster, self.selection, self.singles.table())
    }

    /// Returns true if `schedule` contains the faults and failovers that its [`FaultRequest`] requires.
    pub(super) fn is_met_by(&self, schedule: &Schedule) -> bool {
        agenda::is_met(schedule, self.cluster, &self.pacing.agenda_timing(), self.singles.table())
    }

    /// Returns true if `schedule` covers every group on the agenda, or cannot be expected to.
    pub(super) fn is_group_coverage_met_by(&self, schedule: &Schedule) -> bool {
        let is_exempt = self.load_ms < MIN_GROUP_COVERAGE_MS || self.selection.fixed_ms.is_some();
        is_exempt || agenda::covers_groups(&self.agenda, schedule, self.cluster)
    }

    /// Returns how long the load must be for the agenda to fit, whatever the seed.
    pub(super) fn required_load_time(&self) -> RequiredLoadTime {
        let lead_ms = self.pacing.max_lead_ms();
        let add_fault = |total_ms: u64, fault_ms: u64| {
            total_ms.saturating_add(fault_ms).saturating_add(self.pacing.max_gap_ms())
        };

        // The whole agenda must fit at its maximum durations, and the required items at their minimum.
        let mut agenda_ms = self.agenda.iter().map(|item| self.max_item_ms(item)).fold(lead_ms, add_fault);
        if let Some(episodes) = &self.episodes {
            let episodes_ms = episodes.needed_ms(&self.pacing, self.singles.table());
            agenda_ms = agenda_ms.saturating_add(episodes_ms);
        }
        let required = self.agenda.iter().filter(|item| item.is_required());
        let required_ms = required.map(|item| self.budget.min_ms(item)).fold(lead_ms, add_fault);

        // The last tenth of a short load is fault-free, so the first failover must fit into the other nine.
        let starts_with_failover = self.agenda.first().is_some_and(|item| item.purpose == Purpose::Failover);
        let failover_end_ms = lead_ms.saturating_add(self.budget.min_failover_ms());
        let failover_ms = starts_with_failover.then_some(failover_end_ms.saturating_mul(10) / 9);

        RequiredLoadTime { failover_ms, required_ms, agenda_ms: agenda_ms.max(failover_ms.unwrap_or(0)) }
    }

    /// Returns the longest duration to plan for an agenda item.
    fn max_item_ms(&self, item: &Item) -> u64 {
        let max_ms = match item.row_and_length {
            Some((_, length)) => length.range_ms().1,
            None => self.pacing.timing.stretched_ms(TABLE_LONGEST_MS),
        };
        self.selection.fixed_ms.unwrap_or(self.shorten_item(item, max_ms))
    }

    /// Takes the next item off the agenda, discarding optional items that do not fit.
    fn next_item(&mut self, window: &Range<u64>) -> Option<Item> {
        while !self.agenda.is_empty() {
            let item = self.agenda.remove(0);
            if item.purpose != Purpose::Depth || self.budget.fits(&item, window, &self.agenda) {
                return Some(item);
            }
        }
        None
    }

    /// Generates the fault for an agenda item. Returns `None` if it does not fit or its kind is exhausted.
    fn item_fault(&mut self, window: &Range<u64>, item: &Item) -> Option<TimedFault> {
        let (row, sampled_ms) = self.sample_item(item)?;
        let wanted_ms = self.shorten_item(item, sampled_ms);
        let for_ms = wanted_ms.min(self.budget.max_ms(item, window, &self.agenda));

        let mut timed = self.place(window, for_ms, item.kind, row)?;
        if let Some(targets) = &item.targets {
            self.singles.set_targets(&mut timed, targets);
        }
        if item.purpose == Purpose::Failover && timed.fault.role() == Some(Role::Leader) {
            timed.until = self.episodes.as_ref().map(Episodes::failover_event);
        }
        Some(timed)
    }

    /// Returns the table row and the duration for an agenda item, sampling whatever the item leaves open.
    fn sample_item(&mut self, item: &Item) -> Option<(TableRow, u64)> {
        if let Some((row, length)) = item.row_and_length {
            let (min_ms, max_ms) = length.range_ms();
            return Some((row, self.singles.rng().between(min_ms, max_ms)));
        }

        // The item names only a kind. Its fault must take effect, so avoid one-way partitions and brief durations.
        let (_, mut row) = self.singles.sample(|kind| kind == item.kind)?;
        if item.kind == FaultKind::Partition && row.variant == PartitionShape::OneWay.name() {
            row = agenda::two_way_partition(self.singles.table()).unwrap_or(row);
        }
        Some((row, self.pacing.sample_duration_ms(row, self.singles.rng()).max(MIN_REQUESTED_MS)))
    }

    /// Before episodes, which vary the durations, an item lasts only as long as it needs to take effect.
    fn shorten_item(&self, item: &Item, for_ms: u64) -> u64 {
        match item.row_and_length {
            _ if self.episodes.is_none() => for_ms,
            Some((_, length @ Length::Above(_))) if item.purpose == Purpose::Failover => length.range_ms().0,
            _ => self.pacing.shorten_if_hurried(item.kind, for_ms.min(MIN_REQUESTED_MS)),
        }
    }

    /// Generates a random fault and, one time in four, a second fault that overlaps it. Returns nothing if the table
    /// is empty or the first fault does not fit.
    fn random_burst(&mut self, window: &Range<u64>) -> Vec<TimedFault> {
        let Some((kind, row)) = self.singles.sample(|_| true) else { return Vec::new() };
        let Some(first) = self.random_fault(window, kind, row) else { return Vec::new() };
        let second = if self.singles.rng().one_in(4) { self.overlapping_fault(window, &first) } else { None };
        [first].into_iter().chain(second).collect()
    }

    /// Generates a fault of a compatible kind that starts in the middle half of `first`.
    fn overlapping_fault(&mut self, window: &Range<u64>, first: &TimedFault) -> Option<TimedFault> {
        let (kind, row) = self.singles.sample(|kind| may_overlap(first.fault.kind(), kind))?;
        let offset_ms = self.singles.rng().between(first.for_ms / 4, first.for_ms.saturating_mul(3) / 4);
        self.random_fault(&(first.at_ms + offset_ms..window.end), kind, row)
    }

    /// Generates a fault with a random duration. Returns `None` if it does not fit.
    fn random_fault(&mut self, window: &Range<u64>, kind: FaultKind, row: TableRow) -> Option<TimedFault> {
        let sampled_ms = self.pacing.sample_duration_ms(row, self.singles.rng());
        self.place(window, self.pacing.clamp_duration_ms(row, sampled_ms), kind, row)
    }

    /// Generates a fault at the start of `window`, truncated to fit. A fixed duration overrides `for_ms`, and is never
    /// truncated. Returns `None` if the window is too short.
    fn place(
        &mut self,
        window: &Range<u64>,
        for_ms: u64,
        kind: FaultKind,
        row: TableRow,
    ) -> Option<TimedFault> {
        let fixed_ms = self.selection.fixed_ms;
        let window_ms = window.end.saturating_sub(window.start);
        if window_ms < fixed_ms.unwrap_or(self.pacing.min_fault_ms()).max(1) {
            return None;
        }
        let length_ms = fixed_ms.unwrap_or(for_ms).min(window_ms);
        Some(self.singles.make(kind, row, Span { start_ms: window.start, length_ms }))
    }
}

impl BurstSource for SparseBursts<'_> {
    fn window(&mut self) -> Range<u64> {
        let (earliest_ms, latest_ms) = self.pacing.first_start_range_ms(self.load_ms);
        let sampled_ms = self.singles.rng().between(earliest_ms, latest_ms);
        // A packed agenda always starts at the latest time, so that whether it fits does not depend on the seed.
        let start_ms = if self.budget.packed_gap_ms().is_some() { latest_ms } else { sampled_ms };
        start_ms..self.pacing.deadline_ms(self.load_ms)
    }

    fn next_burst(&mut self, window: Range<u64>) -> Vec<TimedFault> {
        match (self.next_item(&window), &mut self.episodes) {
            (Some(item), _) => Vec::from_iter(self.item_fault(&window, &item)),
            (None, Some(episodes)) => episodes.next(&mut self.singles, &self.pacing, &window),
            (None, None) => self.random_burst(&window),
        }
    }

    fn gap_after(&mut self, _burst_ms: u64) -> Gap {
        let quiet_ms = self.pacing.sample_quiet_ms(self.singles.rng());
        let recovery_ms = self.pacing.timing.planned_recovery_ms();
        let is_next_random = self.agenda.is_empty();

        // Waiting for recovery needs a known timing, and would break up the bursts of a concurrent preset.
        let has_episodes = self.episodes.is_some();
        let can_wait = has_episodes || (self.selection.timing.is_some() && self.selection.presets.is_empty());
        let wait = can_wait.then(|| self.pacing.timing.recovery_wait());

        // The gaps in a packed agenda are fixed. Up to half of each is set aside for recovery.
        if !is_next_random && let Some(gap_ms) = self.budget.packed_gap_ms() {
            let expected_wait_ms = recovery_ms.min(gap_ms / 2);
            return Gap { quiet_ms: gap_ms - expected_wait_ms, wait, expected_wait_ms };
        }

        // One random burst in four hits a cluster that is still recovering, because many bugs are in recovery code.
        if !can_wait || (is_next_random && !has_episodes && self.singles.rng().one_in(4)) {
            return Gap { quiet_ms, wait: None, expected_wait_ms: 0 };
        }
        Gap { quiet_ms, wait, expected_wait_ms: recovery_ms }
    }
}

/// Returns true if two kinds may overlap. They must differ, and must not both stop nodes: a killed process cannot be
/// paused, and does not write.
pub(super) fn may_overlap(a: FaultKind, b: FaultKind) -> bool {
    a != b && !(a.stops_nodes() && b.stops_nodes())
}
