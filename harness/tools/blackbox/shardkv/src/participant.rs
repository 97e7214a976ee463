//! The owner's side of a request: locking, evaluation, and the participant's role in two-phase commit.

use crate::state::{ABSENT, State, UNCHANGED, encode_rows, number, shard_of};
use crate::{Node, bugs, cache, json};
use std::collections::HashMap;
use std::sync::MutexGuard;
use std::time::{Duration, Instant};

const LOCK_WAIT: Duration = Duration::from_millis(100);
const IN_DOUBT_AFTER: Duration = Duration::from_millis(200);

/// A kind (`r`, `w`, `append` or `cas`), a key and an argument.
pub type Step<'a> = [&'a str; 3];
/// A result, or a refusal that guarantees that this message had no effect.
pub type Reply<T = String> = Result<T, String>;

/// Returns a JSON array with each step's result, and the new value of every key.
fn evaluate(state: &State, steps: &[Step]) -> Reply<(String, HashMap<String, String>)> {
    let mut rows: HashMap<String, String> = HashMap::new();
    let mut results = Vec::new();
    for &[kind, key, argument] in steps {
        let row = rows.entry(key.into()).or_insert(UNCHANGED.into());
        let current = if row == UNCHANGED { state.get(key) } else { row.as_str() };
        results.push(if kind == "r" { current } else { ABSENT }.to_string());
        *row = match (kind, current) {
            ("r", _) => continue,
            ("w", _) => argument.into(),
            ("append", ABSENT) => format!("[{argument}]"),
            ("append", list) => format!("{},{argument}]", &list[..list.len() - 1]),
            ("cas", ABSENT) => return Err("absent".into()),
            ("cas", _) => match json::items(argument)[..] {
                [from, to] if from == current => to.into(),
                _ => return Err("mismatch".into()),
            },
            _ => return Err("malformed".into()),
        };
    }
    Ok((format!("[{}]", results.join(",")), rows))
}

impl Node {
    /// Handles a message of tab-separated fields from any node.
    pub fn handle(&self, message: &str) -> Reply {
        match message.split('\t').collect::<Vec<_>>()[..] {
            ["execute", session, sequence, ref steps @ ..] => {
                self.execute(session, number(sequence), steps.as_chunks().0)
            }
            ["prepare", id, ref steps @ ..] => self.prepare(id, steps.as_chunks().0),
            [outcome @ ("commit" | "abort"), id] => self.finish(id, outcome),
            ["outcome", id] => Ok(self.outcome(id).into()),
            ["lease", holder, key] => self.grant_lease(number(holder), key),
            ["invalidate", key] => self.cache.invalidate(key),
            ["install", shard, epoch, ..] => self.install(number(shard), number(epoch), message),
            _ => Err("malformed".into()),
        }
    }

    /// Waits until this node may use every key, and no other node caches a key that will be written.
    fn admit(&self, steps: &[Step]) -> Reply<MutexGuard<'_, State>> {
        let keys = || steps.iter().map(|step| step[1]);
        let blocked = |state: &mut State| {
            keys().any(|key| state.locks.contains(key) || state.shards[shard_of(key)].draining)
        };
        let (mut state, _) = self.unlocked.wait_timeout_while(self.state(), LOCK_WAIT, blocked).unwrap();
        if let Some(shard) = keys().find(|key| !state.owns(key)).map(shard_of) {
            return Err(format!("moved {shard} {}", state.shards[shard].owner));
        }
        if blocked(&mut state) {
            return Err("locked".into());
        }
        let written = steps.iter().filter(|step| step[0] != "r").map(|step| step[1]);
        let leases: Vec<_> = written.filter_map(|key| state.leases.remove_entry(key)).collect();
        if !leases.is_empty() {
            // The keys stay locked while the mutex is released for the calls.
            state.locks.extend(keys().map(String::from));
            drop(state);
            self.revoke(leases);
            state = self.state();
            state.locks.retain(|locked| keys().all(|key| key != locked));
            self.unlocked.notify_all();
        }
        Ok(state)
    }

    /// Runs a transaction whose keys all belong to this node, at most once.
    fn execute(&self, session: &str, sequence: usize, steps: &[Step]) -> Reply {
        let mut state = self.admit(steps)?;
        let latest = state.sessions.get(session).filter(|(latest, _)| *latest >= sequence);
        // BUG duplicate-retry: a retry is not recognized, so it runs again.
        if let Some((latest, results)) = latest
            && !bugs::enabled("duplicate-retry")
        {
            return if *latest == sequence { Ok(results.clone()) } else { Err("superseded".into()) };
        }
        let (results, rows) = evaluate(&state, steps)?;
        if rows.values().any(|value| value != UNCHANGED) {
            state.log(&format!("write\t{session}\t{sequence}\t{results}{}", encode_rows(&rows)));
        }
        Ok(results)
    }

    /// Votes to commit: evaluates the steps, locks their keys, and logs the new values.
    fn prepare(&self, id: &str, steps: &[Step]) -> Reply {
        let mut state = self.admit(steps)?;
        let (results, mut rows) = evaluate(&state, steps)?;
        // BUG absent-key-unlocked: a key that was read as missing can be written before the commit.
        if bugs::enabled("absent-key-unlocked") {
            rows.retain(|key, value| value != UNCHANGED || state.get(key) != ABSENT);
        }
        state.log(&format!("prepare\t{id}{}", encode_rows(&rows)));
        Ok(results)
    }

    /// Commits or aborts a transaction, unless that has already happened.
    fn finish(&self, id: &str, outcome: &str) -> Reply {
        let mut state = self.state();
        if state.prepared.contains_key(id) {
            state.log(&format!("{outcome}\t{id}"));
            self.unlocked.notify_all();
        }
        Ok(String::new())
    }

    /// Returns the value of a key, which the holder may cache until the lease expires.
    fn grant_lease(&self, holder: usize, key: &str) -> Reply {
        let mut state = self.admit(&[["r", key, ABSENT]])?;
        state.leases.entry(key.into()).or_default().insert(holder, Instant::now() + cache::LEASE);
        Ok(state.get(key).into())
    }

    /// Asks the coordinators about transactions that have been prepared for a long time.
    pub fn resolve_in_doubt(&self) {
        let state = self.state();
        let old = state.prepared.iter().filter(|(_, prepared)| prepared.since.elapsed() > IN_DOUBT_AFTER);
        let ids: Vec<String> = old.map(|(id, _)| id.clone()).collect();
        drop(state);
        for id in ids {
            let coordinator = number(id.split('.').next().unwrap());
            let reply = self.call(coordinator, &format!("outcome\t{id}"));
            if let Ok(outcome @ ("commit" | "abort")) = reply.as_deref() {
                eprintln!("INFO resolved in-doubt transaction {id}: {outcome}");
                let _ = self.finish(&id, outcome);
            }
        }
    }
}
