//! Generates the *episodes* of a randomized test. An episode is one to three faults, after which the cluster must recover.
//!
//! Each fault is a [`Step`]: a row of the fault table, a victim, a start event and an end event. The [forms](Form) take
//! turns. Within a form, the generator draws a few episodes, and keeps the one that adds the most coverage per unit of time.
//!
//! Their lengths follow from the timing of the system, which the [first] episodes measure.

mod first;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;

use ordalia_history::FaultEffect;
use ordalia_node::{NodeGroup, NodeId};

pub use first::{FirstEpisodes, UnknownTimes};

use super::agenda::REMOVING_KINDS;
use super::pacing::Pacing;
use super::rng::Rng;
use super::shuffle_bag::ShuffleBag;
use super::sparse::may_overlap;
use super::table::{FaultTable, group_rows};
use crate::fault::definition::TableRow;
use crate::moves::{SingleFaults, Span};
use crate::system::timing::Length;
use crate::{
    ClusterUnderTest, FaultKind, FaultSelection, GroupFault, HealTrigger, NodeSelection, PartitionShape,
    Role, SystemTiming, Targets, TimedFault, WaitCondition, both_ways,
};

/// The number of episodes that are drawn for each one that is kept.
const CANDIDATES: usize = 8;
/// The range of a brief outage, in milliseconds.
const BRIEF_MS: (u64, u64) = (20, 200);
/// The shortest wait for a start event, and the shortest load after a failover, in milliseconds.
const MIN_EVENT_MS: u64 = 200;
/// Common timeouts of sessions, leases and failure detectors, in milliseconds.
const COMMON_TIMEOUTS_MS: [u64; 3] = [10_000, 30_000, 60_000];
/// A test has an episode for each so many milliseconds of the failover time, because a slower cluster also takes longer to start.
const FAILOVER_MS_PER_EPISODE: u64 = 500;
/// The range of the number of episodes in a test.
const EPISODES: (u64, u64) = (6, 20);

/// The shape of an episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// So many faults of any kind.
    Faults(usize),
    /// The removal of a leader, with so many faults that begin before and after it.
    Failover { before: usize, after: usize },
    /// An outage that outlasts a timeout.
    Timeout,
    /// A brief restart right after an acknowledgement, which is the cheapest test of durability.
    Restart,
}

const FORMS: [Form; 5] = [Form::Restart, Form::Faults(1), Form::Faults(2), Form::Faults(3), Form::Timeout];
/// The further forms of a cluster that does not fail over, and of one that does.
const RESTART_FORMS: [Form; 3] = [Form::Restart; 3];
const FAILOVER_FORMS: [Form; 7] = [
    Form::Failover { before: 0, after: 0 },
    Form::Failover { before: 0, after: 0 },
    Form::Failover { before: 0, after: 0 },
    Form::Failover { before: 1, after: 0 },
    Form::Failover { before: 2, after: 0 },
    Form::Failover { before: 0, after: 1 },
    Form::Failover { before: 1, after: 1 },
];

/// A fault kind, and the row of its table that gives the variant and the role.
type Action = (FaultKind, TableRow);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Victim {
    /// The nodes that the row selects.
    Row,
    /// The node at which the start event occurred.
    Source,
    /// A follower that no earlier step has hit.
    Follower,
    /// Such a follower's link to the leader, so that it lags but still reaches all other nodes.
    Lagging,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Start {
    /// After the recovery from the previous episode, or during the previous step.
    Timed,
    Acknowledged,
    DiskWrite,
    NewLeader,
    /// The target's trigger with this index.
    Declared(usize),
    /// As soon as the earlier steps are healed, while their nodes catch up.
    CatchUp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Brief,
    /// After a duration from the row.
    Row,
    /// When another node has taken over.
    Failover,
    /// After a timeout of this many milliseconds has expired.
    Timeout(u64),
    /// Together with the later steps.
    Last,
}

#[derive(Clone, Copy, Debug)]
struct Step {
    action: Action,
    victim: Victim,
    start: Start,
    end: End,
    /// The time from the start event until the end, unless the step is [extended](End::Last).
    length_ms: u64,
}

/// Something that an episode covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Feature {
    /// A kind, its variant, and the index of its role.
    Victim(FaultKind, &'static str, Option<usize>, Victim),
    Start(FaultKind, Start),
    End(FaultKind, End),
    /// The second kind begins in this way after the first.
    Order(FaultKind, FaultKind, Start),
}

/// Generates the episodes of one schedule.
pub(super) struct Episodes<'a> {
    cluster: &'a ClusterUnderTest,
    timing: SystemTiming,
    /// The actions that the selection implies, but that its table lacks.
    implied: Vec<Action>,
    /// The nodes that can become the main leader.
    electing: Vec<NodeId>,
    timeouts_ms: Vec<u64>,
    forms: ShuffleBag<Form>,
    seen: BTreeMap<Feature, u64>,
}

impl<'a> Episodes<'a> {
    pub fn new(
        cluster: &'a ClusterUnderTest,
        selection: &FaultSelection,
        timing: SystemTiming,
        load_ms: u64,
    ) -> Self {
        let further = if fails_over(cluster, &timing) { &FAILOVER_FORMS[..] } else { &RESTART_FORMS };
        let is_new_and_affordable =
            |timeout_ms: &u64| (2 * timing.unit_ms()..=load_ms / 5).contains(timeout_ms);
        let mut timeouts_ms = timing.timeouts_ms.clone();
        timeouts_ms.extend(COMMON_TIMEOUTS_MS.into_iter().filter(is_new_and_affordable));
        timeouts_ms.sort_unstable();
        Self {
            cluster,
            timing,
            implied: implied_actions(cluster, selection),
            electing: NodeGroup::electing(&cluster.groups),
            timeouts_ms,
            forms: ShuffleBag::new([&FORMS, further].concat()),
            seen: BTreeMap::new(),
        }
    }

    /// Returns the time that a test plans for its episodes.
    pub fn needed_ms(&self, pacing: &Pacing<'_>, table: &FaultTable) -> u64 {
        let actions = self.actions(table);
        let can_fail_over = fails_over(self.cluster, &self.timing)
            && actions.iter().any(|action| self.removes_leader(action));
        let (count, fault_ms) = if can_fail_over {
            (
                (self.timing.unit_ms() / FAILOVER_MS_PER_EPISODE).clamp(EPISODES.0, EPISODES.1),
                self.failover_limit_ms(),
            )
        } else if actions.iter().any(is_outage) {
            (EPISODES.0, table.mean_ms())
        } else {
            // Other faults have few combinations.
            (1, table.mean_ms())
        };
        fault_ms.saturating_add(pacing.max_gap_ms()).saturating_mul(count)
    }

    fn actions(&self, table: &FaultTable) -> Vec<Action> {
        [listed_actions(table), self.implied.clone()].concat()
    }

    /// Generates the next episode. Returns nothing if none fits into the `window`.
    pub fn next(
        &mut self,
        singles: &mut SingleFaults<'_>,
        pacing: &Pacing<'_>,
        window: &Range<u64>,
    ) -> Vec<TimedFault> {
        let actions = self.actions(singles.table());
        for _ in 0..self.forms.items().len() {
            let form = self.forms.sample(singles.rng(), |_| true).expect("there are forms");
            // The timeouts take turns, from the longest down, because the shortest would always cost least.
            if form == Form::Timeout && !self.timeouts_ms.is_empty() {
                self.timeouts_ms.rotate_right(1);
            }
            let mut candidates = Vec::new();
            for _ in 0..CANDIDATES {
                let Some(steps) = self.draw(form, &actions, pacing, singles.rng()) else { continue };
                let spans = self.spans(&steps, window.start);
                let end_ms = spans.iter().map(|span| span.end_ms()).max().expect("an episode has a step");
                if end_ms <= window.end {
                    candidates.push((self.score(&steps, end_ms - window.start, pacing), steps, spans));
                }
            }
            if let Some((_, steps, spans)) = candidates.into_iter().max_by_key(|(score, ..)| *score) {
                for feature in features(&steps) {
                    *self.seen.entry(feature).or_default() += 1;
                }
                return self.faults(&steps, &spans, singles);
            }
        }
        Vec::new()
    }

    /// Returns the event at which a fault that removes a leader has caused a failover.
    pub fn failover_event(&self) -> HealTrigger {
        // The leaders of other shards serve at once, which shows nothing.
        let is_sole = NodeGroup::with_other_leaders(&self.cluster.groups).is_empty();
        let trigger = if is_sole { TimedFault::SERVED } else { TimedFault::NEW_LEADER };
        HealTrigger { delay_ms: self.event_ms(), ..HealTrigger::new(trigger) }
    }

    fn event_ms(&self) -> u64 {
        MIN_EVENT_MS.max(self.timing.unit_ms() / 10)
    }

    fn failover_limit_ms(&self) -> u64 {
        Length::Above(self.timing.unit_ms()).range_ms().0
    }

    /// Draws a random episode of a form. Returns `None` if the actions do not allow the form.
    fn draw(&self, form: Form, actions: &[Action], pacing: &Pacing<'_>, rng: &mut Rng) -> Option<Vec<Step>> {
        let (count, failover) = match form {
            Form::Faults(count) => (count, None),
            Form::Failover { before, after } => (before + 1 + after, Some(before)),
            Form::Timeout => (1, None),
            Form::Restart => {
                let is_restart = |action: &Action| is_outage(action) && action.0.crashes();
                let action = pick_action(actions, is_restart, rng)?;
                let victim = if is_process(&action) { Victim::Source } else { Victim::Row };
                let length_ms = self.draw_length(action, End::Brief, pacing, rng);
                return Some(vec![Step {
                    action,
                    victim,
                    start: Start::Acknowledged,
                    end: End::Brief,
                    length_ms,
                }]);
            }
        };
        let mut steps: Vec<Step> = Vec::new();
        for position in 0..count {
            let is_failover = failover == Some(position);
            let is_prelude = failover.is_some_and(|failover| position < failover);
            let follows_heal = position > 0 && !is_prelude && rng.one_in(3);
            let is_suitable = |action: &Action| {
                (follows_heal
                    || steps.iter().all(|earlier| self.may_overlap(earlier.action, *action, actions)))
                    && (count == 1 || !is_lasting(action))
                    && (!is_failover || self.removes_leader(action))
                    && (!is_prelude || !is_outage(action) || self.can_hit_follower(action))
                    && (form != Form::Timeout || self.suits_timeout(action, actions))
            };
            let action = pick_action(actions, is_suitable, rng)?;

            let start =
                if follows_heal { Start::CatchUp } else { self.draw_start(action, steps.last(), rng) };
            let end = match form {
                Form::Timeout => End::Timeout(*self.timeouts_ms.first()?),
                _ if is_failover => End::Failover,
                _ if is_prelude || (position + 1 < count && rng.one_in(2)) => End::Last,
                _ if is_outage(&action) && rng.one_in(2) => End::Brief,
                _ => End::Row,
            };
            let is_at_source = !is_prelude && start.is_event() && is_process(&action) && rng.one_in(2);
            let victim = if is_failover {
                Victim::Row
            } else if is_at_source {
                Victim::Source
            } else {
                self.draw_victim(action, start, &steps, rng)
            };
            steps.push(Step {
                action,
                victim,
                start,
                end,
                length_ms: self.draw_length(action, end, pacing, rng),
            });
        }

        // A schedule follows the leader by swapping nodes, but it keeps track of the nodes that these kinds have changed.
        let is_tracked = |step: &Step| {
            is_lasting(&step.action) || matches!(step.action.0, FaultKind::Upgrade | FaultKind::Byzantine)
        };
        (!steps.iter().any(is_tracked) || !steps.iter().any(Step::needs_follower)).then_some(steps)
    }

    /// Whether an action may outlast the next timeout. A partition goes first, because only then both sides keep running and
    /// notice that the other has gone.
    fn suits_timeout(&self, action: &Action, actions: &[Action]) -> bool {
        let is_partition = |action: &Action| action.0 == FaultKind::Partition && is_outage(action);
        let has_had_partition = |timeout_ms: &u64| {
            self.seen.contains_key(&Feature::End(FaultKind::Partition, End::Timeout(*timeout_ms)))
        };
        if actions.iter().any(is_partition) && !self.timeouts_ms.first().is_some_and(has_had_partition) {
            return is_partition(action);
        }
        is_outage(action)
    }

    fn draw_start(&self, action: Action, previous: Option<&Step>, rng: &mut Rng) -> Start {
        let mut starts = vec![Start::Timed];
        if is_outage(&action) {
            starts.push(Start::Acknowledged);
            starts.extend(self.cluster.shows_disk_writes.then_some(Start::DiskWrite));
            // A healthy cluster rarely fires these.
            if let Some(previous) = previous {
                starts.extend((0..self.cluster.triggers.len()).map(Start::Declared));
                if previous.end == End::Failover && !self.electing.is_empty() {
                    starts.push(Start::NewLeader);
                }
            }
        }
        rng.pick(&starts)
    }

    fn draw_victim(&self, action: Action, start: Start, earlier: &[Step], rng: &mut Rng) -> Victim {
        let (kind, _) = action;
        // The leader that a schedule assumes is known only until the first wait.
        let knows_leader = start != Start::CatchUp && earlier.iter().all(|step| step.start != Start::CatchUp);
        let followers_left = self
            .electing
            .len()
            .saturating_sub(1 + earlier.iter().filter(|step| step.needs_follower()).count());
        if !knows_leader || followers_left == 0 || !self.can_hit_follower(&action) {
            Victim::Row
        } else if kind.is_of_links() && (kind != FaultKind::Partition || rng.one_in(2)) {
            Victim::Lagging
        } else {
            Victim::Follower
        }
    }

    fn draw_length(&self, (kind, row): Action, end: End, pacing: &Pacing<'_>, rng: &mut Rng) -> u64 {
        match end {
            End::Brief => rng.between(BRIEF_MS.0, BRIEF_MS.1),
            End::Failover => self.failover_limit_ms(),
            End::Timeout(timeout_ms) => Length::Above(timeout_ms).range_ms().0,
            End::Last => self.timing.unit_ms(),
            // Only an outage has to be compared with the failover time.
            End::Row if is_outage(&(kind, row)) => {
                pacing.shorten_if_hurried(kind, pacing.sample_duration_ms(row, rng))
            }
            End::Row => pacing.shorten_if_hurried(kind, rng.between(row.min_ms, row.max_ms)),
        }
        .max(1)
    }

    /// Two faults may take nodes away together only if the selection allows a single fault to hit a majority.
    fn may_overlap(&self, first: Action, second: Action, actions: &[Action]) -> bool {
        let hits_majority = |(kind, row): &Action| {
            kind.stops_nodes() && row.group.is_none() && ["majority", "all"].contains(&row.variant)
        };
        let are_outages = is_outage(&first) && is_outage(&second) && self.cluster.size() > 1;
        may_overlap(first.0, second.0) || (are_outages && actions.iter().any(hits_majority))
    }

    /// Whether an action removes a leader or, if no leader is known, a node that may be one.
    fn removes_leader(&self, action: &Action) -> bool {
        let (_, row) = action;
        is_outage(action)
            && match row.group {
                _ if self.electing.is_empty() => is_single_node(row),
                Some((_, selection)) => selection == NodeSelection::Leader,
                None => row.variant == NodeSelection::Leader.name(),
            }
    }

    fn can_hit_follower(&self, action: &Action) -> bool {
        let (kind, row) = action;
        let is_slow_link = kind.is_of_links() && *kind != FaultKind::Partition;
        row.group.is_none() && (is_slow_link || (is_outage(action) && is_single_node(row)))
    }

    /// Places the steps in time. A step that waits for an event includes that wait.
    fn spans(&self, steps: &[Step], start_ms: u64) -> Vec<Span> {
        let mut spans: Vec<Span> = Vec::new();
        let mut first_of_stage = 0;
        for (position, step) in steps.iter().enumerate() {
            let start_ms = match (spans.last(), step.start) {
                (None, _) => start_ms,
                (Some(_), Start::CatchUp) => {
                    first_of_stage = position;
                    spans.iter().map(|span| span.end_ms()).fold(start_ms, u64::max)
                }
                (Some(previous), _) => {
                    previous.start_ms + steps[position - 1].length_ms.min(self.timing.unit_ms()) / 3
                }
            };
            let wait_ms = match step.start {
                Start::Timed | Start::CatchUp => 0,
                Start::Acknowledged | Start::DiskWrite => self.event_ms(),
                Start::NewLeader | Start::Declared(_) => self.timing.unit_ms(),
            };
            let span = Span { start_ms, length_ms: wait_ms.saturating_add(step.length_ms) };
            for earlier in (first_of_stage..position).filter(|earlier| steps[*earlier].end == End::Last) {
                spans[earlier] =
                    Span::between(spans[earlier].start_ms, span.end_ms().max(spans[earlier].end_ms()));
            }
            spans.push(span);
        }
        spans
    }

    /// Returns how much an episode adds to the coverage, per unit of time.
    fn score(&self, steps: &[Step], length_ms: u64, pacing: &Pacing<'_>) -> u64 {
        let novelty = |feature| 1_000_000_000 / (1 + self.seen.get(&feature).copied().unwrap_or(0));
        // A restart takes real time even on a compressed clock.
        let restarts = |step: &Step| match step.action.0 {
            FaultKind::Upgrade | FaultKind::RestartAll => u64::from(self.cluster.size()),
            kind => u64::from(kind.effects().contains(&FaultEffect::EndsProcess)),
        };
        let restarts_ms = self.timing.recovery_ms.saturating_mul(steps.iter().map(restarts).sum());
        features(steps).into_iter().map(novelty).sum::<u64>()
            / length_ms.saturating_add(restarts_ms).saturating_add(pacing.max_gap_ms())
    }

    fn faults(&self, steps: &[Step], spans: &[Span], singles: &mut SingleFaults<'_>) -> Vec<TimedFault> {
        let mut followers = singles.rng().shuffled(&self.electing);
        let leader = followers.pop();
        let mut faults = Vec::new();
        for (step, span) in steps.iter().zip(spans) {
            let mut timed = singles.make(step.action.0, step.action.1, *span);
            if step.victim == Victim::Source {
                singles.set_targets(&mut timed, &Targets::Role(Role::Trigger));
            } else if step.needs_follower() {
                let follower = followers.pop().expect("a step is aimed at a follower only if one is left");
                singles.set_targets(&mut timed, &Targets::Nodes(vec![follower]));
                if let (Victim::Lagging, Some(links)) = (step.victim, timed.fault.links_mut()) {
                    *links = both_ways(&[follower], leader.as_slice());
                }
            }

            let trigger = match step.start {
                Start::Timed | Start::CatchUp => None,
                Start::Acknowledged => Some(TimedFault::ACKNOWLEDGED),
                Start::DiskWrite => Some(TimedFault::DISK_WRITE),
                Start::NewLeader => Some(TimedFault::NEW_LEADER),
                Start::Declared(index) => Some(self.cluster.triggers[index].as_str()),
            };
            timed.trigger = trigger.map(str::to_owned).or(timed.trigger);
            timed.wait = (step.start == Start::CatchUp).then_some(WaitCondition::EarlierFaults);
            timed.until = (step.end == End::Failover).then(|| self.failover_event());
            faults.push(timed);
        }
        faults[0].leader = leader.filter(|_| steps.iter().any(Step::needs_follower));
        faults
    }
}

impl Start {
    fn is_event(self) -> bool {
        !matches!(self, Self::Timed | Self::CatchUp)
    }
}

impl Step {
    fn needs_follower(&self) -> bool {
        matches!(self.victim, Victim::Follower | Victim::Lagging)
    }
}

fn fails_over(cluster: &ClusterUnderTest, timing: &SystemTiming) -> bool {
    timing.failover_ms.is_some() && NodeGroup::is_replicated(&cluster.groups)
}

fn listed_actions(table: &FaultTable) -> Vec<Action> {
    table.listed_kinds().flat_map(|kind| table.rows_of(kind).iter().map(move |row| (kind, *row))).collect()
}

/// A kind without a variant also stands for faults on each role, and a partition for the cut of a busy link.
fn implied_actions(cluster: &ClusterUnderTest, selection: &FaultSelection) -> Vec<Action> {
    let mut actions = Vec::new();
    let is_bare = |kind: &FaultKind| selection.kinds.get(kind).is_some_and(|variants| variants.is_empty());
    if cluster.groups.len() < 2 {
        return actions;
    }
    for kind in REMOVING_KINDS.into_iter().filter(is_bare) {
        for group in &cluster.groups {
            let fault = GroupFault { kind, group: group.name.clone(), selection: None };
            actions.extend(
                group_rows(&fault, &cluster.groups, cluster.size()).into_iter().map(|row| (kind, row)),
            );
        }
        let busy = kind.info().table.iter().filter(|row| row.variant == PartitionShape::Busy.name());
        actions.extend(busy.map(|row| (kind, *row)));
    }
    actions
}

/// Picks a kind, and then one of its rows, so that a kind with many rows is not preferred.
fn pick_action(actions: &[Action], is_suitable: impl Fn(&Action) -> bool, rng: &mut Rng) -> Option<Action> {
    let mut suitable = Vec::from_iter(actions.iter().copied().filter(is_suitable));
    let mut kinds = Vec::from_iter(suitable.iter().map(|(kind, _)| *kind));
    kinds.sort_unstable();
    kinds.dedup();
    let kind = *rng.shuffled(&kinds).first()?;
    suitable.retain(|(own, _)| *own == kind);
    Some(rng.pick(&suitable))
}

/// Whether an action takes its nodes away from the moment that it starts until it ends.
fn is_outage((kind, row): &Action) -> bool {
    REMOVING_KINDS.contains(kind) && row.trigger.is_none() && row.variant != crate::Pause::THREAD
}

/// Whether an action hits the process of one node, whichever that is.
fn is_process((kind, row): &Action) -> bool {
    *kind != FaultKind::Partition && is_single_node(row)
}

fn is_single_node(row: &TableRow) -> bool {
    row.group.is_none() && row.variant == NodeSelection::One.name()
}

fn is_lasting((kind, row): &Action) -> bool {
    kind.info().variants.iter().any(|variant| variant.name == row.variant && variant.lasting)
}

fn features(steps: &[Step]) -> Vec<Feature> {
    let mut features = Vec::new();
    for &Step { action: (kind, row), victim, start, end, .. } in steps {
        let role = row.group.map(|(index, _)| index);
        features.extend([
            Feature::Victim(kind, row.variant, role, victim),
            Feature::Start(kind, start),
            Feature::End(kind, end),
        ]);
    }
    features.extend(
        steps.array_windows().map(|[first, next]| Feature::Order(first.action.0, next.action.0, next.start)),
    );
    features
}
