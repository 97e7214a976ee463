//! Says which key of a get or a scan has an impossible value.
//!
//! Real time bounds the period in which a key can have had the value that was returned: from the invocation of a put that wrote
//! it, to the completion of a later operation that wrote or saw another one. A key that is left out has the value nil. The result
//! is impossible if one key has no such period, or if the periods of two keys do not overlap.

use std::collections::BTreeSet;

use ordalia_history::Value;
use ordalia_history::verdict::wording::at_event;
use ordalia_history::verdict::{Message, message};
use serde_json::Map;

use super::{MapOp, show};
use crate::linearizable::{Call, ValueId, ValueInterner};

/// A history, with the position of a call that cannot be placed.
pub(super) struct Context<'a> {
    pub initial: &'a Map<String, Value>,
    pub calls: &'a [Call<MapOp>],
    pub stuck: usize,
    pub values: &'a ValueInterner,
}

/// The period in which a key can have had the value that the stuck call returned.
struct Period<'a> {
    key: &'a str,
    value: ValueId,
    /// The period begins after the invocation of this call; `None` if the key may have had the value from the start.
    after: Option<&'a Call<MapOp>>,
    /// The period ends before the completion of this call; `None` if nothing ends it.
    before: Option<&'a Call<MapOp>>,
}

/// The index of the completion of a call. A call whose outcome is unknown never ends.
fn end(call: &Call<MapOp>) -> u64 {
    call.complete.unwrap_or(u64::MAX)
}

impl<'a> Context<'a> {
    /// The reason as the end of a sentence; `None` if only a search shows that the result is impossible.
    pub fn explain(&self) -> Option<Message> {
        let stuck = &self.calls[self.stuck].op;
        if let MapOp::Scan(scan) = stuck
            && let Some(defect) = &scan.defect
        {
            return Some(defect.into());
        }

        let mut periods = Vec::new();
        for key in self.keys() {
            let Some(value) = stuck.value_of(key) else { continue };
            match self.period(key, value) {
                Ok(period) => periods.push(period),
                Err(reason) => return Some(*reason),
            }
        }
        self.torn(&periods)
    }

    /// All keys that may have existed, and those that the stuck call returned.
    fn keys(&self) -> BTreeSet<&'a str> {
        let mut keys: BTreeSet<&str> = self.initial.keys().map(String::as_str).collect();
        for (position, call) in self.calls.iter().enumerate() {
            match &call.op {
                MapOp::Put((key, _)) | MapOp::Get((key, _)) => _ = keys.insert(key),
                MapOp::Scan(scan) if position == self.stuck => {
                    keys.extend(scan.rows.iter().map(|(key, _)| &**key));
                }
                MapOp::Scan(_) => {}
            }
        }
        keys
    }

    /// The period in which the key can have had the value, or the reason why it cannot have had it during the stuck call.
    fn period(&self, key: &'a str, value: ValueId) -> Result<Period<'a>, Box<Message>> {
        let stuck = &self.calls[self.stuck];
        let is_initial = self.initial.get(key).unwrap_or(&Value::Null) == self.values.value(value);
        let mut writers = Vec::new();
        let mut contrary = Vec::new();
        for call in self.calls {
            match call.op.value_of(key) {
                Some(other) if other != value && call.complete.is_some() => contrary.push(call),
                Some(same) if same == value && matches!(call.op, MapOp::Put(_)) => writers.push(call),
                _ => {}
            }
        }

        // The calls are in order of invocation, so the first writer is the one that began first.
        let first_writer = writers.first().copied();
        writers.retain(|writer| writer.invoke < end(stuck));
        if writers.is_empty() && !is_initial {
            return Err(self.unwritten(key, value, first_writer).into());
        }

        // A value is gone if a contrary call began after its writer had completed, and completed before the stuck call began.
        // Of such calls, a put makes the clearest reason.
        let earlier = contrary.iter().copied().filter(|call| end(call) < stuck.invoke);
        let last_earlier = earlier.clone().next_back();
        let last_written = writers.iter().map(|writer| end(writer)).max();
        let after_all_writers = earlier.filter(|call| last_written < Some(call.invoke));
        if let Some(newer) = after_all_writers.min_by_key(|call| !matches!(call.op, MapOp::Put(_))) {
            return Err(self.outdated(key, value, newer).into());
        }
        writers.retain(|writer| last_earlier.is_none_or(|other| other.invoke < end(writer)));

        let may_be_initial = is_initial && last_earlier.is_none();
        let after = if may_be_initial { None } else { writers.first().copied() };
        let later = contrary.into_iter().filter(|call| last_written < Some(call.invoke));
        Ok(Period { key, value, after, before: later.min_by_key(|call| end(call)) })
    }

    /// The reason for a value that nobody had written in time. `late_writer` began after the stuck call had completed.
    fn unwritten(&self, key: &str, value: ValueId, late_writer: Option<&Call<MapOp>>) -> Message {
        let text = self.values.text(value);
        match late_writer {
            Some(writer) => message!(
                "{} began{} only after it completed",
                show(&writer.op, self.values),
                at_event(writer.invoke)
            ),
            None if value == ValueId::NIL => message!("it missed key {key}, which was never deleted"),
            None => message!("no put that may have taken effect wrote {text} to key {key}"),
        }
    }

    /// The reason for a value that a newer one had replaced before the stuck call began.
    fn outdated(&self, key: &str, value: ValueId, newer: &Call<MapOp>) -> Message {
        let completed = self.completed(newer, key);
        if value == ValueId::NIL {
            message!("it missed key {key}: {} before it began, and no delete could have followed", completed)
        } else {
            let text = self.values.text(value);
            message!("key {key} no longer had the value {text}: {} before it began", completed)
        }
    }

    /// The reason if one key had lost its value before another one got its own.
    fn torn(&self, periods: &[Period<'a>]) -> Option<Message> {
        let with_end = periods.iter().filter_map(|period| Some((period, period.before?)));
        let (first, ender) = with_end.min_by_key(|(_, call)| end(call))?;
        let with_start = periods.iter().filter_map(|period| Some((period, period.after?)));
        let (second, starter) = with_start.max_by_key(|(_, call)| call.invoke)?;
        if starter.invoke < end(ender) {
            return None;
        }
        Some(message!(
            "the scan was not atomic: {} only until {}, and {} only after {} began{}, which was later",
            self.state(first),
            self.completed(ender, first.key),
            self.state(second),
            show(&starter.op, self.values),
            at_event(starter.invoke)
        ))
    }

    /// The value of a key as a clause: `key a was 1`.
    fn state(&self, period: &Period<'_>) -> String {
        match period.value {
            ValueId::NIL => format!("key {} was missing", period.key),
            value => format!("key {} was {}", period.key, self.values.text(value)),
        }
    }

    /// The completion of a call that wrote or saw a value of the key, as a clause: `put a=2 completed (event 7)`.
    fn completed(&self, call: &Call<MapOp>, key: &str) -> Message {
        let seen = match call.op.value_of(key) {
            None | Some(ValueId::NIL) => format!("no key {key}"),
            Some(value) => format!("{key}={}", self.values.text(value)),
        };
        let what = match call.op {
            MapOp::Put(_) => show(&call.op, self.values),
            MapOp::Get(_) => format!("a read that found {seen}"),
            MapOp::Scan(_) => format!("a scan that found {seen}"),
        };
        message!("{what} completed{}", at_event(end(call)))
    }
}
