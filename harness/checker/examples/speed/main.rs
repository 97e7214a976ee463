//! Measures how fast histories of one cas-register are decided, and how much memory that takes.
//!
//! The clients are saturated: each begins its next operation as soon as one completes. In an illegal history
//! one read, after nine tenths of the history, returns a value that was never written, or one that was
//! overwritten some time before. Usage: `cargo run --release -p ordalia-checker --example speed -- [ROW]
//! [ALGORITHM,…] [DIRECTORY]`. ROW is a part of the name of the rows. The peak memory of the process is printed
//! after each row, so run a row alone to see its own. With DIRECTORY the histories are written there as JSON
//! Lines and not checked, so that other checkers can check the same ones.

#![allow(clippy::print_stdout, clippy::unwrap_used, reason = "a program for developers")]

mod histories;

use std::fs::File;
use std::io::BufWriter;
use std::path::Path;
use std::time::{Duration, Instant};

use ordalia_checker::Budget;
use ordalia_checker::linearizable::{BudgetTracker, Finding, Task, ValueId, Values, algorithm};
use ordalia_checker::models::{Register, RegisterOp};
use ordalia_history::{Event, EventType, OpError, Process, jsonl};
use serde_json::{Value, json};

use crate::histories::{Row, generate, rows};

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let only = args.get(1).map_or("", String::as_str);
    let algorithms = args.get(2).map_or("auto", String::as_str);
    for row in rows().into_iter().filter(|row| row.name.contains(only)) {
        let (task, values) = generate(7, &row);
        match args.get(3) {
            Some(directory) => write(
                &task,
                &values,
                &Path::new(directory).join(format!("{}.jsonl", row.name.replace(' ', "-"))),
            ),
            None => algorithms.split(',').for_each(|algorithm| measure(&row, &task, algorithm)),
        }
    }
}

/// Writes a history; each call has its own process.
fn write(task: &Task<Register>, values: &Values, path: &Path) {
    let mut events: Vec<(u64, Event)> = Vec::new();
    for (process, call) in task.calls.iter().enumerate() {
        let value = |id: ValueId| values.value(id).clone();
        let (f, asked, answer) = match call.op {
            RegisterOp::Read(seen) => ("read", Value::Null, value(seen)),
            RegisterOp::Write(written) => ("write", value(written), value(written)),
            RegisterOp::Cas(from, to) | RegisterOp::Refused(from, to) => {
                ("cas", json!([value(from), value(to)]), json!([value(from), value(to)]))
            }
        };
        let refused = matches!(call.op, RegisterOp::Refused(..));
        let mut event = |index: u64, kind: EventType, value: Value, error: Option<OpError>| {
            let (process, f) = (Process::Client(process as u64), f.into());
            let (key, node, intended) = (None, None, None);
            events.push((
                index,
                Event { index, time: index, process, kind, f, key, value, error, node, intended },
            ));
        };
        event(call.invoke, EventType::Invoke, asked, None);
        match call.complete {
            Some(end) if refused => {
                event(end, EventType::Fail, answer, Some(OpError::new("precondition-failed")))
            }
            Some(end) => event(end, EventType::Ok, answer, None),
            None => {}
        }
    }
    events.sort_by_key(|(index, _)| *index);
    let mut out = BufWriter::new(File::create(path).unwrap());
    for (at, (_, event)) in events.into_iter().enumerate() {
        jsonl::write_event(&mut out, &Event { index: at as u64, ..event }).unwrap();
    }
}

fn measure(row: &Row, task: &Task<Register>, name: &str) {
    let model = Register::with_cas(Value::Null);
    let search = algorithm(&model, name).unwrap();
    let tracker = BudgetTracker::new(&Budget { time: Duration::from_secs(20), memory_bytes: 2 << 30 });
    let (cpu, wall) = (cpu(), Instant::now());
    let found = search.search(&model, task, &tracker);
    let (cpu, wall) = (self::cpu() - cpu, wall.elapsed());
    let verdict = match found {
        Finding::Linearizable { .. } => "legal".into(),
        Finding::NotLinearizable(counterexample) => format!("illegal at {}", counterexample.stuck),
        Finding::Exhausted { limit, placed, .. } => format!("{limit} after {placed}"),
    };
    println!(
        "{:28} {name:9} {:9.1} ms of one core, {:9.1} ms passed, {:9.0} operations/s, peak {}: {verdict}",
        row.name,
        cpu.as_secs_f64() * 1e3,
        wall.as_secs_f64() * 1e3,
        row.count as f64 / cpu.as_secs_f64(),
        peak()
    );
}

/// The processor time of this thread, if the system reports it; it has a resolution of a few milliseconds.
fn cpu() -> Duration {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    Duration::from_nanos(text.split(' ').next().and_then(|ns| ns.parse().ok()).unwrap_or(0))
}

/// The peak memory of the process, if the system reports it.
fn peak() -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.unwrap_or("unknown").trim().to_owned()
}
