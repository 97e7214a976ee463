//! Online shard moves: drain, log the handoff, send the rows until they are acknowledged, and release them.

use crate::participant::Reply;
use crate::state::{SHARDS, Shard, State, encode_rows, shard_of};
use crate::{Node, bugs};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

const DRAIN_WAIT: Duration = Duration::from_millis(300);

/// Returns one of the choices at random.
fn choose(choices: impl Iterator<Item = usize>) -> Option<usize> {
    let random = RandomState::new();
    choices.min_by_key(|choice| random.hash_one(choice))
}

/// Returns true if a key of the shard is locked.
fn is_in_use(state: &State, shard: usize) -> bool {
    let is_prepared = |key| state.prepared.values().any(|prepared| prepared.rows.contains_key(key));
    // BUG move-ignores-prepared: the shard moves without the writes that a transaction will commit.
    let is_ignored = |key| bugs::enabled("move-ignores-prepared") && is_prepared(key);
    state.locks.iter().any(|key| shard_of(key) == shard && !is_ignored(key))
}

impl Node {
    /// Moves one of this node's shards to another node. Both are chosen at random.
    pub fn move_shard(&self) -> Reply {
        let mut state = self.state();
        let movable = |&shard: &usize| state.shards[shard].owner == self.id && !state.shards[shard].draining;
        let shard = choose((0..SHARDS).filter(movable)).ok_or("no shard to move")?;
        let target =
            choose((0..self.peers.cluster_size()).filter(|&node| node != self.id)).ok_or("no other node")?;
        eprintln!("INFO moving shard {shard} to n{}", target + 1);
        state.shards[shard].draining = true;
        let leases = state.leases.iter().filter(|(key, _)| shard_of(key) == shard);
        let leases = leases.map(|(key, holders)| (key.clone(), holders.clone())).collect();
        drop(state);
        self.revoke(leases);

        let (mut state, _) = self
            .unlocked
            .wait_timeout_while(self.state(), DRAIN_WAIT, |state| is_in_use(state, shard))
            .unwrap();
        state.shards[shard].draining = false;
        self.unlocked.notify_all();
        if is_in_use(&state, shard) {
            eprintln!("WARN shard {shard} is in use, cancelling the move");
            return Err("locked".into());
        }
        let epoch = state.shards[shard].epoch + 1;
        state.log(&format!("shard\t{shard}\t{target}\t{epoch}\ttrue"));
        state.moves_started += 1;
        drop(state);
        self.hand_off(shard);
        Ok(format!(r#"{{"shard":{shard},"to":"n{}"}}"#, target + 1))
    }

    /// Repeats the transfers that have not been acknowledged.
    pub fn resume_handoffs(&self) {
        for shard in 0..SHARDS {
            self.hand_off(shard);
        }
    }

    /// Sends an outgoing shard to its new owner, and releases the rows if it acknowledges them.
    fn hand_off(&self, shard: usize) {
        let state = self.state();
        let Shard { owner, epoch, outgoing: true, .. } = state.shards[shard] else { return };
        let rows = encode_rows(state.rows.iter().filter(|(key, _)| shard_of(key) == shard));
        drop(state);
        let reply = self.call(owner, &format!("install\t{shard}\t{epoch}{rows}"));

        let mut state = self.state();
        // Another thread may have completed this transfer in the meantime.
        if state.shards[shard].epoch != epoch || !state.shards[shard].outgoing {
            return;
        }
        if reply.is_ok() {
            state.log(&format!("release\t{shard}"));
            eprintln!("INFO moved shard {shard} to n{}", owner + 1);
            return;
        }
        eprintln!("WARN n{} did not acknowledge shard {shard}", owner + 1);
        // BUG move-rolls-back: the transfer may have arrived, in which case the shard now has two owners.
        if bugs::enabled("move-rolls-back") {
            state.log(&format!("shard\t{shard}\t{}\t{epoch}\tfalse", self.id));
        }
    }

    /// Takes over a shard. The message that carries its rows is also the log record.
    pub fn install(&self, shard: usize, epoch: usize, record: &str) -> Reply {
        let mut state = self.state();
        if epoch > state.shards[shard].epoch {
            eprintln!("INFO installing shard {shard} at epoch {epoch}");
            state.log(record);
        }
        Ok(String::new())
    }
}
