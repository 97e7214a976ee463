//! Histories of transactions. Each transaction takes effect when it is invoked, so all but [`stale_snapshots`] are strict serializable.

use std::fmt::Write as _;
use std::io::{self, Write};

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

const PROCESSES: usize = 10;

/// As in the generator of Elle, ten keys are in use at a time, and each is replaced after 32 appends.
const KEYS: usize = 10;
const APPENDS: u64 = 32;

/// The number of keys of a history of reads and writes.
const REGISTERS: usize = 10_000;

/// The spelling of a list-append history.
#[derive(Clone, Copy)]
pub(super) struct Format {
    /// What stands before and after a name.
    quotes: [&'static str; 2],
    /// What stands between the name of a field and its value.
    colon: &'static str,
    comma: &'static str,
    null: &'static str,
}

impl Format {
    pub(super) const JSONL: Self = Self { quotes: ["\"", "\""], colon: ":", comma: ",", null: "null" };
    pub(super) const EDN: Self = Self { quotes: [":", ""], colon: " ", comma: " ", null: "nil" };

    fn name(self, name: &str) -> String {
        [self.quotes[0], name, self.quotes[1]].concat()
    }
}

/// The lists that are in use.
struct Lists {
    format: Format,
    rng: ChaCha8Rng,
    /// For each list its key, its length, and its elements as text.
    lists: Vec<(usize, u64, String)>,
}

impl Lists {
    /// Executes a random transaction of one to four steps. Returns its steps as they are invoked and as they complete.
    fn transaction(&mut self) -> [String; 2] {
        let Format { quotes: [open, close], comma, null, .. } = self.format;
        let mut invoked = String::new();
        let mut completed = String::new();
        for step in 0..self.rng.random_range(1..=4) {
            let before = if step == 0 { "" } else { comma };
            let (key, length, text) = &mut self.lists[self.rng.random_range(0..KEYS)];
            if *length == APPENDS {
                *key += KEYS;
                *length = 0;
                *text = String::new();
            }
            // Writing to a string cannot fail.
            if self.rng.random_bool(0.5) {
                let _ = write!(invoked, "{before}[{open}r{close}{comma}{key}{comma}{null}]");
                let _ = write!(completed, "{before}[{open}r{close}{comma}{key}{comma}[{text}]]");
                continue;
            }
            *length += 1;
            let _ = write!(text, "{}{length}", if *length == 1 { "" } else { comma });
            let append = format!("{before}[{open}append{close}{comma}{key}{comma}{length}]");
            invoked += &append;
            completed += &append;
        }
        [invoked, completed]
    }
}

/// Writes a list-append history.
pub(super) fn list_append(count: u64, format: Format, out: &mut dyn Write) -> io::Result<()> {
    let lists = (0..KEYS).map(|key| (key, 0, String::new())).collect();
    let mut lists = Lists { format, rng: ChaCha8Rng::seed_from_u64(1), lists };
    let field = |name| [format.comma, &format.name(name), format.colon].concat();
    let [time, process, kind, f, value] = ["time", "process", "type", "f", "value"].map(field);
    let [first, invoke, ok, txn] = ["index", "invoke", "ok", "txn"].map(|name| format.name(name));
    let mut pending: [Option<String>; PROCESSES] = Default::default();
    let mut index = 0;
    let mut invoked = 0;
    while index < 2 * count {
        let client = lists.rng.random_range(0..PROCESSES);
        let (outcome, steps) = match pending[client].take() {
            Some(steps) => (&ok, steps),
            None if invoked == count => continue,
            None => {
                let [steps, completed] = lists.transaction();
                (pending[client], invoked) = (Some(completed), invoked + 1);
                (&invoke, steps)
            }
        };
        write!(out, "{{{first}{}{index}{time}{}{process}{client}", format.colon, index * 1_000)?;
        writeln!(out, "{kind}{outcome}{f}{txn}{value}[{steps}]}}")?;
        index += 1;
    }
    Ok(())
}

/// Writes transactions of one to eight reads and writes in the format of Plume. Each key begins with 0.
pub(super) fn registers(count: u64, out: &mut dyn Write) -> io::Result<()> {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut values = vec![0_u64; REGISTERS];
    for transaction in 0..count {
        let session = rng.random_range(0..PROCESSES);
        for _ in 0..rng.random_range(1..=8) {
            let key = rng.random_range(0..REGISTERS);
            let is_write = rng.random_bool(0.5);
            values[key] += u64::from(is_write);
            writeln!(
                out,
                "{}({key},{},{session},{transaction})",
                if is_write { 'w' } else { 'r' },
                values[key]
            )?;
        }
    }
    Ok(())
}

/// Writes a causal history that is not serializable, in the format of Plume. Each transaction reads from a recent snapshot.
pub(super) fn stale_snapshots(count: usize, out: &mut dyn Write) -> io::Result<()> {
    const SESSIONS: usize = 100;
    const KEYS: usize = 1_000;
    const STEPS: usize = 6;
    const MAX_LAG: usize = 50;

    let mut rng = ChaCha8Rng::seed_from_u64(1);
    // A transaction writes its own number, and a snapshot is the number of the last transaction in it.
    let mut writers = vec![Vec::new(); KEYS];
    let mut oldest_snapshots = [0; SESSIONS];
    for transaction in 1..=count {
        let session = rng.random_range(0..SESSIONS);
        let snapshot =
            transaction.saturating_sub(rng.random_range(1..=MAX_LAG)).max(oldest_snapshots[session]);
        oldest_snapshots[session] = snapshot;
        for key in rand::seq::index::sample(&mut rng, KEYS, STEPS) {
            if rng.random_bool(0.6) {
                let value = writers[key].iter().rfind(|writer| **writer <= snapshot).unwrap_or(&0);
                writeln!(out, "r({key},{value},{session},{transaction})")?;
            } else {
                writers[key].push(transaction);
                oldest_snapshots[session] = transaction;
                writeln!(out, "w({key},{transaction},{session},{transaction})")?;
            }
        }
    }
    Ok(())
}
