//! Decides when faults begin, how long they last, and which of them overlap.

use ordalia_node::Group;

use crate::aim::retarget;
use crate::definition::{Trait, Weighted};
use crate::draw::Draw;
use crate::presets::ELECTION_MS;
use crate::rng::Rng;
use crate::table::FaultTable;
use crate::{DrawnTrigger, Fault, FaultKind, Profile, Role, Subject, Targets, TimedFault};

/// The range for the first fault. It begins early, so that short tests have faults too, but not before the first
/// writes of the clients.
const FIRST_MS: (u64, u64) = (500, 1000);

/// The number of faults in a burst. One of them stands for a long calm with a single fault.
const BURST: [u64; 5] = [1, 1, 3, 4, 5];

/// Generates episodes of one or two faults or bursts of several, with quiet periods between them.
pub(super) struct Episodes<'a> {
    draw: Draw,
    groups: &'a [Group],
    triggers: &'a [DrawnTrigger],
    duration_ms: u64,
    profile: &'a Profile,
    table: FaultTable,
    /// The scale of the durations in per cent. They are shortened if the interval is too short for them.
    scale_percent: u64,
    /// The mean length of a quiet period.
    quiet_ms: u64,
    in_bursts: bool,
    /// The minimum election timeout of the target.
    election_ms: u64,
    /// How many more nodes may be taken down permanently.
    lasting_left: usize,
    faults: Vec<TimedFault>,
}

impl<'a> Episodes<'a> {
    pub(super) fn new(seed: u64, subject: &'a Subject, duration_ms: u64, profile: &'a Profile) -> Self {
        let mut draw = Draw::new(subject, Rng::new(seed, 1));
        if let Some(nodes) = profile.damaged_nodes {
            draw.limit_damage(nodes);
        }
        draw.custom.extend(profile.custom.iter().cloned());
        let nodes = u16::try_from(draw.nodes.len()).unwrap_or(u16::MAX);
        let table = FaultTable::new(profile, nodes, draw.has_leader, &subject.groups);

        // In a sweep, half of the seeds use bursts.
        let in_bursts = profile.in_bursts || (profile.is_swept && Rng::new(seed, 0).one_in(2));
        let interval_ms = profile.interval_ms.max(1);
        let (scale_percent, quiet_ms) = if in_bursts {
            // The quiet period lasts one interval for each fault of an average burst.
            (100, interval_ms.saturating_mul(BURST.iter().sum()) / BURST.len() as u64)
        } else {
            pace(interval_ms, table.mean_ms(), table.kinds() > 1)
        };

        let election_ms = subject.election_timeout.map_or(ELECTION_MS, |timeout| timeout.as_millis() as u64);
        // Only a minority of the first group may be taken down permanently.
        let lasting_left = draw.groups.first().map_or(0, |first| first.len().saturating_sub(1) / 2);
        let triggers = if profile.at_triggers { &subject.triggers[..] } else { &[] };
        Self {
            draw,
            groups: &subject.groups,
            triggers,
            duration_ms,
            profile,
            table,
            scale_percent,
            quiet_ms,
            in_bursts,
            election_ms,
            lasting_left,
            faults: Vec::new(),
        }
    }

    pub(super) fn generate(mut self) -> Vec<TimedFault> {
        // In a very short load, the first fault begins within the first quarter.
        let earliest_ms = FIRST_MS.0.min(self.duration_ms / 8);
        let latest_ms = FIRST_MS.1.min(self.duration_ms / 4);
        let mut at_ms = self.draw.rng.between(earliest_ms, latest_ms);

        while let Some(end_ms) = self.next_faults(at_ms) {
            let quiet_ms = self.draw.rng.between(self.quiet_ms / 2, self.quiet_ms * 3 / 2);
            at_ms = end_ms + quiet_ms.max(1);
        }
        self.faults
    }

    /// Adds an episode or a burst. Returns the time at which all of its faults are healed, or `None` if no time is left.
    fn next_faults(&mut self, at_ms: u64) -> Option<u64> {
        if self.in_bursts { self.burst(at_ms) } else { self.episode(at_ms) }
    }

    /// Adds one fault, or several that begin within a few hundred milliseconds. They may be of any kinds. Most are
    /// shorter than usual, so that some end before the next one begins, and others overlap.
    fn burst(&mut self, at_ms: u64) -> Option<u64> {
        let count = self.draw.one_of(&BURST);
        let mut next_ms = at_ms;
        let mut end_ms = None;
        for _ in 0..count {
            self.scale_percent = if count == 1 { 100 } else { self.draw.one_of(&[10, 30, 100]) };
            let Some((kind, row)) = self.table.sample(&mut self.draw.rng, |_| true) else { break };
            let Some(for_ms) = self.add(next_ms, kind, row) else { break };
            end_ms = end_ms.max(Some(next_ms + for_ms));
            next_ms += self.draw.rng.between(10, 150);
        }
        let end_ms = end_ms?;

        // If there are triggers, half of the bursts get a further fault that waits for one.
        if self.triggers.is_empty() || self.draw.rng.one_in(2) {
            return Some(end_ms);
        }
        let triggered_end_ms = self.add_at_trigger(at_ms, end_ms - at_ms).unwrap_or(0);
        Some(end_ms.max(triggered_end_ms))
    }

    /// Adds one fault, or two that overlap. Returns the time at which both are healed, or `None` if no time is left.
    fn episode(&mut self, at_ms: u64) -> Option<u64> {
        let (first_kind, first_row) = self.table.sample(&mut self.draw.rng, |_| true)?;
        let for_ms = self.add(at_ms, first_kind, first_row)?;
        let end_ms = at_ms + for_ms;

        // If there are triggers, half of the episodes get a second fault that waits for one.
        if !self.triggers.is_empty() && self.draw.rng.one_in(2) {
            let triggered_end_ms = self.add_at_trigger(at_ms, for_ms).unwrap_or(0);
            return Some(end_ms.max(triggered_end_ms));
        }

        // A quarter of the other episodes get a second fault that begins in the middle half of the first.
        if !self.draw.rng.one_in(4) {
            return Some(end_ms);
        }
        let second = self.table.sample(&mut self.draw.rng, |other| may_overlap(first_kind, other));
        let Some((second_kind, second_row)) = second else {
            return Some(end_ms);
        };
        let offset_ms = self.draw.rng.between(for_ms / 4, for_ms * 3 / 4);
        let second_ms = self.add(at_ms + offset_ms, second_kind, second_row).unwrap_or(0);
        Some(end_ms.max(at_ms + offset_ms + second_ms))
    }

    /// Adds a second fault that waits for a trigger, which the first one may cause. It targets the node that fires
    /// the trigger, or the leader if there is one at that time. Returns its end.
    fn add_at_trigger(&mut self, at_ms: u64, first_ms: u64) -> Option<u64> {
        let (kind, row) = self.table.sample(&mut self.draw.rng, |kind| kind.has(Trait::AtTriggers))?;
        let triggers = self.triggers;
        let trigger = &triggers[self.draw.rng.index(triggers.len())];

        // The fault may wait for as long as the first one lasts, so its own duration is added to that time.
        let lasts_ms = self.sample_duration_ms(row);
        let for_ms = first_ms.saturating_add(lasts_ms).min(self.duration_ms.saturating_sub(at_ms));
        // A write or a message takes at most about 1 ms, an election tens of ms.
        let delay_ms = self.draw.one_of(&[0, 0, 0, 1, 2, 5, 20]);
        let mut fault = self.sample_fault(kind, row);

        let at_leader = trigger.has_leader && self.draw.rng.one_in(3);
        let role = if at_leader && self.draw.has_leader { Role::Leader } else { Role::Trigger };
        // A fault that is aimed at a group keeps its nodes, whoever fires the trigger.
        if let (Some(targets), None) = (fault.targets_mut(), row.aim) {
            *targets = Targets::Role(role);
        }

        // A fault whose delay uses up all of its time could never begin.
        if delay_ms < for_ms {
            let timed = TimedFault { group: self.group_of(row), ..TimedFault::new(at_ms, for_ms, fault) };
            self.faults.push(timed.on(&trigger.name, delay_ms));
        }
        Some(at_ms + for_ms)
    }

    /// Adds a fault and returns its duration. `None` if it does not fit into the remaining time.
    fn add(&mut self, at_ms: u64, kind: FaultKind, row: Weighted) -> Option<u64> {
        let shortest = self.scaled(self.profile.shortest_ms).max(1);
        let longest = self.scaled(self.profile.longest_ms).max(shortest);
        let drawn_ms = self.sample_duration_ms(row);
        // The limits of the profile do not apply to a duration that is measured in election timeouts.
        let for_ms = if row.by_election { drawn_ms } else { drawn_ms.clamp(shortest, longest) };

        // The fault must be healed by the end of the load.
        let left_ms = self.duration_ms.saturating_sub(at_ms);
        if left_ms < shortest {
            return None;
        }
        let for_ms = for_ms.min(left_ms);

        let fault = self.sample_fault(kind, row);
        let mut timed = TimedFault { group: self.group_of(row), ..TimedFault::new(at_ms, for_ms, fault) };
        if let Some(trigger) = row.trigger {
            timed = timed.on(trigger, 0);
        }
        self.faults.push(timed);
        Some(for_ms)
    }

    /// Draws the duration of a fault.
    fn sample_duration_ms(&mut self, row: Weighted) -> u64 {
        let drawn_ms = self.draw.rng.between(row.min_ms, row.max_ms);
        match row.by_election {
            true => (drawn_ms.saturating_mul(self.election_ms) / ELECTION_MS).max(1),
            false => self.scaled(drawn_ms),
        }
    }

    /// Draws a fault of this row. Faults that take nodes down permanently are drawn only while a majority remains.
    fn sample_fault(&mut self, kind: FaultKind, row: Weighted) -> Fault {
        let info = kind.info();
        let is_lasting = info.variants.iter().any(|variant| variant.name == row.variant && variant.lasting);
        if is_lasting && self.profile.damaged_nodes.is_none() {
            self.lasting_left = self.lasting_left.saturating_sub(1);
            if self.lasting_left == 0 {
                let lasting = info.variants.iter().filter(|variant| variant.lasting);
                for variant in lasting {
                    self.table.exhaust(kind, variant.name);
                }
            }
        }

        let mut fault = (info.draw)(row.variant, &mut self.draw);
        if let Some((group, selection)) = row.aim {
            retarget(&mut fault, &self.groups[group], selection, &mut self.draw);
        }
        fault
    }

    /// The name of the group at which the faults of a row are aimed.
    fn group_of(&self, row: Weighted) -> Option<String> {
        row.aim.map(|(group, _)| self.groups[group].name.clone())
    }

    fn scaled(&self, time_ms: u64) -> u64 {
        time_ms.saturating_mul(self.scale_percent) / 100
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
/// With pairs, an episode has 5/4 faults on average and lasts 9/8 of one fault, because the second fault of a pair
/// begins half-way through the first on average.
fn pace(interval_ms: u64, mean_ms: u64, pairs: bool) -> (u64, u64) {
    let (period, length) = match pairs {
        true => (interval_ms.saturating_mul(5) / 4, mean_ms * 9 / 8),
        false => (interval_ms, mean_ms),
    };
    let min_quiet = (period / 5).min(300);
    let room = period - min_quiet;
    // If an episode fits into the period, the rest is quiet. Otherwise the faults are shortened until it fits.
    if length <= room {
        return (100, period - length);
    }
    ((room.saturating_mul(100) / length).max(1), min_quiet)
}
