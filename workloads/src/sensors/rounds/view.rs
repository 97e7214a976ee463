//! Selects the rounds to plot: the whole run if it fits, plus a detail view if there are many rounds.

use std::collections::BTreeSet;

use super::{Activity, Agreement, Ending, Rounds};

/// The maximum number of bars and marks per plot. Above this, rounds far from the failure are omitted.
pub(crate) const MAX_SHAPES: usize = 66_000;

/// The maximum number of lanes per plot.
const MAX_LANES: usize = 250;

/// The maximum number of rounds that are legible at full width.
const LEGIBLE_ROUNDS: usize = 24;

/// The maximum number of lanes in the detail view, and the number of rounds before and after the focus.
const CLOSE_LANES: usize = 40;
const CLOSE_ROUNDS: usize = 4;

/// The part of the rounds that a plot shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct View {
    /// The start of the view, in nanoseconds since the start of the load.
    pub start_ns: u64,
    pub end_ns: u64,
    /// The positions of the sensors shown.
    pub lanes: Vec<usize>,
    /// A description of what is shown, unless the view covers the whole run.
    pub about: Option<String>,
    /// Notes on what the view omits.
    pub left_out: Vec<String>,
}

/// The view of the whole run, and the detail if there are many rounds or sensors.
pub(crate) fn views(rounds: &Rounds, end_ns: u64) -> (View, Option<View>) {
    let focus = focus(rounds);
    let whole = whole(rounds, focus.map(|(round, _)| round), end_ns);
    let is_large = rounds.spans.len() > LEGIBLE_ROUNDS || rounds.sensors.len() > CLOSE_LANES;
    let close = match focus {
        Some((round, why)) if is_large => Some(close(rounds, round, why)),
        _ => None,
    };
    (whole, close)
}

/// The most interesting round, and why: the first with a violation, the first with a wrong mean, or the longest.
fn focus(rounds: &Rounds) -> Option<(u64, &'static str)> {
    let is_known = |round: &u64| rounds.spans.contains_key(round);
    if let Some(round) = rounds.marks.rounds.keys().copied().find(is_known) {
        return Some((round, "it contains a violation"));
    }

    let compared = rounds.compared();
    if let Some(wrong) = compared.iter().find(|mean| matches!(mean.agreement, Agreement::Differs(_)))
        && is_known(&wrong.record.round)
    {
        return Some((wrong.record.round, "its recorded mean is incorrect"));
    }

    let (round, _) = rounds.spans.iter().max_by_key(|(_, span)| span.end_ns.saturating_sub(span.start_ns))?;
    Some((*round, "it took the longest"))
}

/// The whole run, or as many rounds around the focus as a plot can show.
fn whole(rounds: &Rounds, focus: Option<u64>, end_ns: u64) -> View {
    let lanes = lanes(rounds, focus, MAX_LANES);
    let mut view = View { start_ns: 0, end_ns, lanes, about: None, left_out: Vec::new() };
    let total: usize = rounds.spans.values().map(|span| span.shapes).sum();
    if total > MAX_SHAPES
        && let Some(focus) = focus
    {
        let numbers: Vec<u64> = rounds.spans.keys().copied().collect();
        let (from, to) = about(rounds, &numbers, focus);
        (view.start_ns, view.end_ns) = extent(rounds, &numbers[from..=to]);
        let first = numbers[from];
        let last = numbers[to];
        let round_count = numbers.len();
        view.left_out.push(format!("Showing rounds {first} to {last} of {round_count}."));
    }
    view.note_lanes(rounds);
    view
}

/// The largest range of rounds around the focus that a plot can show.
fn about(rounds: &Rounds, numbers: &[u64], focus: u64) -> (usize, usize) {
    let shapes =
        |at: usize| numbers.get(at).and_then(|round| rounds.spans.get(round)).map_or(0, |span| span.shapes);
    let middle = numbers.binary_search(&focus).unwrap_or(0);
    let mut from = middle;
    let mut to = middle;
    let mut sum = shapes(middle);

    // Grow the range by one round on each side in turn, until no further round fits.
    loop {
        let grows_back = from > 0 && sum + shapes(from - 1) <= MAX_SHAPES;
        if grows_back {
            from -= 1;
            sum += shapes(from);
        }
        let grows_forward = to + 1 < numbers.len() && sum + shapes(to + 1) <= MAX_SHAPES;
        if grows_forward {
            to += 1;
            sum += shapes(to);
        }
        if !grows_back && !grows_forward {
            return (from, to);
        }
    }
}

/// A few rounds around the focus, with a legible number of lanes.
fn close(rounds: &Rounds, focus: u64, why: &str) -> View {
    let numbers: Vec<u64> = rounds.spans.keys().copied().collect();
    let middle = numbers.binary_search(&focus).unwrap_or(0);
    let last = numbers.len().saturating_sub(1);
    let from = middle.saturating_sub(CLOSE_ROUNDS);
    let to = (middle + CLOSE_ROUNDS).min(last);
    let (start_ns, end_ns) = extent(rounds, numbers.get(from..=to).unwrap_or_default());
    let lanes = lanes(rounds, Some(focus), CLOSE_LANES);
    let about = Some(format!("Round {focus} ({why}) and the rounds around it."));
    let mut view = View { start_ns, end_ns, lanes, about, left_out: Vec::new() };
    view.note_lanes(rounds);
    view
}

/// The time of some rounds, with a margin.
fn extent(rounds: &Rounds, numbers: &[u64]) -> (u64, u64) {
    let spans = || numbers.iter().filter_map(|round| rounds.spans.get(round));
    let start = spans().map(|span| span.start_ns).min().unwrap_or(0);
    let end = spans().map(|span| span.end_ns).max().unwrap_or(0).max(start);
    let margin = (end - start) / 100 + 1_000;
    (start.saturating_sub(margin), end.saturating_add(margin))
}

/// Chooses at most `max_lanes` sensors: first those with a violation, then the leaders, then those that failed or were last to
/// measure in the focused round, then others. They are returned in their own order.
fn lanes(rounds: &Rounds, focus: Option<u64>, max_lanes: usize) -> Vec<usize> {
    let positions = 0..rounds.sensors.len();
    if positions.len() <= max_lanes {
        return positions.collect();
    }
    let has_violation = |at: &usize| {
        let name = rounds.name(*at);
        rounds.marks.rounds.values().any(|mark| mark.sensors.contains(name))
    };
    let lateness = |at: &usize| {
        let bars = rounds.sensors.get(*at).map_or(&[][..], |sensor| &sensor.bars);
        let own = bars.iter().filter(|bar| Some(bar.round) == focus);
        let time = |bar: &super::Bar| match (bar.ending, bar.activity) {
            (Ending::Done, Activity::Waiting) => 0,
            (Ending::Done, Activity::Measuring) => bar.end_ns,
            // A failed step delays the other sensors.
            _ => u64::MAX,
        };
        own.map(time).max().unwrap_or(0)
    };
    let mut latest: Vec<usize> = positions.clone().collect();
    latest.sort_by_cached_key(|at| std::cmp::Reverse(lateness(at)));
    let order = positions
        .filter(has_violation)
        .chain(rounds.leaderships.iter().map(|leadership| leadership.sensor))
        .chain(latest);
    let mut kept = BTreeSet::new();
    for at in order {
        if kept.len() == max_lanes {
            break;
        }
        kept.insert(at);
    }
    kept.into_iter().collect()
}

impl View {
    /// Adds a sentence on the sensors that are not shown.
    fn note_lanes(&mut self, rounds: &Rounds) {
        let shown = self.lanes.len();
        let total = rounds.sensors.len();
        if shown < total {
            self.left_out.push(format!(
                "Showing {shown} of {total} sensors: those involved in a violation, the leaders, and \
                 the slowest to measure."
            ));
        }
    }

    /// Whether the view overlaps a span of time.
    pub(crate) fn holds(&self, start_ns: u64, end_ns: u64) -> bool {
        start_ns <= self.end_ns && end_ns >= self.start_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sensors::rounds::{Sensor, Span};

    /// A thousand rounds of one second with `shapes` shapes each.
    fn long(shapes: usize) -> Rounds {
        let span = |round: u64| Span { start_ns: round * 1_000, end_ns: round * 1_000 + 900, shapes };
        Rounds { spans: (0..1_000).map(|round| (round, span(round))).collect(), ..Rounds::default() }
    }

    #[test]
    fn of_too_many_rounds_those_around_the_failure_are_kept() {
        let mut rounds = long(600);
        rounds.marks.rounds.entry(900).or_default();
        let (whole, close) = views(&rounds, 1_000_000);
        // A plot shows 110 rounds of 600 shapes: 55 before round 900 and 54 after it.
        assert_eq!(whole.left_out, ["Showing rounds 845 to 954 of 1000."]);
        assert!(whole.holds(900_000, 900_900) && !whole.holds(700_000, 700_900));
        assert!(close.is_some_and(|close| close.holds(896_000, 896_900) && !close.holds(894_000, 894_900)));
        assert!(views(&long(60), 1_000_000).0.left_out.is_empty());
        // A single round with too many shapes is still chosen.
        assert_eq!(about(&long(MAX_SHAPES + 1), &(0..1_000).collect::<Vec<_>>(), 7), (7, 7));
    }

    #[test]
    fn of_too_many_sensors_those_with_violations_and_the_leaders_are_kept() {
        let sensor = |at: usize| Sensor { name: format!("n{at}"), ..Sensor::default() };
        let mut rounds = Rounds { sensors: (0..1_000).map(sensor).collect(), ..long(1) };
        rounds.marks.rounds.entry(3).or_default().sensors.insert("n777".to_owned());
        rounds.leaderships.push(crate::sensors::rounds::Leadership {
            sensor: 555,
            epoch: 1,
            start_ns: 0,
            end_ns: 9,
        });
        let (whole, close) = views(&rounds, 1_000_000);
        assert_eq!(whole.lanes.len(), MAX_LANES);
        let close = close.unwrap();
        assert_eq!(close.lanes.len(), CLOSE_LANES);
        assert!(close.lanes.is_sorted() && [555, 777].iter().all(|at| close.lanes.contains(at)));
    }
}
