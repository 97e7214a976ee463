//! Checker findings as structured data.
//!
//! A [`Finding`] contains the [`FindingEvidence`] that reports render, and a [`Message`] made of typed parts. Only
//! [`Finding::sentence`] converts it to text. That text is never parsed, so a value such as `"process 7"`
//! cannot be misinterpreted.

mod bounded;
mod collector;
mod facts;
mod message;

use std::fmt;

pub(crate) use bounded::{bounded, shallow};
pub use collector::FindingCollector;
pub use facts::{FindingEvidence, Interval};
pub use message::{Message, MessagePart, MessageWriter};
use serde::{Deserialize, Serialize};

use crate::verdict::{Verdict, text};
use crate::{EventNumbering, FaultWindow};

/// A violation of a property, or a reason why the property could not be decided.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Finding {
    /// The property name, which matches its checker's name, such as `linearizable`.
    #[serde(default)]
    pub property: String,
    /// Invalid for a violation, or unknown for insufficient evidence.
    pub valid: Verdict,
    /// A stable identifier for the kind of anomaly, such as `lost` or `G1a`.
    pub kind: String,
    /// The operations, nodes, key, times and values that support the finding.
    #[serde(flatten)]
    pub facts: FindingEvidence,
    /// A description of what was observed, as a list of sentence fragments.
    pub message: Vec<MessagePart>,
    /// The expected behaviour, if the message does not state it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The faults that the run's evidence points to, identified by their numbers in the fault schedule.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<u64>,
    /// The kind of the first of those faults, such as `partition`. Only shrinking can confirm that it is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suspect: Option<String>,
    /// The fault kinds in the run that the target does not claim to tolerate. If there are any, the finding
    /// is expected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beyond_assumptions: Vec<String>,
    /// Whether the baseline of the search that made this run accepts the violation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepted: bool,
    /// The number of clients in the run: process `p` is client `p` modulo this number. Absent for a
    /// standalone history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concurrency: Option<u64>,
    /// The number of additional findings of this kind that were counted but not described.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub omitted: usize,
}

fn is_zero(number: &usize) -> bool {
    *number == 0
}

impl Finding {
    /// The kind of finding for a node that cannot start after a crash during its first start. It precedes all scheduled faults.
    pub const FIRST_START: &str = "first-start";

    /// The kind used by properties that can be violated in only one way, such as invariants. Headlines omit it,
    /// because it adds nothing to the property's name.
    pub const GENERIC_KIND: &'static str = "broken";

    /// The kind of finding for a history in which no operation says anything about a property.
    pub const NOTHING: &str = "nothing";

    /// The kind of finding for a history with too few such operations.
    pub const TOO_FEW: &str = "too-few";

    /// The kind of finding for a check that ran out of time or memory.
    pub const EXHAUSTED: &str = "exhausted";

    /// The kind of finding for a check that has no procedure to decide a history.
    pub const UNDECIDED: &str = "undecided";

    /// Returns whether findings of a kind only say that a history lacks operations, which other runs can supply.
    pub fn is_shortage(kind: &str) -> bool {
        [Self::NOTHING, Self::TOO_FEW].contains(&kind)
    }

    /// Creates a finding with the evidence cited in its message.
    pub fn new(valid: Verdict, kind: &str, message: impl Into<Message>) -> Self {
        let Message { parts, facts } = message.into();
        Self { valid, kind: kind.to_owned(), facts: *facts, message: parts, ..Self::default() }
    }

    /// Creates a violation that was detected during a run rather than by a history checker.
    pub fn violation(property: &str, kind: &str, message: impl Into<Message>) -> Self {
        Self { property: property.to_owned(), ..Self::new(Verdict::Invalid, kind, message) }
    }

    /// Returns when the finding became evident, in nanoseconds since the start of the load phase, or `None`
    /// if it has no associated time.
    pub fn time_ns(&self) -> Option<u64> {
        self.facts.interval.map(|interval| interval.end_ns)
    }

    /// Returns the message and its evidence, for embedding in another finding.
    pub fn to_message(&self) -> Message {
        Message { parts: self.message.clone(), facts: Box::new(self.facts.clone()) }
    }

    /// Describes the finding in one sentence, with no initial capital or final full stop.
    ///
    /// For a run, operations are identified by client and node. For a standalone history, they are identified
    /// by process and event number, so that the reader can locate them in the file.
    pub fn sentence(&self) -> String {
        message::render(&self.message, self.concurrency)
    }

    /// Renumbers events and renames processes to match the imported file. Checkers identify events only by
    /// their position after sorting.
    pub fn renumber(&mut self, numbering: &EventNumbering) {
        let renumber = |index: &mut u64| *index = numbering.number(*index);
        let FindingEvidence { operations, wrong, missed, .. } = &mut self.facts;
        operations.iter_mut().chain(wrong).chain(missed).for_each(renumber);
        for part in &mut self.message {
            match part {
                MessagePart::Events { invoke, complete } => {
                    std::iter::once(invoke).chain(complete).for_each(renumber)
                }
                MessagePart::Event(index) | MessagePart::AtEvent(index) => renumber(index),
                MessagePart::Actor { process, name, .. } => {
                    *name = numbering.name(*process).map(str::to_owned)
                }
                // Positions stand for the missing times, and must not look like measurements.
                MessagePart::Time(position) if numbering.lacks_times => {
                    *part = MessagePart::Event(numbering.number(*position))
                }
                MessagePart::Duration(events) if numbering.lacks_times => {
                    *part = MessagePart::Text(text::many(*events, "event"))
                }
                _ => {}
            }
        }
    }

    /// Returns whether the fault could have caused this finding.
    ///
    /// For contradictory operations, such as a write and a read that misses it, the fault must have been
    /// active at some point between them. A single incorrect operation or state can be a delayed effect of
    /// any earlier fault.
    pub fn can_be_caused_by(&self, fault: &FaultWindow) -> bool {
        if self.kind == Self::FIRST_START {
            return false;
        }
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
            write!(f, "outside the target's assumptions ({faults}): ")?;
        }
        f.write_str(&self.sentence())?;
        self.rule.iter().try_for_each(|rule| write!(f, "; expected that {rule}"))
    }
}

#[cfg(test)]
mod tests;
