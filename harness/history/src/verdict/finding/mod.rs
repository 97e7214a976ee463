//! What a checker has found, as data.
//!
//! A [`Finding`] has the [`Facts`] that reports draw, and a [`Message`] of typed parts. [`Finding::sentence`] is the only
//! place where it becomes text. Nothing is ever read back from that text, so a value such as `"process 7"` is only a value.

mod bounded;
mod collector;
mod facts;
mod message;

use std::fmt;

pub(crate) use bounded::{bounded, shallow};
pub use collector::Findings;
pub use facts::{Facts, Interval};
pub use message::{Message, MessageWriter, Part};
use serde::{Deserialize, Serialize};

use crate::verdict::{Verdict, text};
use crate::{FaultWindow, Numbering};

/// A violation of a property, or a reason why the property could not be decided.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Finding {
    /// The name of the property, which is that of its checker: `linearizable`.
    #[serde(default)]
    pub property: String,
    /// Invalid for a violation, and unknown for a lack of evidence.
    pub valid: Verdict,
    /// The kind of anomaly, always the same word for the same kind: `lost`, `G1a`.
    pub kind: String,
    /// The operations, nodes, key, times and values that show the finding.
    #[serde(flatten)]
    pub facts: Facts,
    /// What happened, as the parts of a sentence.
    pub message: Vec<Part>,
    /// What should have held, if the message does not say it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The numbers of the faults that can have caused it, as in the schedule of the run, the most likely first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<u64>,
    /// The kind of the fault that most likely caused it, such as `partition`. Only shrinking can confirm that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suspect: Option<String>,
    /// The kinds of fault in the run that the target does not claim to tolerate. If there are any, the finding is expected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beyond_assumptions: Vec<String>,
    /// The number of clients in the run: process `p` is client `p` modulo this number. Absent for a history without a run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concurrency: Option<u64>,
    /// The number of further findings of this kind that were counted and not described.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub omitted: usize,
}

fn is_zero(number: &usize) -> bool {
    *number == 0
}

impl Finding {
    /// A finding with the facts that its message mentions.
    pub fn new(valid: Verdict, kind: &str, message: impl Into<Message>) -> Self {
        let Message { parts, facts } = message.into();
        Self { valid, kind: kind.to_owned(), facts: *facts, message: parts, ..Self::default() }
    }

    /// A violation that was found during a run, and not by a checker of its history.
    pub fn violation(property: &str, kind: &str, message: impl Into<Message>) -> Self {
        Self { property: property.to_owned(), ..Self::new(Verdict::Invalid, kind, message) }
    }

    /// When the finding is evident, in nanoseconds since the start of the load. `None` if it has no time.
    pub fn time_ns(&self) -> Option<u64> {
        self.facts.interval.map(|interval| interval.end_ns)
    }

    /// The message and the facts, to make them a part of another finding.
    pub fn to_message(&self) -> Message {
        Message { parts: self.message.clone(), facts: Box::new(self.facts.clone()) }
    }

    /// What happened, in one sentence without a capital and a full stop.
    ///
    /// In a run, operations are named by their client and node. In a history without a run, they are named by their process
    /// and events, by which the reader finds them in the file.
    pub fn sentence(&self) -> String {
        message::render(&self.message, self.concurrency)
    }

    /// Names events and processes as the checked file does. Checkers know events only by their position after sorting.
    pub fn renumber(&mut self, numbering: &Numbering) {
        let renumber = |index: &mut u64| *index = numbering.number(*index);
        self.facts.operations.iter_mut().chain(&mut self.facts.wrong).for_each(renumber);
        for part in &mut self.message {
            match part {
                Part::Events { invoke, complete } => {
                    std::iter::once(invoke).chain(complete).for_each(renumber)
                }
                Part::Event(index) | Part::AtEvent(index) => renumber(index),
                Part::Actor { process, name, .. } => *name = numbering.name(*process).map(str::to_owned),
                // Positions stand for the missing times, and must not look like measurements.
                Part::Time(position) if numbering.lacks_times => {
                    *part = Part::Event(numbering.number(*position))
                }
                Part::Duration(events) if numbering.lacks_times => {
                    *part = Part::Text(text::many(*events, "event"))
                }
                _ => {}
            }
        }
    }

    /// Whether a fault can have caused this finding.
    ///
    /// Operations that contradict each other, such as a write and a read that misses it, were hit by a fault that was active
    /// at some time between them. A single wrong operation or a wrong state can be the late result of any earlier fault.
    pub fn can_be_caused_by(&self, fault: &FaultWindow) -> bool {
        let was_skipped = fault.end_ns == Some(fault.start_ns);
        let Some(interval) = self.facts.interval else { return !was_skipped };
        let was_over = fault.end_ns.is_some_and(|healed| healed < interval.start_ns);
        let is_too_early = was_over && self.facts.operations.len() > 1;
        !was_skipped && fault.start_ns <= interval.end_ns && !is_too_early
    }
}

/// The [sentence](Finding::sentence), with the rule that it breaks and a note if it is expected.
impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.beyond_assumptions.is_empty() {
            let faults = self.beyond_assumptions.join(", ");
            write!(f, "outside of what the target assumes ({faults}), so to be expected: ")?;
        }
        f.write_str(&self.sentence())?;
        self.rule.iter().try_for_each(|rule| write!(f, "; expected that {rule}"))
    }
}

#[cfg(test)]
mod tests;
