//! The cost of checking a strict serializable history, by its size. It prints a row of a table, or writes the history.
//!
//! ```sh
//! cargo run --release -p ordalia-benches --example cost -- append|w TRANSACTIONS [FILE.jsonl]
//! cargo run --release -p ordalia-benches --example cost -- plume OPERATIONS FILE.txt
//! cargo run --release -p ordalia-benches --example cost -- check LEVEL FILE
//! ```
//!
//! `plume` writes a serial history in the format of Plume and AWDIT. `check` reads and checks a file as `ordalia check` does.

#![allow(clippy::print_stdout)]

use std::error::Error;
use std::io::Write;
use std::path::Path;
use std::time::Instant;

use ordalia_checker::transactions::{Analysis, Level, TransactionHistoryBuilder};
use ordalia_history::verdict::Budget;
use ordalia_history::{
    Event, EventType, HistoryFileWriter, ImportOptions, Process, StreamItem, Value, jsonl,
};
use rand::{RngExt, SeedableRng};
use serde_json::json;

/// As in Elle's generator: 1 to 4 operations on 10 keys with 32 writes each. There are 10 processes.
fn events(verb: &str, count: usize) -> impl Iterator<Item = Event> {
    let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(1);
    let mut keys: Vec<(u64, u64)> = (0..10).map(|key| (key, 0)).collect();
    let mut open = vec![None; 10];
    (0..2 * count as u64).map(move |index| {
        let process = rng.random_range(0..10);
        let length = rng.random_range(1..=4);
        let op = |_| {
            let (key, written) = &mut keys[rng.random_range(0..10)];
            (*key, *written) = if *written == 32 { (*key + 10, 0) } else { (*key, *written) };
            match rng.random_bool(0.5) {
                true if verb == "w" => json!(["r", key, written.checked_sub(1)]),
                true => json!(["r", key, (0..*written).collect::<Value>()]),
                false => json!([verb, key, std::mem::replace(written, *written + 1)]),
            }
        };
        let (kind, value) = match open[process].take() {
            Some(ops) => (EventType::Ok, Value::Array(ops)),
            None => {
                let ops: &Vec<Value> = open[process].insert((0..length).map(op).collect());
                (
                    EventType::Invoke,
                    ops.iter()
                        .map(|op| if op[0] == "r" { json!(["r", op[1], null]) } else { op.clone() })
                        .collect(),
                )
            }
        };
        Event::new(index, index * 1000, Process::Client(process as u64), kind, "txn".into(), value)
    })
}

/// Transactions of 8 operations, half of them writes, in 100 sessions and on 10,000 keys.
fn write_plume(operations: usize, file: &Path) -> Result<(), Box<dyn Error>> {
    let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(1);
    let mut sink = HistoryFileWriter::create(file)?;
    let mut values = vec![0; 10_000];
    for txn in 0..operations / 8 {
        let session = rng.random_range(0..100);
        for _ in 0..8 {
            let key = rng.random_range(0..values.len());
            let is_write = rng.random_bool(0.5);
            values[key] += u64::from(is_write);
            writeln!(sink, "{}({key},{},{session},{txn})", if is_write { 'w' } else { 'r' }, values[key])?;
        }
    }
    Ok(sink.finish()?)
}

fn check(level: Level, file: &Path) -> Result<(), Box<dyn Error>> {
    let mut builder = TransactionHistoryBuilder::default();
    let begun = Instant::now();
    let recorded = ImportOptions::default().stream(file, &mut |streamed| {
        match streamed {
            StreamItem::Event(event) => builder.push(event),
            StreamItem::MicroOps(event, steps) => builder.push_micro_ops(event, steps),
            StreamItem::Txn(txn) => builder.push_session(txn),
        }
        .map_err(Into::into)
    })?;
    let history = builder.finish();
    let read = begun.elapsed();
    let level = if recorded.format.has_only_sessions() { level.with_sessions() } else { level };
    let verdict = Analysis::new(&history, level, &Budget::default()).judgement().valid;
    println!("{verdict}: read in {read:.2?}, checked in {:.2?}", begun.elapsed() - read);
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [verb, count, file @ ..] = &args[..] else { return Err("expected append or w, and a number".into()) };
    match (verb.as_str(), file) {
        ("plume", [file]) => return write_plume(count.parse()?, file.as_ref()),
        ("check", [file]) => return check(count.parse()?, file.as_ref()),
        _ => {}
    }
    let events = events(verb, count.parse()?);
    let mut builder = TransactionHistoryBuilder::default();
    if let [file] = file {
        let mut sink = HistoryFileWriter::create(file.as_ref())?;
        for event in events {
            jsonl::write_event(&mut sink, &event)?;
        }
        return Ok(sink.finish()?);
    }
    for event in events {
        builder.push(event)?;
    }
    let history = builder.finish();
    let begun = Instant::now();
    let verdict = Analysis::new(&history, Level::STRICT, &Budget::default()).judgement().valid;
    let took = begun.elapsed();
    let status = std::fs::read_to_string("/proc/self/status")?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or_default().trim();
    println!("| {} | {count} | {verdict} | {took:.2?} | {peak} |", history.model());
    Ok(())
}
