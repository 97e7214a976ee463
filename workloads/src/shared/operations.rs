//! Helpers that extract fields and timestamps from operations and find fault-free periods.

use ordalia_checker::wording::{at, events};
use ordalia_checker::{Message, message};
pub(crate) use ordalia_history::verdict::text::time as seconds;
use ordalia_history::{FaultWindow, Operation, Outcome, Value};

/// A member of the completion's value, or else of the invocation's.
pub(crate) fn field<'a>(operation: &'a Operation, name: &str) -> Option<&'a Value> {
    operation.output.get(name).or_else(|| operation.input.get(name))
}

pub(crate) fn number(operation: &Operation, name: &str) -> Option<u64> {
    field(operation, name).and_then(Value::as_u64)
}

pub(crate) fn text<'a>(operation: &'a Operation, name: &str) -> Option<&'a str> {
    field(operation, name).and_then(Value::as_str)
}

/// When an operation ended, or else began, with its events: `at 3.204 s (events 7–9)`.
pub(crate) fn ended(operation: &Operation) -> Message {
    let time = operation.completed_ns.unwrap_or(operation.invoked_ns);
    message!("at {}{}", at(time), events(operation))
}

/// When an operation began, with its events.
pub(crate) fn begun(operation: &Operation) -> Message {
    message!("at {}{}", at(operation.invoked_ns), events(operation))
}

/// Whether no fault was active between two times.
pub(crate) fn quiet(faults: &[FaultWindow], from_ns: u64, until_ns: u64) -> bool {
    !faults.iter().any(|fault| fault.overlaps(from_ns, until_ns))
}

/// The end of the first span of this length without a fault, from a time on; `None` if a fault never ends.
pub(crate) fn quiet_until(faults: &[FaultWindow], from_ns: u64, span_ns: u64) -> Option<u64> {
    // Faults are sorted by their start.
    let mut begin = from_ns;
    for fault in faults {
        let touches = fault.start_ns <= begin.saturating_add(span_ns);
        if touches && fault.end_ns.is_none_or(|end| end >= begin) {
            begin = fault.end_ns?.saturating_add(1);
        }
    }
    Some(begin.saturating_add(span_ns))
}

/// The last time at which the history shows that the test was still running.
pub(crate) fn end_ns(operations: &[Operation]) -> u64 {
    let last_sign = |operation: &Operation| succeeded_ns(operation).unwrap_or(operation.invoked_ns);
    operations.iter().map(last_sign).max().unwrap_or(0)
}

/// The time at which an operation completed, or `None` if its outcome is not ok.
pub(crate) fn succeeded_ns(operation: &Operation) -> Option<u64> {
    if operation.outcome == Outcome::Ok { operation.completed_ns } else { None }
}
