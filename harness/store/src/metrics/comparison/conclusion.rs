//! States the result of a comparison in a few sentences.

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;

use super::{Comparison, Difference, MIN_PAIRS, MetricRow, SignificanceResult};

impl Comparison {
    /// Returns the headline metrics available for at least one side.
    pub fn headlines(&self) -> impl Iterator<Item = &MetricRow> {
        self.rows.iter().filter(|row| row.is_headline && row.sides.iter().any(|side| side.runs > 0))
    }

    /// Returns the headline metrics that more seeds could decide. Invalid sides are ignored.
    pub fn undecided(&self) -> Vec<String> {
        let mut titles = Vec::new();
        for row in self.headlines() {
            let mut others = Vec::from_iter(self.sides.iter().skip(1).zip(&row.differences));
            others.retain(|(side, found)| side.verdict != Verdict::Invalid && found.pairs > 0);
            let open = others.iter().filter(|(_, found)| found.decision == SignificanceResult::Undecided);
            let names = Vec::from_iter(open.map(|(side, _)| side.name.as_str()));
            match names.len() {
                0 => {}
                all if all == others.len() => titles.push(row.title.clone()),
                _ => titles.push(format!("{} (for {})", row.title, join(&names))),
            }
        }
        titles
    }

    /// Summarizes which sides are correct, what differs and by how much, and what remains undecided.
    pub fn conclude(&self) -> Vec<String> {
        let mut sentences = vec![self.describe_verdicts()];
        let seeds = self.conditions.seeds.len();
        if seeds < MIN_PAIRS {
            sentences.push(format!(
                "Comparing performance requires at least {MIN_PAIRS} seeds, but this comparison has \
                 {seeds}."
            ));
            return sentences;
        }
        sentences.push(self.describe_differences());
        let undecided = self.undecided();
        if !undecided.is_empty() {
            sentences.push(format!("Undecided after {}: {}.", many(seeds, "seed"), join(&undecided)));
        }
        sentences
    }

    fn describe_verdicts(&self) -> String {
        let runs = many(self.conditions.seeds.len(), "run");
        let mut clauses = Vec::new();
        for side in self.sides.iter().filter(|side| side.verdict == Verdict::Invalid) {
            let share = if self.conditions.seeds.len() == 1 {
                "its only run".to_owned()
            } else {
                format!("{} of {runs}", side.invalid)
            };
            clauses.push(format!("{} is INVALID in {share}", side.name));
        }
        for (verdict, word) in [(Verdict::Unknown, "UNKNOWN"), (Verdict::Valid, "VALID")] {
            let sides = self.sides.iter().filter(|side| side.verdict == verdict);
            match &Vec::from_iter(sides.map(|side| side.name.as_str()))[..] {
                [] => {}
                [name] => clauses.push(format!("{name} is {word}")),
                names => clauses.push(format!("{} are {word}", join(names))),
            }
        }
        if self.sides.iter().all(|side| side.verdict < self.verdict) {
            clauses.push("the result is UNKNOWN, because the comparison is incomplete".to_owned());
        }
        clauses.join("; ") + "."
    }

    fn describe_differences(&self) -> String {
        let Some((baseline, others)) = self.sides.split_first() else { return String::new() };
        let mut clauses = Vec::new();
        for (position, side) in others.iter().enumerate() {
            let changes = Vec::from_iter(
                self.headlines().filter_map(|row| describe_change(row, row.differences.get(position)?)),
            );
            if self
                .headlines()
                .all(|row| row.differences.get(position).is_none_or(|found| found.pairs < MIN_PAIRS))
            {
                clauses
                    .push(format!("{} has too few complete pairs of runs to compare performance", side.name));
                continue;
            }
            let changes =
                if changes.is_empty() { "no significant difference".to_owned() } else { join(&changes) };
            let warning = if side.verdict == Verdict::Invalid { ", but is incorrect" } else { "" };
            clauses.push(format!("{} shows {changes}{warning}", side.name));
        }
        format!("Compared with {}, {}.", baseline.name, clauses.join("; "))
    }
}

/// `lower p50 latency (−12 %)`, if the difference is significant.
fn describe_change(row: &MetricRow, difference: &Difference) -> Option<String> {
    use super::MetricUnit::{Count, PerOperation};
    let direction = match (difference.decision, row.unit) {
        (SignificanceResult::Higher, Count | PerOperation) => "more",
        (SignificanceResult::Lower, Count | PerOperation) => "fewer",
        (SignificanceResult::Higher, _) => "higher",
        (SignificanceResult::Lower, _) => "lower",
        (SignificanceResult::Equivalent | SignificanceResult::Undecided, _) => return None,
    };
    Some(format!("{direction} {} ({})", row.title, difference.summary(row.unit)?))
}

/// `a, b and c`
fn join(items: &[impl std::borrow::Borrow<str>]) -> String {
    match items {
        [firsts @ .., last] if !firsts.is_empty() => format!("{} and {}", firsts.join(", "), last.borrow()),
        _ => items.concat(),
    }
}
