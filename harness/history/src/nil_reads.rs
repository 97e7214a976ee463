//! Reads of nil in the formats of Jepsen, from registers that have another initial value.
//!
//! Knossos accepts a read of nil in every state, and its own histories rely on this: they begin with such reads although the
//! initial value is 0, because the register is created by its first write. After that write, a read of nil has found the data
//! gone. So only the earlier reads count as unknown.

use std::collections::HashMap;

use serde_json::{Map, Value};

use crate::{Event, EventType, Format, LoadedHistory, OpError, PackedEvents, Process, RecordDropReason};

/// The key of an object, and the name of a register within it if it has several.
type Register = (Option<Value>, Option<String>);

/// An invocation: its time, its process and its key.
struct Invocation {
    time: u64,
    process: Process,
    key: Option<Value>,
}

/// For each register, the time and process of the first completion that shows it was written.
#[derive(Default)]
struct FirstWrites(HashMap<Register, (u64, Process)>);

impl FirstWrites {
    fn add(&mut self, invocation: &Invocation, name: Option<String>, completed: u64) {
        self.0.entry((invocation.key.clone(), name)).or_insert((completed, invocation.process));
    }

    /// Whether a register was written before an invocation. Equal times order only the events of one process.
    fn is_before(&self, invocation: &Invocation, name: Option<String>) -> bool {
        let first = self.0.get(&(invocation.key.clone(), name));
        first.is_some_and(|(time, process)| *time < invocation.time || *process == invocation.process)
    }

    /// Notes the registers that the steps of a transaction show as written, and removes its reads of nil from the others that
    /// have an initial value. Returns the number of these reads.
    fn add_steps(
        &mut self,
        invocation: &Invocation,
        event: &mut Event,
        initial: &Map<String, Value>,
    ) -> usize {
        let Value::Array(steps) = &mut event.value else {
            return 0;
        };
        let count = steps.len();
        let mut first_writes = Vec::new();
        steps.retain(|step| {
            let name = step[1].as_str().map_or_else(|| step[1].to_string(), str::to_owned);
            let first = initial.get(&name).unwrap_or(&Value::Null);
            let is_read = step[0] == "read" || step[0] == "r";
            if is_read && step[2].is_null() {
                return first.is_null()
                    || first_writes.contains(&name)
                    || self.is_before(invocation, Some(name));
            }
            if !is_read || step[2] != *first {
                first_writes.push(name);
            }
            true
        });
        for name in first_writes {
            self.add(invocation, Some(name), event.time);
        }
        count - steps.len()
    }
}

fn is_read_of_nil(event: &Event) -> bool {
    event.kind == EventType::Ok && event.f == "read" && event.value.is_null()
}

/// Whether an operation that is ok shows that its register was written.
fn shows_write(event: &Event, initial: &Value) -> bool {
    match event.f.as_str() {
        "read" | "get" => !event.value.is_null() && event.value != *initial,
        "cas" => event.value != false,
        _ => true,
    }
}

impl LoadedHistory {
    /// Marks nil reads as indeterminate if the initial value is not nil and there is no evidence that the
    /// register had been written. These reads become `info` with a `value-unknown` error. If `initial` is an
    /// object of registers, they are also removed from transactions. Returns the number of affected reads,
    /// which callers should report.
    ///
    /// This applies only to Jepsen's formats. In all other formats, a nil read is always an observation.
    pub fn forget_unknown_reads(&mut self, initial: &Value) -> usize {
        if !self.has_unknown_nil(initial) {
            return 0;
        }
        let mut open: HashMap<Process, Invocation> = HashMap::new();
        let mut first_writes = FirstWrites::default();
        let mut reads = 0;
        let mut steps = 0;
        for event in &mut self.events {
            if event.kind == EventType::Invoke {
                let invocation =
                    Invocation { time: event.time, process: event.process, key: event.key.clone() };
                open.insert(event.process, invocation);
                continue;
            }
            let Some(mut invocation) = open.remove(&event.process) else { continue };
            if event.kind != EventType::Ok {
                continue;
            }
            invocation.key = invocation.key.or_else(|| event.key.clone());
            if let Value::Object(registers) = initial {
                steps += first_writes.add_steps(&invocation, event, registers);
            }
            if is_read_of_nil(event) && !first_writes.is_before(&invocation, None) {
                event.kind = EventType::Info;
                event.error = Some(OpError::new("value-unknown"));
                reads += 1;
            } else if shows_write(event, initial) {
                first_writes.add(&invocation, None, event.time);
            }
        }
        self.reading.drop_records(RecordDropReason::NilRead, reads as u64);
        reads + steps
    }

    /// Returns whether [`Self::forget_unknown_reads`] might change the given events.
    pub fn may_have_unknown_reads(&self, events: &PackedEvents, initial: &Value) -> bool {
        self.has_unknown_nil(initial) && (initial.is_object() || events.find(&mut is_read_of_nil).is_some())
    }

    fn has_unknown_nil(&self, initial: &Value) -> bool {
        matches!(self.format, Format::Edn | Format::Jepsen) && !initial.is_null()
    }
}
