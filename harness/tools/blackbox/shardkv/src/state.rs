//! A node's state. The durable part changes only by applying log records of tab-separated fields.

use crate::bugs;
use crate::wal::{self, Wal};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::time::Instant;

pub const SHARDS: usize = 6;
/// The value of a missing key. Writing it deletes the key.
pub const ABSENT: &str = "null";
/// In a prepared transaction, the new value of a key that is locked but not written.
pub const UNCHANGED: &str = "-";
const RECORDS_PER_CHECKPOINT: usize = 500;

pub fn shard_of(key: &str) -> usize {
    wal::hash(key) as usize % SHARDS
}

pub fn number(text: &str) -> usize {
    text.parse().expect("a number")
}

/// Encodes rows as the trailing fields of a record.
pub fn encode_rows<'a>(rows: impl IntoIterator<Item = (&'a String, &'a String)>) -> String {
    rows.into_iter().map(|(key, value)| format!("\t{key}\t{value}")).collect()
}

fn decode_rows(fields: &[&str]) -> HashMap<String, String> {
    fields.chunks(2).map(|row| (row[0].into(), row[1].into())).collect()
}

#[derive(Clone, Copy, Default)]
pub struct Shard {
    /// This node, or the node to which this node last knew the shard to belong.
    pub owner: usize,
    /// Increases with each move, so that a repeated transfer is recognized.
    pub epoch: usize,
    /// The new owner has not yet acknowledged the rows.
    pub outgoing: bool,
    /// New requests must wait because a move is starting. Not durable.
    pub draining: bool,
    /// Where to send requests first. Not durable.
    pub hint: usize,
}

/// A transaction for which this node has voted, and whose outcome it does not know yet.
pub struct Prepared {
    pub rows: HashMap<String, String>,
    pub since: Instant,
}

#[derive(Default)]
pub struct State {
    /// The number of times that this node has started.
    pub boot: usize,
    pub rows: HashMap<String, String>,
    pub shards: [Shard; SHARDS],
    pub prepared: HashMap<String, Prepared>,
    /// Committed transactions that some participant has not acknowledged, with their participants.
    pub decided: HashMap<String, String>,
    /// The sequence number and results of each session's latest write.
    pub sessions: HashMap<String, (usize, String)>,

    // The remaining fields are not durable.
    pub locks: HashSet<String>,
    /// For each key, the nodes that may cache it, and until when.
    pub leases: HashMap<String, HashMap<usize, Instant>>,
    /// Transactions that this node is coordinating now.
    pub active: HashSet<String>,
    pub moves_started: usize,
    last_id: usize,
    node: usize,
    directory: PathBuf,
    wal: Option<Wal>,
}

impl State {
    /// Replays the log, and replaces it with a checkpoint.
    pub fn recover(node: usize, cluster_size: usize, directory: &Path) -> State {
        let mut state = State { node, directory: directory.into(), ..State::default() };
        for (index, shard) in state.shards.iter_mut().enumerate() {
            shard.owner = index % cluster_size;
            shard.hint = shard.owner;
        }
        let records = wal::read(directory);
        state.replay(&records);
        // BUG recovery-forgets-locks: other transactions can use the keys of one that is in doubt.
        if bugs::enabled("recovery-forgets-locks") {
            state.locks.clear();
        }
        eprintln!("INFO recovered {} records, {} transactions in doubt", records.len(), state.prepared.len());
        state.boot += 1;
        state.checkpoint();
        state
    }

    fn replay(&mut self, records: &[String]) {
        let mut checkpointed = HashMap::new();
        for record in records {
            self.apply(record);
            // BUG lost-tombstone: a replayed delete does not hide the row in the checkpoint.
            if bugs::enabled("lost-tombstone") && record.starts_with("boot") {
                checkpointed = self.rows.clone();
            }
        }
        for (key, value) in checkpointed {
            if self.owns(&key) {
                self.rows.entry(key).or_insert(value);
            }
        }
    }

    /// An identifier that is unique in the cluster and begins with this node's index.
    pub fn new_id(&mut self) -> String {
        self.last_id += 1;
        format!("{}.{}.{}", self.node, self.boot, self.last_id)
    }

    pub fn owns(&self, key: &str) -> bool {
        self.shards[shard_of(key)].owner == self.node
    }

    pub fn get(&self, key: &str) -> &str {
        self.rows.get(key).map_or(ABSENT, String::as_str)
    }

    /// Makes a record durable, and applies it.
    pub fn log(&mut self, record: &str) {
        self.append(record, true);
    }

    /// Writes a record, and applies it. Without `sync`, a power loss can undo it.
    pub fn append(&mut self, record: &str, sync: bool) {
        let wal = self.wal.as_mut().expect("an open log");
        wal.append(record, sync);
        let full = wal.appended >= RECORDS_PER_CHECKPOINT;
        self.apply(record);
        if full {
            self.checkpoint();
        }
    }

    /// Replaces the log with records that rebuild the current state. The last of them is `boot`.
    fn checkpoint(&mut self) {
        eprintln!("INFO writing a checkpoint of {} rows", self.rows.len());
        let mut records = Vec::new();
        for (index, Shard { owner, epoch, outgoing, .. }) in self.shards.iter().enumerate() {
            records.push(format!("shard\t{index}\t{owner}\t{epoch}\t{outgoing}"));
        }
        records.extend(self.rows.iter().map(|(key, value)| format!("row\t{key}\t{value}")));
        records.extend(self.decided.iter().map(|(id, nodes)| format!("decide\t{id}\t{nodes}")));
        for (session, (sequence, results)) in &self.sessions {
            records.push(format!("write\t{session}\t{sequence}\t{results}"));
        }
        // BUG checkpoint-omits-prepared: after a restart, the node cannot commit what it has voted for.
        if !bugs::enabled("checkpoint-omits-prepared") {
            for (id, prepared) in &self.prepared {
                records.push(format!("prepare\t{id}{}", encode_rows(&prepared.rows)));
            }
        }
        records.push(format!("boot\t{}", self.boot));
        self.wal = Some(Wal::create(&self.directory, &records));
    }

    fn apply(&mut self, record: &str) {
        match record.split('\t').collect::<Vec<_>>()[..] {
            ["boot", boot] => self.boot = number(boot),
            ["row", key, value] => self.put(key, value),
            ["write", session, sequence, results, ref rows @ ..] => {
                self.sessions.insert(session.into(), (number(sequence), results.into()));
                for row in rows.chunks(2) {
                    self.put(row[0], row[1]);
                }
            }
            ["prepare", id, ref rows @ ..] => {
                let rows = decode_rows(rows);
                self.locks.extend(rows.keys().cloned());
                self.prepared.insert(id.into(), Prepared { rows, since: Instant::now() });
            }
            ["commit", id] => self.finish(id, true),
            ["abort", id] => self.finish(id, false),
            ["decide", id, nodes] => {
                self.decided.insert(id.into(), nodes.into());
            }
            ["forget", id] => {
                self.decided.remove(id);
            }
            ["shard", shard, owner, epoch, outgoing] => {
                self.assign(number(shard), number(owner), number(epoch), outgoing == "true");
            }
            ["install", shard, epoch, ref rows @ ..] => {
                let shard = number(shard);
                self.drop_rows(shard);
                self.rows.extend(decode_rows(rows));
                self.assign(shard, self.node, number(epoch), false);
            }
            ["release", shard] => {
                self.drop_rows(number(shard));
                self.shards[number(shard)].outgoing = false;
            }
            _ => panic!("unknown record {record:.80}"),
        }
    }

    /// Releases the locks of a prepared transaction, and applies its writes if it has committed.
    fn finish(&mut self, id: &str, commit: bool) {
        let Some(prepared) = self.prepared.remove(id) else { return };
        for (key, value) in prepared.rows {
            self.locks.remove(&key);
            if commit {
                self.put(&key, &value);
            }
        }
    }

    fn put(&mut self, key: &str, value: &str) {
        if value == ABSENT {
            self.rows.remove(key);
        } else if value != UNCHANGED {
            self.rows.insert(key.into(), value.into());
        }
    }

    fn assign(&mut self, shard: usize, owner: usize, epoch: usize, outgoing: bool) {
        self.shards[shard] = Shard { owner, epoch, outgoing, draining: false, hint: owner };
    }

    fn drop_rows(&mut self, shard: usize) {
        // BUG orphan-rows: old rows stay, and reappear if they were deleted before the shard moves back.
        if !bugs::enabled("orphan-rows") {
            self.rows.retain(|key, _| shard_of(key) != shard);
        }
    }
}
