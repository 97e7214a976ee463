//! Stops a node between two of its steps, so that it can be killed exactly there.
//!
//! A kill at a random time almost never lands between the two renames of a compaction, because that window lasts microseconds. A
//! *crash point* is such a gap between two consecutive [steps](Step). Most steps are the appends and syncs of a log, which random
//! kills cover well. The bugs are in the rare ones: votes, snapshots, compactions and recoveries (Pillai et al., *All File Systems
//! Are Not Created Equal*, 2014).
//!
//! The steps of all threads form one sequence, because many runtimes move a task between threads.

mod step;

use std::collections::{HashMap, HashSet};

use serde::{Deserialize, Serialize};
pub use step::Operation;
pub(crate) use step::Step;

/// A file operation is rare if the most frequent one has occurred at least this many times as often.
const RARITY: u64 = 8;
/// The maximum number of patterns that are counted. Random file names could otherwise fill the memory.
const MAX_PATTERNS: usize = 10_000;

/// Selects which crash points are eligible for a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CrashPointFilter {
    /// The point before each step.
    All,
    /// The points next to a rare file operation at which the node has not crashed yet.
    Rare,
    /// The point before the next operation of this type, and all later points.
    From(Operation),
    /// The points just after a send that follows a file operation, when the node may have made a promise such
    /// as a vote. File operations during recovery are ignored.
    AfterSend,
}

/// Chooses one crash point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashCountdown {
    /// The eligible crash points.
    pub points: CrashPointFilter,
    /// The number of eligible points to skip before stopping the node.
    pub skip: u64,
}

#[derive(Debug)]
struct ObservedStep {
    step: Step,
    pattern: Step,
    is_rare: bool,
    is_in_recovery: bool,
}

/// The steps of all incarnations of a node.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    /// How often each pattern of file operation has occurred. Immediate repetitions count once.
    counts: HashMap<Step, u64>,
    max_count: u64,
    /// The patterns before and after each point at which the node was stopped.
    tried: HashSet<(Option<Step>, Step)>,
    /// Whether the current process has neither become ready nor sent anything.
    is_recovering: bool,
    previous: Option<ObservedStep>,
    next: Option<ObservedStep>,
}

impl Steps {
    /// Notes that a new process has started.
    pub(crate) fn restart(&mut self) {
        self.next = None;
        self.is_recovering = true;
    }

    /// Notes that the current process has become ready.
    pub(crate) fn end_recovery(&mut self) {
        self.is_recovering = false;
    }

    /// Moves to the point before this step.
    pub(crate) fn advance(&mut self, step: Step) {
        self.previous = self.next.take();
        self.is_recovering &= step.operation != Operation::Send;
        let pattern = step.pattern();
        // A large snapshot has thousands of writes, which would crowd out the points around them.
        let is_rare = match &self.previous {
            Some(previous) if previous.pattern == pattern => previous.is_rare,
            _ => step.operation != Operation::Send && self.count(&pattern),
        };
        self.next = Some(ObservedStep { step, pattern, is_rare, is_in_recovery: self.is_recovering });
    }

    /// Counts a file operation, and returns whether it is rare.
    fn count(&mut self, pattern: &Step) -> bool {
        if self.counts.len() >= MAX_PATTERNS && !self.counts.contains_key(pattern) {
            return false;
        }
        let count = self.counts.entry(pattern.clone()).or_default();
        *count += 1;
        self.max_count = self.max_count.max(*count);
        *count == 1 || *count * RARITY <= self.max_count
    }

    /// Applies the current point to a countdown. If the node must stop there, returns the name of the point.
    pub(crate) fn reach(&mut self, countdown: &mut CrashCountdown) -> Option<String> {
        let next = self.next.as_ref()?;
        if countdown.points == CrashPointFilter::From(next.step.operation) {
            countdown.points = CrashPointFilter::All;
        }
        let earlier = self.previous.as_ref().map(|previous| previous.pattern.clone());
        let is_repetition = earlier.as_ref() == Some(&next.pattern);
        let point = (earlier, next.pattern.clone());
        let follows_rare = self.previous.as_ref().is_some_and(|previous| previous.is_rare);
        let is_counted = match countdown.points {
            CrashPointFilter::All => true,
            CrashPointFilter::Rare => {
                (follows_rare || next.is_rare) && !is_repetition && !self.tried.contains(&point)
            }
            CrashPointFilter::From(_) => false,
            CrashPointFilter::AfterSend => {
                next.step.operation == Operation::Send
                    && self.previous.as_ref().is_some_and(|previous| !previous.is_in_recovery)
                    && !is_repetition
            }
        };
        if !is_counted {
            return None;
        }
        if countdown.skip > 0 {
            countdown.skip -= 1;
            return None;
        }

        let after =
            self.previous.as_ref().map_or("its start".to_owned(), |previous| previous.step.to_string());
        if countdown.points == CrashPointFilter::AfterSend {
            return Some(format!("after {after} and the next send"));
        }
        self.tried.insert(point);
        Some(format!("after {after}, before {}", next.step))
    }
}

#[cfg(test)]
mod tests {
    use super::Operation::{Fsync, Rename, Send, Write};
    use super::*;

    const APPEND: [(Operation, &str); 3] = [(Write, "wal-7"), (Fsync, "wal-7"), (Send, "")];
    const VOTE: [(Operation, &str); 3] = [(Write, "vote.tmp"), (Rename, "vote.tmp, vote"), (Send, "")];

    /// A node that has appended to many segments of its log.
    fn busy_node() -> Steps {
        let mut steps = Steps::default();
        for segment in 100..200 {
            for (operation, _) in APPEND {
                steps.advance(Step { operation, files: format!("wal-{segment}") });
            }
        }
        steps
    }

    /// Lets the node append, vote and append again, and returns the point at which it stops.
    fn stop(steps: &mut Steps, points: CrashPointFilter, skip: u64) -> String {
        let mut countdown = CrashCountdown { points, skip };
        for (operation, files) in [APPEND, VOTE, APPEND].concat() {
            steps.advance(Step { operation, files: files.to_owned() });
            if let Some(point) = steps.reach(&mut countdown) {
                return point;
            }
        }
        "nowhere".to_owned()
    }

    #[test]
    fn frequent_operations_are_passed_over() {
        assert_eq!(stop(&mut busy_node(), CrashPointFilter::Rare, 0), "after a send, before write(vote.tmp)");
    }

    #[test]
    fn a_rare_point_is_tried_only_once() {
        let mut steps = busy_node();
        stop(&mut steps, CrashPointFilter::Rare, 0);
        steps.restart();
        assert_eq!(
            stop(&mut steps, CrashPointFilter::Rare, 0),
            "after write(vote.tmp), before rename(vote.tmp, vote)"
        );
    }

    #[test]
    fn skipping_one_point_stops_just_after_the_chosen_operation() {
        assert_eq!(
            stop(&mut busy_node(), CrashPointFilter::From(Rename), 1),
            "after rename(vote.tmp, vote), before a send"
        );
    }

    #[test]
    fn a_node_can_stop_after_the_send_that_follows_a_file_operation() {
        assert_eq!(
            stop(&mut busy_node(), CrashPointFilter::AfterSend, 1),
            "after rename(vote.tmp, vote) and the next send"
        );
    }

    #[test]
    fn the_send_that_follows_a_recovery_is_passed_over() {
        let mut steps = busy_node();
        steps.restart();
        assert_eq!(
            stop(&mut steps, CrashPointFilter::AfterSend, 0),
            "after rename(vote.tmp, vote) and the next send"
        );
    }
}
