//! The data within a view. Each list is limited, so that the plot stays small.

use super::view::MAX_SHAPES;
use super::{Absence, Attempt, Bar, Change, ComparedMean, Leadership, Pass, Release, Rounds, View};

/// The limits of the shorter lists.
const MAX_RELEASES: usize = 2_000;
const MAX_MEANS: usize = 3_000;
const MAX_LEADERSHIPS: usize = 400;
const MAX_CHANGES: usize = 2_000;

/// What is drawn.
pub(crate) struct Scene<'a> {
    pub lanes: Vec<Lane<'a>>,
    pub leaderships: Vec<&'a Leadership>,
    pub releases: Vec<&'a Release>,
    pub means: Vec<ComparedMean<'a>>,
    pub attempts: Vec<&'a Attempt>,
    pub changes: Vec<&'a Change>,
    /// The number of items omitted because of the limits.
    pub left_out: usize,
}

/// The data of one sensor.
pub(crate) struct Lane<'a> {
    /// The position of the sensor among all sensors.
    pub sensor: usize,
    pub name: &'a str,
    pub bars: Vec<&'a Bar>,
    pub passes: Vec<&'a Pass>,
    pub absences: Vec<&'a Absence>,
    pub expiries: Vec<u64>,
}

impl<'a> Scene<'a> {
    /// Selects the data within a view.
    pub(crate) fn new(rounds: &'a Rounds, view: &View) -> Self {
        let mut cut = Cut { left_out: 0 };
        let share = MAX_SHAPES / view.lanes.len().max(1) + 1;
        let lanes = view.lanes.iter().filter_map(|at| lane(rounds, view, *at, share, &mut cut)).collect();
        let leaderships =
            rounds.leaderships.iter().filter(|leadership| view.holds(leadership.start_ns, leadership.end_ns));
        let releases =
            rounds.releases.iter().filter(|release| view.holds(release.start_ns, release.start_ns));
        let means =
            rounds.compared().into_iter().filter(|mean| view.holds(mean.record.at_ns, mean.record.at_ns));
        let attempts = rounds.attempts.iter().filter(|attempt| view.holds(attempt.end_ns, attempt.end_ns));
        let changes = rounds.changes.iter().filter(|change| view.holds(change.at_ns, change.at_ns));
        Self {
            lanes,
            leaderships: cut.take(leaderships, MAX_LEADERSHIPS),
            releases: cut.take(releases, MAX_RELEASES),
            means: cut.take(means, MAX_MEANS),
            attempts: cut.take(attempts, MAX_MEANS),
            changes: cut.take(changes, MAX_CHANGES),
            left_out: cut.left_out,
        }
    }

    /// The number of bars and marks in the lanes.
    pub(crate) fn shapes(&self) -> usize {
        self.lanes.iter().map(|lane| lane.bars.len() + lane.passes.len()).sum()
    }

    /// The position of a sensor's lane, from the top.
    pub(crate) fn position(&self, sensor: usize) -> Option<usize> {
        self.lanes.binary_search_by_key(&sensor, |lane| lane.sensor).ok()
    }
}

/// Limits lists, and counts the omitted items.
struct Cut {
    left_out: usize,
}

impl Cut {
    fn take<T>(&mut self, items: impl Iterator<Item = T>, max_items: usize) -> Vec<T> {
        let mut kept: Vec<T> = items.collect();
        self.left_out += kept.len().saturating_sub(max_items);
        kept.truncate(max_items);
        kept
    }
}

/// Selects the data of one sensor.
fn lane<'a>(rounds: &'a Rounds, view: &View, at: usize, max_items: usize, cut: &mut Cut) -> Option<Lane<'a>> {
    let sensor = rounds.sensors.get(at)?;
    let bars = sensor.bars.iter().filter(|bar| view.holds(bar.start_ns, bar.end_ns));
    let passes = sensor.passes.iter().filter(|pass| view.holds(pass.at_ns, pass.at_ns));
    let absences = sensor.absences.iter().filter(|absence| view.holds(absence.start_ns, absence.end_ns));
    let expiries = sensor.expiries.iter().copied().filter(|time| view.holds(*time, *time));
    Some(Lane {
        sensor: at,
        name: &sensor.name,
        bars: cut.take(bars, max_items),
        passes: cut.take(passes, max_items),
        absences: cut.take(absences, max_items),
        expiries: cut.take(expiries, max_items),
    })
}
