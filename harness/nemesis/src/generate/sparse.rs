//! The sparse mix: the bouts for a list of fault kinds.
//!
//! Each bout is one fault, or two that overlap. The first bouts are those that the verdict [requires](super::agenda).

use std::collections::VecDeque;
use std::ops::Range;

use ordalia_history::FaultEffect;

use super::RequiredLoadTime;
use super::agenda::{self, Item, Purpose};
use super::timeline::{BurstSource, Gap};
use crate::fault::definition::TableRow;
use crate::generate::rng::Rng;
use crate::moves::{SingleFaults, Span};
use crate::system::timing::{ELECTION_MS, Length, TABLE_LONGEST_MS};
use crate::{
    ClusterUnderTest, FaultKind, FaultRequest, FaultSelection, PartitionShape, Schedule, SystemTiming,
    TimedFault,
};

/// The shortest random fault, in milliseconds.
const SHORTEST_MS: u64 = 100;

/// The range for the first fault. It begins early, so that short tests have faults too, but not before the first
/// writes of the clients.
const FIRST_MS: (u64, u64) = (500, 1000);

/// The stream of random numbers for the agenda.
const AGENDA_STREAM: u64 = 101;
/// The length to which a fault of the agenda is shortened at most, in milliseconds.
const MIN_ITEM_MS: u64 = 300;
/// The shortest sampled length of a fault that stands for its kind. A blink may be over before it has had an effect.
const MIN_KIND_MS: u64 = 1_500;

/// The divisor for the outages and the gaps of a [hurried](Profile::is_hurried) test.
const HURRY: u64 = 3;

/// The shortest fault and the shortest gap of a packed agenda, in milliseconds.
const MIN_PACKED_MS: u64 = 100;
/// The shortest load whose random faults are replaced if they miss a role, in milliseconds.
const MIN_ROLES_MS: u64 = 8_000;

/// The bouts of the sparse mix.
pub(super) struct SparseBursts<'a> {
    singles: SingleFaults<'a>,
    cluster: &'a ClusterUnderTest,
    seed: u64,
    /// The length of the load.
    duration_ms: u64,
    /// The pace of the profile, or the default pace.
    timing: SystemTiming,
    /// The faults that come before the random ones.
    agenda: VecDeque<Item>,
    /// The pace for the lengths of the agenda. Without a pace in the profile, it follows from the election timeout.
    agenda_timing: SystemTiming,
    /// The length to which a failover of the agenda is shortened at most, in milliseconds.
    min_failover_ms: u64,
    /// The same for the other items.
    min_item_ms: u64,
    /// The gap between the items of a packed agenda, in milliseconds. `None` unless the agenda is packed.
    packed_gap_ms: Option<u64>,
    selection: &'a FaultSelection,
    /// The scale of the durations in per cent. They are shortened if the interval is too short for them.
    scale_percent: u64,
    /// The mean length of a quiet period.
    quiet_ms: u64,
    /// The minimum election timeout of the target.
    election_ms: u64,
}

impl<'a> SparseBursts<'a> {
    pub(super) fn new(
        seed: u64,
        cluster: &'a ClusterUnderTest,
        duration_ms: u64,
        selection: &'a FaultSelection,
    ) -> Self {
        let singles = SingleFaults::new(cluster, selection, Rng::new(seed, 1));
        let table = singles.table();

        let interval_ms = selection.interval_ms.max(1);
        let timing = selection.timing.clone().unwrap_or_default();
        let (scale_percent, quiet_ms) = if selection.timing.is_some() || selection.fixed_ms.is_some() {
            // These faults have their lengths for a reason, so a short interval does not shorten them.
            let mean_ms = selection.fixed_ms.unwrap_or(timing.stretched_ms(table.mean_ms()));
            let calm_ms =
                if selection.is_hurried() { timing.min_quiet_ms() / HURRY } else { timing.min_quiet_ms() };
            (100, interval_ms.saturating_sub(mean_ms).max(calm_ms))
        } else {
            fit_interval(interval_ms, table.mean_ms(), table.kinds() > 1)
        };

        let election_ms = cluster.election_timeout.map_or(ELECTION_MS, |timeout| timeout.as_millis() as u64);
        let by_elections =
            SystemTiming { failover_ms: Some(election_ms.saturating_mul(2)), ..SystemTiming::default() };
        let agenda_timing = selection.timing.clone().unwrap_or(by_elections);
        Self {
            singles,
            cluster,
            seed,
            timing,
            agenda: VecDeque::new(),
            min_failover_ms: agenda_timing.shortest_failover_ms(),
            min_item_ms: MIN_ITEM_MS,
            packed_gap_ms: None,
            agenda_timing,
            duration_ms,
            selection,
            scale_percent,
            quiet_ms,
            election_ms,
        }
    }

    /// Lets the faults begin with the agenda of the profile.
    pub(super) fn with_agenda(mut self) -> Self {
        let mut rng = Rng::new(self.seed, AGENDA_STREAM);
        self.agenda =
            agenda::items(self.cluster, self.selection, self.singles.table(), &self.agenda_timing, &mut rng)
                .into();
        self
    }

    /// Keeps only the required items of the agenda, and shortens them and their gaps until they fit into the load.
    pub(super) fn packed(mut self) -> Self {
        self.agenda.retain(Item::is_required);
        let count = self.agenda.len() as u64;
        let failovers = self.agenda.iter().filter(|item| item.purpose == Purpose::Failover).count() as u64;
        let available_ms = self.usable_ms().saturating_sub(self.first_range_ms().1);

        // Each item but the last is followed by a gap. The failovers get what remains, up to the time that they need.
        let gaps = count.saturating_sub(1);
        let others_ms = (count - failovers) * self.selection.fixed_ms.unwrap_or(MIN_PACKED_MS);
        let for_failovers_ms = available_ms.saturating_sub(others_ms + gaps * MIN_PACKED_MS);
        self.min_failover_ms =
            self.min_failover_ms.min(for_failovers_ms / failovers.max(1)).max(MIN_PACKED_MS);
        self.min_item_ms = MIN_PACKED_MS;

        // Half of any spare time goes to the gaps, and the other half to the faults.
        let failovers_ms = failovers * self.selection.fixed_ms.unwrap_or(self.min_failover_ms);
        let spare_ms = for_failovers_ms.saturating_sub(failovers_ms);
        self.packed_gap_ms = Some((MIN_PACKED_MS + spare_ms / (2 * count).max(1)).min(self.longest_gap_ms()));
        self
    }

    /// What the verdict requires of the schedule.
    pub(super) fn request(&self) -> FaultRequest {
        agenda::request(&Vec::from(self.agenda.clone()), self.cluster, self.selection, self.singles.table())
    }

    /// Whether a schedule can meet its request.
    pub(super) fn is_met_by(&self, schedule: &Schedule) -> bool {
        agenda::is_met(schedule, self.cluster, &self.agenda_timing, self.singles.table())
    }

    /// Whether a schedule hits the roles of the agenda, or is too short to be expected to.
    pub(super) fn has_roles_in(&self, schedule: &Schedule) -> bool {
        self.duration_ms < MIN_ROLES_MS
            || self.selection.fixed_ms.is_some()
            || agenda::covers_groups(&Vec::from(self.agenda.clone()), schedule, self.cluster)
    }

    /// The time that the agenda needs if each of its faults is as long as it can be.
    pub(super) fn needed(&self) -> RequiredLoadTime {
        let lead_ms = self.timing.first_write_ms.saturating_add(FIRST_MS.1 + self.extra_lead_ms());
        let mut agenda_ms = lead_ms;
        let mut required_ms = lead_ms;
        for item in &self.agenda {
            let longest_ms = match item.row_and_length {
                Some((_, length)) => length.range_ms().1,
                None if self.selection.is_hurried() => MIN_KIND_MS,
                None => self.timing.stretched_ms(TABLE_LONGEST_MS),
            };
            let fault_ms = self.selection.fixed_ms.unwrap_or(self.hurried_item_ms(item, longest_ms));
            agenda_ms = agenda_ms.saturating_add(fault_ms).saturating_add(self.longest_gap_ms());
            if item.is_required() {
                required_ms =
                    required_ms.saturating_add(self.min_ms(item)).saturating_add(self.longest_gap_ms());
            }
        }

        // The end of a short load, which has no fault, is a tenth of it.
        let has_failover = self.agenda.front().is_some_and(|item| item.purpose == Purpose::Failover);
        let failover_ms = lead_ms.saturating_add(self.min_failover_ms).saturating_mul(10) / 9;
        let failover_ms = has_failover.then_some(failover_ms);
        RequiredLoadTime { failover_ms, required_ms, agenda_ms: agenda_ms.max(failover_ms.unwrap_or(0)) }
    }

    /// The longest planned time between the end of one bout and the next one.
    fn longest_gap_ms(&self) -> u64 {
        self.timing.planned_recovery_ms().saturating_add(self.quiet_ms.saturating_mul(3) / 2)
    }

    /// The length to which an item is shortened at most.
    fn min_ms(&self, item: &Item) -> u64 {
        let min_ms = if item.purpose == Purpose::Failover { self.min_failover_ms } else { self.min_item_ms };
        self.selection.fixed_ms.unwrap_or(min_ms)
    }

    /// The range for the start of the first fault. In a very short load, it begins within the first quarter.
    fn first_range_ms(&self) -> (u64, u64) {
        let earliest_ms = FIRST_MS.0.min(self.duration_ms / 8) + self.extra_lead_ms();
        let latest_ms = FIRST_MS.1.min(self.duration_ms / 4) + self.extra_lead_ms();
        (earliest_ms, latest_ms)
    }

    /// The time by which all faults must be over. With a pace, that leaves time for the first write, and for some load after
    /// the last fault.
    fn usable_ms(&self) -> u64 {
        if self.selection.timing.is_none() {
            return self.duration_ms;
        }
        let tail_ms = self.longest_gap_ms().min(self.duration_ms / 10);
        (self.duration_ms - tail_ms).saturating_sub(self.timing.first_write_ms)
    }

    /// The extra time under load that a slow system gets before its first fault.
    fn extra_lead_ms(&self) -> u64 {
        if self.selection.timing.is_some() { self.timing.unit_ms() / 10 } else { 0 }
    }

    /// Takes the next item of the agenda that is needed, or for which there is time.
    fn next_item(&mut self, window: &Range<u64>) -> Option<Item> {
        loop {
            let item = self.agenda.pop_front()?;
            let shortest_ms = item.row_and_length.map_or(0, |(_, length)| length.range_ms().0);
            if item.purpose != Purpose::Depth
                || self.selection.fixed_ms.unwrap_or(shortest_ms) <= self.room_ms(window)
            {
                return Some(item);
            }
        }
    }

    /// The longest fault in `window` that leaves time for the kinds and the roles that are still to come.
    fn room_ms(&self, window: &Range<u64>) -> u64 {
        let gap_ms = self.packed_gap_ms.unwrap_or(self.longest_gap_ms());
        let mut room_ms = window.end.saturating_sub(window.start);
        for later in self.agenda.iter().filter(|later| later.purpose != Purpose::Depth) {
            room_ms = room_ms.saturating_sub(gap_ms).saturating_sub(self.min_ms(later));
        }
        room_ms
    }

    /// The fault for an item of the agenda.
    fn item_fault(&mut self, window: &Range<u64>, item: &Item) -> Option<TimedFault> {
        let (row, drawn_ms) = match item.row_and_length {
            Some((row, length)) => {
                let (shortest_ms, longest_ms) = length.range_ms();
                (row, self.singles.rng().between(shortest_ms, longest_ms))
            }
            None => {
                let (_, mut row) = self.singles.sample(|kind| kind == item.kind)?;
                if item.kind == FaultKind::Partition && row.variant == PartitionShape::OneWay.name() {
                    row = agenda::two_way_partition(self.singles.table()).unwrap_or(row);
                }
                (row, self.sample_duration_ms(row).max(MIN_KIND_MS))
            }
        };
        let drawn_ms = self.hurried_item_ms(item, drawn_ms);

        // The spare time is shared with the failovers that are still to come, and in a packed agenda with all later items.
        let is_sharing = |later: &&Item| later.purpose == Purpose::Failover || self.packed_gap_ms.is_some();
        let shares = 1 + self.agenda.iter().filter(is_sharing).count() as u64;
        let min_ms = self.min_ms(item);
        let longest_ms = min_ms + self.room_ms(window).saturating_sub(min_ms) / shares;
        let mut timed = self.place(window, drawn_ms.min(longest_ms), item.kind, row)?;
        if let Some(targets) = &item.targets {
            self.singles.set_targets(&mut timed, targets);
        }
        Some(timed)
    }

    /// One random fault. A quarter of them get a second one, which begins in the middle half of the first.
    fn random_burst(&mut self, window: &Range<u64>) -> Option<Vec<TimedFault>> {
        let (first_kind, first_row) = self.singles.sample(|_| true)?;
        let first = self.random_fault(window, first_kind, first_row)?;
        let for_ms = first.for_ms;
        let mut faults = vec![first];
        if self.singles.rng().one_in(4)
            && let Some((kind, row)) = self.singles.sample(|other| may_overlap(first_kind, other))
        {
            let offset_ms = self.singles.rng().between(for_ms / 4, for_ms * 3 / 4);
            faults.extend(self.random_fault(&(window.start + offset_ms..window.end), kind, row));
        }
        Some(faults)
    }

    /// A fault with a random duration. `None` if it does not fit.
    fn random_fault(&mut self, window: &Range<u64>, kind: FaultKind, row: TableRow) -> Option<TimedFault> {
        let shortest = self.scaled(SHORTEST_MS).max(1);
        let longest = self.scaled(self.timing.stretched_ms(TABLE_LONGEST_MS)).max(shortest);
        let drawn_ms = self.sample_duration_ms(row);
        // These limits do not apply to a duration that is measured in election timeouts.
        let for_ms = if row.by_election { drawn_ms } else { drawn_ms.clamp(shortest, longest) };
        self.place(window, self.hurried_ms(kind, for_ms), kind, row)
    }

    /// Shortens an item of a hurried test. One that must outlast a failover gets the shortest length that does.
    fn hurried_item_ms(&self, item: &Item, for_ms: u64) -> u64 {
        match item.row_and_length {
            Some((_, length @ Length::Above(_))) if self.selection.is_hurried() => length.range_ms().0,
            _ => self.hurried_ms(item.kind, for_ms),
        }
    }

    /// Shortens a fault that only keeps nodes down, in a hurried test.
    fn hurried_ms(&self, kind: FaultKind, for_ms: u64) -> u64 {
        let is_shortened = self.selection.is_hurried()
            && kind != FaultKind::Disk
            && kind.effects().contains(&FaultEffect::EndsProcess);
        if is_shortened { for_ms.min(MIN_ITEM_MS.max(for_ms / HURRY)) } else { for_ms }
    }

    /// A fault at the start of `window` with this duration, unless the profile fixes another one. `None` if it does not fit.
    fn place(
        &mut self,
        window: &Range<u64>,
        for_ms: u64,
        kind: FaultKind,
        row: TableRow,
    ) -> Option<TimedFault> {
        // A fault of a fixed duration is not shortened.
        let shortest_ms = self.selection.fixed_ms.unwrap_or(self.scaled(SHORTEST_MS)).max(1);
        let left_ms = window.end.saturating_sub(window.start);
        if left_ms < shortest_ms {
            return None;
        }
        let length_ms = self.selection.fixed_ms.unwrap_or(for_ms).min(left_ms);
        Some(self.singles.make(kind, row, Span { start_ms: window.start, length_ms }))
    }

    /// Samples the duration of a fault.
    fn sample_duration_ms(&mut self, row: TableRow) -> u64 {
        let drawn_ms = self.singles.rng().between(row.min_ms, row.max_ms);
        match row.by_election {
            true => (drawn_ms.saturating_mul(self.election_ms) / ELECTION_MS).max(1),
            false => self.scaled(self.timing.stretched_ms(drawn_ms)),
        }
    }

    fn scaled(&self, time_ms: u64) -> u64 {
        time_ms.saturating_mul(self.scale_percent) / 100
    }
}

impl BurstSource for SparseBursts<'_> {
    fn window(&mut self) -> Range<u64> {
        let (earliest_ms, latest_ms) = self.first_range_ms();
        let sampled_ms = self.singles.rng().between(earliest_ms, latest_ms);
        // Whether a packed agenda fits must not depend on the seed.
        let start_ms = if self.packed_gap_ms.is_some() { latest_ms } else { sampled_ms };
        start_ms..self.usable_ms()
    }

    fn next_burst(&mut self, window: Range<u64>) -> Vec<TimedFault> {
        match self.next_item(&window) {
            Some(item) => Vec::from_iter(self.item_fault(&window, &item)),
            None => self.random_burst(&window).unwrap_or_default(),
        }
    }

    fn gap_after(&mut self, _burst_ms: u64) -> Gap {
        let calm_ms = self.singles.rng().between(self.quiet_ms / 2, self.quiet_ms * 3 / 2).max(1);
        // A wait would tear apart the bouts of a preset that runs at the same time.
        let can_wait = self.selection.timing.is_some() && self.selection.presets.is_empty();
        let wait = can_wait.then(|| self.timing.recovery_wait());

        if let Some(gap_ms) = self.packed_gap_ms
            && !self.agenda.is_empty()
        {
            // The wait for the recovery takes up to half of a packed gap.
            let expected_wait_ms = self.timing.planned_recovery_ms().min(gap_ms / 2);
            return Gap { quiet_ms: gap_ms - expected_wait_ms, wait, expected_wait_ms };
        }
        // A quarter of the random bouts hit a cluster that is still recovering, because many defects are in that code.
        if !can_wait || (self.agenda.is_empty() && self.singles.rng().one_in(4)) {
            return Gap { quiet_ms: calm_ms, wait: None, expected_wait_ms: 0 };
        }
        Gap { quiet_ms: calm_ms, wait, expected_wait_ms: self.timing.planned_recovery_ms() }
    }
}

/// Whether two kinds may overlap. They must be different, and not both stop nodes: a killed process cannot be paused,
/// and does not write.
fn may_overlap(a: FaultKind, b: FaultKind) -> bool {
    a != b && !(a.stops_nodes() && b.stops_nodes())
}

/// The scale of the durations in per cent, and the mean quiet period in milliseconds, so that faults begin every
/// `interval_ms` on average.
///
/// With pairs, a bout has 5/4 faults on average and lasts 9/8 of one fault, because the second fault of a pair
/// begins half-way through the first on average.
fn fit_interval(interval_ms: u64, mean_ms: u64, pairs: bool) -> (u64, u64) {
    let (period, length) = match pairs {
        true => (interval_ms.saturating_mul(5) / 4, mean_ms * 9 / 8),
        false => (interval_ms, mean_ms),
    };
    let min_quiet = (period / 5).min(300);
    let window = period - min_quiet;
    // If a bout fits into the period, the rest is quiet. Otherwise the faults are shortened until it fits.
    if length <= window {
        return (100, period - length);
    }
    ((window.saturating_mul(100) / length).max(1), min_quiet)
}
