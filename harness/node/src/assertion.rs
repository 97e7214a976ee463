//! Assertions and coverage points in node code, modelled on the Antithesis SDK.
//!
//! See <https://antithesis.com/docs/properties_assertions/assertions/>. Both the SDK and Ordalia's drivers
//! write one JSON object per line to the file specified by [`LOCAL_OUTPUT`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::NodeId;

/// The environment variable that specifies where a process writes its assertions.
pub const LOCAL_OUTPUT: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// The file name prefix for assertion files, which are stored alongside the node's log. Each process uses its
/// own file, because the SDK overwrites it.
pub const FILES: &str = "assertions-";

/// The type of an assertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AssertType {
    /// The condition holds every time.
    Always,
    /// The condition holds at least once across all runs.
    Sometimes,
    /// A coverage point, which some run must reach, or code that no run may reach.
    Reachability,
}

/// An assertion and its observed outcomes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assertion {
    /// How the outcomes of the condition are judged.
    pub assert_type: AssertType,
    /// Whether at least one run must reach the assertion.
    pub must_hit: bool,
    /// Whether the assertion was reached with a true condition.
    pub passed: bool,
    /// Whether the assertion was reached with a false condition.
    pub failed: bool,
}

impl Assertion {
    /// The condition holds every time.
    pub const ALWAYS: Self = Self::new(AssertType::Always, true);
    /// The condition holds at least once.
    pub const SOMETIMES: Self = Self::new(AssertType::Sometimes, true);
    /// A coverage point, which at least one run must reach.
    pub const REACHABLE: Self = Self::new(AssertType::Reachability, true);
    /// Code that no run may reach.
    pub const UNREACHABLE: Self = Self::new(AssertType::Reachability, false);

    const fn new(assert_type: AssertType, must_hit: bool) -> Self {
        Self { assert_type, must_hit, passed: false, failed: false }
    }

    /// Returns the assertion marked as reached with the given condition.
    #[must_use]
    pub const fn hit(self, condition: bool) -> Self {
        Self { passed: condition, failed: !condition, ..self }
    }

    /// Returns true if any run reached the assertion, regardless of its condition.
    pub const fn is_hit(self) -> bool {
        self.passed || self.failed
    }

    /// Returns true if the assertion was violated.
    pub fn is_violated(self) -> bool {
        match self.assert_type {
            AssertType::Always => self.failed,
            AssertType::Sometimes => false,
            AssertType::Reachability => self.is_hit() && !self.must_hit,
        }
    }

    /// Returns `never reached` or `never true` if no run has satisfied the assertion yet, and `None`
    /// otherwise.
    pub fn missing(self) -> Option<&'static str> {
        match self.assert_type {
            _ if self.must_hit && !self.is_hit() => Some("never reached"),
            AssertType::Sometimes if !self.passed => Some("never true"),
            _ => None,
        }
    }

    /// Whether this assertion already has all outcomes of `other`.
    const fn covers(self, other: Self) -> bool {
        (self.passed || !other.passed) && (self.failed || !other.failed)
    }

    /// Adds the outcomes of another node or run.
    fn merge(&mut self, other: Self) {
        // A mere declaration may not know the type.
        let typed = if other.is_hit() { other } else { *self };
        *self = Self { passed: self.passed || other.passed, failed: self.failed || other.failed, ..typed };
    }
}

/// Assertions from several nodes or runs, keyed by message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Assertions(BTreeMap<String, Assertion>);

impl Assertions {
    /// Creates a set in which these coverage points are declared but not yet reached.
    pub fn declared(points: &[&str]) -> Self {
        Self(points.iter().map(|point| ((*point).to_owned(), Assertion::REACHABLE)).collect())
    }

    /// Adds the outcomes of one assertion.
    pub fn add(&mut self, message: &str, assertion: Assertion) {
        match self.0.get_mut(message) {
            Some(known) => known.merge(assertion),
            None => drop(self.0.insert(message.to_owned(), assertion)),
        }
    }

    /// Merges in the assertions from another node or run.
    pub fn merge(&mut self, others: &Self) {
        for (message, assertion) in others.iter() {
            self.add(message, assertion);
        }
    }

    /// Iterates over the assertions with their messages, sorted by message.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, Assertion)> {
        self.0.iter().map(|(message, assertion)| (message.as_str(), *assertion))
    }

    /// Returns true if no assertion was declared or reached.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Iterates over the assertions that no run has satisfied, each with the reason: `never reached` or
    /// `never true`.
    pub fn missing(&self) -> impl Iterator<Item = (&str, &'static str)> {
        self.iter().filter_map(|(message, assertion)| Some((message, assertion.missing()?)))
    }
}

/// The record that the SDK writes when an assertion is first reached with a given condition. The SDK also
/// writes one record per assertion at startup, with `hit` set to false. Unused fields, such as the source
/// location, are omitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssertionEvent {
    /// `always`, `sometimes` or `reachability`.
    pub assert_type: AssertType,
    /// The value of the condition. Meaningless if `hit` is false.
    pub condition: bool,
    /// Whether the assertion was reached. False in a line that only declares it.
    pub hit: bool,
    /// Whether at least one run must reach the assertion.
    pub must_hit: bool,
    /// The message that identifies the assertion.
    pub message: String,
    /// Any JSON value that explains the outcome to a reader. Null if there is none.
    #[serde(default)]
    pub details: Value,
}

/// An assertion line in the SDK's output format. The SDK also writes other kinds of lines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssertionLine {
    /// The assertion, under the field name that the SDK uses.
    pub antithesis_assert: AssertionEvent,
    /// When the assertion was violated. Written by Ordalia's hosts, but not by the SDK.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<std::time::SystemTime>,
}

impl AssertionEvent {
    fn new(message: &str, assertion: Assertion, details: Value) -> Self {
        let Assertion { assert_type, must_hit, passed: condition, .. } = assertion;
        Self {
            assert_type,
            condition,
            hit: assertion.is_hit(),
            must_hit,
            message: message.to_owned(),
            details,
        }
    }

    /// Declares a coverage point, which some run must reach.
    pub fn declare(point: &str) -> Self {
        Self::new(point, Assertion::REACHABLE, Value::Null)
    }

    /// Returns the assertion with this record's outcome.
    pub fn assertion(&self) -> Assertion {
        let declared = Assertion::new(self.assert_type, self.must_hit);
        if self.hit { declared.hit(self.condition) } else { declared }
    }

    /// Returns the facts and the [rule](crate::InvariantInfo::rule) for an invariant that the node reported
    /// as [violated](crate::Env::violated). The message holds the invariant's name.
    pub fn violation(&self) -> Option<(&str, Option<&str>)> {
        let facts = self.details.get(VIOLATION)?.as_str()?;
        if !self.assertion().is_violated() {
            return None;
        }
        Some((facts, self.details.get(RULE).and_then(Value::as_str)))
    }

    /// Describes a violation of this assertion on `node`, as a sentence for a finding.
    pub fn describe(&self, node: NodeId) -> String {
        let Self { message, details, .. } = self;
        let what = match self.assert_type {
            AssertType::Reachability => "was reached, but must be unreachable",
            _ => "did not hold, but must always be true",
        };
        match details {
            Value::Null => format!("on {node} {message:?} {what}"),
            Value::String(text) => format!("on {node} {message:?} {what}: {text}"),
            details => format!("on {node} {message:?} {what}: {details}"),
        }
    }
}

/// The detail that marks an assertion as a violated invariant.
const VIOLATION: &str = "violated_invariant";
/// The detail with the rule of a violated invariant.
const RULE: &str = "rule";

/// Collects what a node asserts. Only the first time of each outcome counts, so it stays small.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    known: Vec<(&'static str, Assertion)>,
    pub new: Vec<AssertionEvent>,
}

impl Recorder {
    pub fn note(&mut self, message: &'static str, kind: Assertion, condition: bool, details: &str) {
        let assertion = kind.hit(condition);
        // The address identifies a literal, and is faster to compare than its text.
        match self.known.iter_mut().find(|(known, _)| std::ptr::eq(*known, message)) {
            Some((_, known)) if known.covers(assertion) => return,
            Some((_, known)) => known.merge(assertion),
            None => self.known.push((message, assertion)),
        }
        let details = if details.is_empty() { Value::Null } else { details.into() };
        self.new.push(AssertionEvent::new(message, assertion, details));
    }

    pub fn note_violation(&mut self, violation: &crate::InvariantViolation) {
        let name = violation.invariant.name;
        let failed = Assertion::ALWAYS.hit(false);
        if self.known.iter().all(|(known, _)| *known != name) {
            self.known.push((name, failed));
            self.new.push(AssertionEvent::new(
                name,
                failed,
                serde_json::json!({ VIOLATION: violation.facts, RULE: violation.invariant.rule() }),
            ));
        }
    }

    pub fn take(&mut self) -> Vec<AssertionEvent> {
        std::mem::take(&mut self.new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Env;

    /// What is missing after a node passed these coverage points.
    fn missing(pass: impl Fn(&mut Env)) -> Vec<(String, &'static str)> {
        let mut env = Env::new(1);
        env.record_assertions();
        pass(&mut env);
        let mut all = Assertions::declared(&["declared", "elected"]);
        for one in &env.take_asserted() {
            all.add(&one.message, one.assertion());
        }
        all.missing().map(|(message, what)| (message.to_owned(), what)).collect()
    }

    #[test]
    fn points_that_are_not_reached_and_conditions_that_never_hold_are_missing() {
        let found = missing(|env| {
            env.reachable("elected");
            env.sometimes("the log is long", false);
            env.always("the log is sorted", true);
        });
        let expected = [("declared", "never reached"), ("the log is long", "never true")];
        assert_eq!(found, expected.map(|(message, what)| (message.to_owned(), what)));
        let found = missing(|env| {
            for point in ["declared", "elected"] {
                env.reachable(point);
            }
            for long in [false, true, false] {
                env.sometimes("the log is long", long);
            }
        });
        assert!(found.is_empty(), "{found:?}");
    }

    #[test]
    fn each_outcome_is_reported_once() {
        let mut env = Env::new(1);
        env.reachable("nobody asks");
        env.record_assertions();
        for condition in [true, true, false, true, false] {
            env.sometimes("a condition", condition);
        }
        let found: Vec<bool> = env.take_asserted().iter().map(|one| one.condition).collect();
        assert_eq!(found, [true, false]);
        assert_eq!(env.take_asserted(), []);
    }

    #[test]
    fn only_always_and_unreachable_can_be_violated() {
        assert!(Assertion::ALWAYS.hit(false).is_violated() && !Assertion::ALWAYS.hit(true).is_violated());
        assert!(Assertion::UNREACHABLE.hit(false).is_violated() && !Assertion::UNREACHABLE.is_violated());
        assert!(
            !Assertion::SOMETIMES.hit(false).is_violated() && !Assertion::REACHABLE.hit(true).is_violated()
        );
    }

    #[test]
    fn lines_of_the_sdk_are_read() {
        let text = r#"{"antithesis_assert": {"hit": true, "must_hit": true, "assert_type": "always",
            "display_type": "Always", "condition": false, "message": "Never extra votes", "id": "Never extra votes",
            "location": {"class": "voting", "function": "tally", "file": "src/voting.rs", "begin_line": 20,
            "begin_column": 3}, "details": {"votes": 4, "voters": 3}}}"#;
        let line: AssertionLine = serde_json::from_str(text).unwrap();
        let asserted = line.antithesis_assert;
        assert_eq!(asserted.assertion(), Assertion::ALWAYS.hit(false));
        let sentence =
            r#"on n2 "Never extra votes" did not hold, but must always be true: {"voters":3,"votes":4}"#;
        assert_eq!(asserted.describe(NodeId::new(2)), sentence);
        let own = AssertionLine { antithesis_assert: AssertionEvent::declare("elected"), time: None };
        let text = serde_json::to_string(&own).unwrap();
        assert_eq!(serde_json::from_str::<AssertionLine>(&text).unwrap(), own);
        assert_eq!(own.antithesis_assert.assertion(), Assertion::REACHABLE);
        let setup = r#"{"antithesis_setup": {"status": "complete", "details": null}}"#;
        assert!(serde_json::from_str::<AssertionLine>(setup).is_err());
    }
}
