//! What the live view shows.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use ordalia_history::verdict::text::{count, many};
use ordalia_nemesis::FaultKind;
use ordalia_runner::{CommandSender, Progress};
use ordalia_store::plan::span;

/// The number of readings and events that are kept, which is more than any terminal shows.
const KEPT: usize = 500;

/// The progress of a sweep, a campaign or a comparison.
#[derive(Clone, Debug, Default)]
pub struct BatchProgress {
    pub done: u64,
    pub total: u64,
    /// What is counted, in the singular.
    pub unit: &'static str,
    pub left: Option<Duration>,
    /// The number of tests with each kind of finding.
    pub findings: BTreeMap<String, u64>,
    /// One line about what is running now.
    pub now: String,
}

#[derive(Clone, Default)]
pub(super) struct Board {
    pub title: String,
    pub phase: String,
    pub tally: Option<BatchProgress>,
    pub progress: Option<Progress>,
    /// The faults, with their times in milliseconds.
    pub schedule: Vec<(Range<u64>, FaultKind)>,
    /// Operations per second, and the slowest one in nanoseconds. The newest comes first, as for the events.
    pub readings: VecDeque<[u64; 2]>,
    pub events: VecDeque<String>,
    pub remote: Option<CommandSender>,
    /// The position of the node that keys apply to.
    pub selected: usize,
}

impl BatchProgress {
    pub fn new(done: u64, total: u64, unit: &'static str) -> Self {
        Self { done, total, unit, ..Self::default() }
    }

    /// `97 of 220 seeds · 2m10s left`
    pub(super) fn line(&self) -> String {
        let left = self.left.map(|left| {
            format!(" · {} left", span::text(Duration::from_secs(left.as_secs().saturating_add(1))))
        });
        format!("{} of {}{}", count(self.done), many(self.total, self.unit), left.unwrap_or_default())
    }
}

pub(super) fn leader(progress: &Progress) -> String {
    match progress.leader {
        Some((node, Some(term))) => format!("leader {node} (term {term})"),
        Some((node, None)) => format!("leader {node}"),
        None => "no known leader".to_owned(),
    }
}

/// How far the check of a running test is: `checked 12,290`. `None` if the history is checked only at the end.
pub(super) fn check(progress: &Progress) -> Option<String> {
    let check = progress.check.as_ref()?;
    Some(match &check.violation {
        Some(violation) => format!("{} is violated", violation.property),
        None => format!("checked {}", count(check.checked)),
    })
}

impl Board {
    pub fn begin_run(&mut self) {
        self.progress = None;
        self.readings.clear();
    }

    pub fn event(&mut self, text: &str) {
        let time = self.progress.as_ref().map(|now| format!("{:5.1} s  ", now.elapsed.as_secs_f64()));
        self.events.push_front(time.unwrap_or_default() + text);
        self.events.truncate(KEPT);
    }

    pub fn advance(&mut self, now: &Progress) {
        let before = self.progress.replace(now.clone()).unwrap_or_default();
        self.readings.push_front([now.ops_per_s as u64, now.slowest.as_nanos() as u64]);
        self.readings.truncate(KEPT);
        for change in &changes(&before, now) {
            self.event(change);
        }
    }
}

/// The faults that ended and began, and a new leader.
pub fn changes(before: &Progress, now: &Progress) -> Vec<String> {
    let healed = before
        .faults
        .iter()
        .filter(|label| !now.faults.contains(label))
        .map(|label| format!("healed: {label}"));
    let begun = now.faults.iter().filter(|label| !before.faults.contains(label)).cloned();
    healed.chain(begun).chain((now.leader != before.leader).then(|| leader(now))).collect()
}
