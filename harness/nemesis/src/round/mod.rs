//! Rounds: partitions that end when a trigger fires, and are immediately replaced by the next partition.
//!
//! A *round* is a partition plus the faults that accompany it, its *companions*. Consecutive rounds form a *series*.
//! Between two rounds, traffic on all links is held, so the cluster cannot repair what the first round left half done.

mod played;
#[cfg(test)]
mod tests;

pub use played::PlayedRound;
use serde::{Deserialize, Serialize};

use crate::{Fault, Schedule, TimedFault};

/// A fault's part in a series of rounds. Only the first fault in a series starts at its `at_ms`. The others start when
/// their round does, so their `at_ms` is an estimate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RoundPart {
    /// The fault lasts through all rounds that follow it.
    All,
    /// The fault is the partition that starts the next round. It lasts until its trigger fires or its duration elapses.
    Next,
    /// The fault starts and ends with the preceding partition, except that a crashed node restarts after the fault's
    /// own duration.
    Same,
}

/// One round. Faults are identified by their index in the schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    /// The partition that defines the round.
    pub partition: usize,
    /// The faults that start with the partition.
    pub companions: Vec<usize>,
}

/// Consecutive rounds. Faults are identified by their index in the schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Series {
    /// The faults that last through all rounds.
    pub background: Vec<usize>,
    /// The rounds, in order. Never empty.
    pub rounds: Vec<Round>,
}

impl Round {
    /// Iterates over the partition and its companions.
    pub fn faults(&self) -> impl Iterator<Item = usize> {
        [self.partition].into_iter().chain(self.companions.iter().copied())
    }
}

impl Series {
    /// Iterates over all faults in schedule order.
    pub fn faults(&self) -> impl Iterator<Item = usize> {
        self.background.iter().copied().chain(self.rounds.iter().flat_map(Round::faults))
    }
}

impl Schedule {
    /// Groups the faults into series. A new series starts at a fault that has a [wait](TimedFault::wait), or that is
    /// planned to start after all earlier rounds have ended. A companion or background fault without a round belongs to
    /// no series, and runs at its own `at_ms`.
    pub fn series(&self) -> Vec<Series> {
        let mut all = Vec::new();
        let mut series = Series::default();
        let mut end_ms = 0;
        for (position, timed) in self.faults.iter().enumerate() {
            let is_new_background = timed.round == Some(RoundPart::All) && !series.rounds.is_empty();
            if timed.wait.is_some() || timed.at_ms > end_ms || is_new_background {
                all.push(std::mem::take(&mut series));
            }
            match (timed.round, series.rounds.last_mut()) {
                (None, _) | (Some(RoundPart::Same), None) => continue,
                (Some(RoundPart::All), _) => series.background.push(position),
                (Some(RoundPart::Next), _) => {
                    series.rounds.push(Round { partition: position, companions: Vec::new() });
                }
                (Some(RoundPart::Same), Some(round)) => round.companions.push(position),
            }
            end_ms = end_ms.max(timed.end_ms());
        }
        all.push(series);
        all.retain(|series| !series.rounds.is_empty());
        all
    }

    /// Returns true if any fault begins a round.
    pub fn has_rounds(&self) -> bool {
        self.faults.iter().any(|timed| timed.round == Some(RoundPart::Next))
    }
}

impl RoundPart {
    /// Checks that `timed` can play this part in a series.
    pub(crate) fn check(self, timed: &TimedFault) -> Result<(), &'static str> {
        if timed.trigger.is_some() {
            return Err(
                "a fault in a round cannot wait for a trigger; end the previous round with it instead",
            );
        }
        let is_on_process = matches!(timed.fault, Fault::Kill(_) | Fault::PowerLoss(_) | Fault::Pause(_));
        let is_on_links = timed.fault.kind().is_of_links();
        match self {
            Self::Next if !matches!(timed.fault, Fault::Partition(_)) => {
                Err("a round must begin with a partition")
            }
            Self::All | Self::Same if timed.until.is_some() => {
                Err("only the partition of a round can have `until`")
            }
            Self::All if !is_on_links => Err("only a network fault can last through all rounds"),
            Self::Same if !is_on_links && !is_on_process => {
                Err("a round can only have network faults, kills, power losses and pauses")
            }
            _ => Ok(()),
        }
    }
}
