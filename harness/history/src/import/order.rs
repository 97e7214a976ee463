//! Brings events into the order of their times.

use std::collections::HashMap;

use serde_json::Value;

use super::time::{BILLION, Time};
use crate::{Event, EventType, ParseError, Recorded};

pub(super) struct Collector {
    events: Vec<Event>,
    /// The time and the line of each. An event without a time has that of the one before it.
    positions: Vec<(Option<Time>, u64)>,
    bytes: u64,
    most_bytes: u64,
}

/// An estimate of the memory that a value uses, in bytes.
fn weight(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().map(|item| 48 + weight(item)).sum(),
        Value::Object(members) => {
            600 + members.iter().map(|(name, item)| 100 + name.len() + weight(item)).sum::<usize>()
        }
        _ => 0,
    }
}

impl Collector {
    pub fn new(most_bytes: Option<u64>) -> Self {
        Self {
            events: Vec::new(),
            positions: Vec::new(),
            bytes: 0,
            most_bytes: most_bytes.unwrap_or(u64::MAX),
        }
    }

    pub fn push(&mut self, event: Event, time: Option<Time>, line: u64) -> Result<(), ParseError> {
        // The operations will have a copy of each value.
        self.bytes += 400 + 2 * (weight(&event.value) + event.key.as_ref().map_or(0, weight)) as u64;
        if self.bytes > self.most_bytes {
            return Err(ParseError::Refused { line, why: crate::too_large(self.most_bytes) });
        }
        self.positions.push((time.or(self.positions.last().and_then(|last| last.0)), line));
        self.events.push(event);
        Ok(())
    }

    pub fn finish(mut self, mut recorded: Recorded) -> Recorded {
        let times = || self.positions.iter().filter_map(|position| position.0);
        let (first, has_times) = (times().min().unwrap_or_default(), times().next().is_some());
        // Fractions are taken for seconds. The unit matters only for the times that are shown.
        let is_long = times().any(|time| time.0 - first.0 > i128::from(u64::MAX));
        let unit = if is_long || times().all(|time| time.0 % BILLION == 0) { BILLION } else { 1 };
        let zero = if times().all(|time| time.nanoseconds().is_some()) { 0 } else { first.0 };
        let nanoseconds = |span: i128| u64::try_from(span / unit).unwrap_or(u64::MAX);
        recorded.numbering.lacks_times = !has_times;
        recorded.numbering.time_zero = (zero != 0).then(|| first.to_string());
        if recorded.has_whole_operations {
            recorded.numbering = recorded.numbering.reordered(self.sort());
        } else if !self.positions.is_sorted_by_key(|position| position.0) {
            let (late, most) = self.disorder();
            let order = self.sort();
            let positions = (0..).zip(&order).map(|(now, before)| before.abs_diff(now)).max().unwrap_or(0);
            recorded.numbering = recorded.numbering.reordered(order);
            let far = format!(
                "by up to {positions} positions and {:?}",
                std::time::Duration::from_nanos(nanoseconds(most))
            );
            recorded.notices.push(format!("the times are not in the order of the file, so the events are sorted: {late} moved forward, {far}"));
        }
        for ((index, event), (time, line)) in (0..).zip(&mut self.events).zip(self.positions) {
            (event.index, event.time) =
                (index, if has_times { nanoseconds(time.unwrap_or(first).0 - zero) } else { index });
            recorded.lines.note(index, line);
        }
        Recorded { events: self.events, ..recorded }
    }

    /// How many events stand after a later one, and by how much time at most.
    fn disorder(&self) -> (u64, i128) {
        let (mut latest, mut late, mut most) = (i128::MIN, 0, 0);
        for Time(time) in self.positions.iter().filter_map(|position| position.0) {
            latest = latest.max(time);
            (late, most) = (late + u64::from(time < latest), most.max(latest - time));
        }
        (late, most)
    }

    /// Returns the former position of each event. At equal times invocations come first, as far as the order of each
    /// process allows, because operations that touch must count as concurrent.
    fn sort(&mut self) -> Vec<u64> {
        let mut all: Vec<_> = self
            .events
            .drain(..)
            .zip(self.positions.drain(..))
            .enumerate()
            .map(|(at, (event, position))| (position, 0, at, event))
            .collect();
        all.sort_by_key(|((time, _), ..)| *time);
        // For each process: the last time, its open operations before that time, and its invocations and completions at it.
        let mut processes = HashMap::new();
        for ((time, _), turn, _, event) in &mut all {
            let (last, open, counts) = processes.entry(event.process).or_insert((*time, 0_i64, [0, 0]));
            if last != time {
                (*last, *open, *counts) = (*time, (*open + counts[0] - counts[1]).max(0), [0, 0]);
            }
            let is_completion = event.kind != EventType::Invoke;
            *turn = if is_completion { 2 * counts[1] + 1 } else { 2 * (counts[0] + *open) };
            counts[usize::from(is_completion)] += 1;
        }
        // The last completion of a process at a time can wait for all invocations, unless the process goes on.
        all.sort_by_key(|((time, _), turn, ..)| (*time, *turn));
        let mut later = HashMap::new();
        for ((time, _), turn, _, event) in all.iter_mut().rev() {
            if later.insert(event.process, *time) != Some(*time) && event.kind != EventType::Invoke {
                *turn = i64::MAX;
            }
        }
        all.sort_by_key(|((time, _), turn, ..)| (*time, *turn));
        let order = all.iter().map(|(_, _, before, _)| *before as u64).collect();
        (self.positions, self.events) =
            all.into_iter().map(|(position, .., event)| (position, event)).unzip();
        order
    }
}
