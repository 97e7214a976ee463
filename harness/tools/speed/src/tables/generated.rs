//! The rows with generated histories.

use std::fs;
use std::path::Path;

use clap::ValueEnum;

use super::table::Table;
use crate::histories::{self, Kind, Shape};
use crate::programs::{Property, Verdict};

/// The length of each history of the grid.
const OPERATIONS: u64 = 5_000;

/// Measures every combination of model, clients, crashes and values, without and with a stale read.
pub(super) fn grid(mut table: Table, seed: u64, directory: &Path) -> anyhow::Result<Table> {
    for &kind in Kind::value_variants() {
        for shape in shapes(kind, seed) {
            objects(&mut table, "", &shape, directory)?;
        }
    }
    Ok(table)
}

/// The histories of one model in the grid.
fn shapes(kind: Kind, seed: u64) -> Vec<Shape> {
    let all_values: &[Option<u64>] = if kind.has_values() { &[Some(5), None] } else { &[None] };
    let mut shapes = Vec::new();
    for &values in all_values {
        for clients in [5, 20, 100] {
            for crashed in [0, 2, 10] {
                let valid =
                    Shape { kind, operations: OPERATIONS, clients, crashed, values, stale: false, seed };
                shapes.push(valid);
                if kind.has_stale_read() {
                    shapes.push(Shape { stale: true, ..valid });
                }
            }
        }
    }
    shapes
}

/// Measures the most common models at each power of ten, with a concurrency at which Porcupine decides many of the histories.
pub(super) fn sizes(mut table: Table, seed: u64, directory: &Path) -> anyhow::Result<Table> {
    for kind in [Kind::CasRegister, Kind::Kv, Kind::MultiRegister, Kind::FifoQueue, Kind::UnorderedQueue] {
        for operations in [100, 1_000, 10_000, 100_000, 1_000_000] {
            for stale in [false, true] {
                let shape = Shape { kind, operations, clients: 5, crashed: 0, values: None, stale, seed };
                objects(&mut table, &format!("{operations} operations, "), &shape, directory)?;
            }
        }
    }
    Ok(table)
}

/// Measures histories with millions of operations.
pub(super) fn large(mut table: Table, seed: u64, directory: &Path) -> anyhow::Result<Table> {
    for (size, operations, values) in
        [("1M", 1_000_000, Some(5)), ("1M", 1_000_000, None), ("10M", 10_000_000, Some(5))]
    {
        let shape =
            Shape { kind: Kind::CasRegister, operations, clients: 5, crashed: 0, values, stale: false, seed };
        objects(&mut table, &format!("{size} operations, "), &shape, directory)?;
    }
    for (name, file, level) in [
        ("list-append, JSON Lines", "history.jsonl", "strict-serializable"),
        ("list-append, EDN", "history.edn", "strict-serializable"),
        ("reads and writes, Plume's format", "history.txt", "read-committed"),
    ] {
        let file = directory.join(file);
        histories::transactions(1_000_000, &file)?;
        let row = table.measure(Property::Level(level), &file, Verdict::Valid)?;
        table.add(&format!("1M transactions, {name}, {level}"), vec![row]);
        fs::remove_file(file)?;
    }
    Ok(table)
}

/// Measures the weak isolation levels, on histories that violate the stronger ones.
pub(super) fn weak(mut table: Table, directory: &Path) -> anyhow::Result<Table> {
    let file = directory.join("history.txt");
    for thousands in [20, 40] {
        histories::causal_transactions(thousands * 1_000, &file)?;
        for level in ["read-committed", "read-atomic", "causal"] {
            let row = table.measure(Property::Level(level), &file, Verdict::Valid)?;
            table.add(&format!("{thousands},000 transactions, {level}"), vec![row]);
        }
    }
    Ok(table)
}

fn objects(table: &mut Table, size: &str, shape: &Shape, directory: &Path) -> anyhow::Result<()> {
    let file = directory.join("history.jsonl");
    let model = shape.kind.model();
    histories::objects(shape, &file)?;
    let values = shape.values.map_or("unique".to_owned(), |values| values.to_string());
    let name =
        format!("{size}{model}, {values} values, {} clients, {} % crashed", shape.clients, shape.crashed);
    let expected = if shape.stale { Verdict::Invalid } else { Verdict::Valid };
    let row = table.measure(Property::Model(&model), &file, expected)?;
    table.add(&name, vec![row]);
    Ok(())
}
