//! The transactions in the load phase, which depend only on the seed.

use ordalia_generator::{LoadShape, WorkloadSettings};
use ordalia_history::Value;
use ordalia_vocabulary::txn::{MicroOp, MicroOpType};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::Pattern;
use crate::shared::keys::rng;
use crate::shared::ranges::{GROUP_KEYS, Group};

/// The default number of active keys, and the maximum steps per transaction and writes per key.
const KEYS: u64 = 8;
const LENGTH: u64 = 4;
const WRITES: f64 = 64.0;
/// The keys that each read of `long-fork` has.
const GROUP: u64 = 4;
/// The usual number of keys in use for `txn-scan`. They are few, because only transactions in the same group conflict.
const SCANNED_KEYS: u64 = 2 * GROUP_KEYS;
/// The maximum number of keys in one final read.
const FINAL_KEYS: u64 = 16;
/// With large values, lists are shorter and final reads have fewer keys, so that they stay near these sizes in bytes. Much
/// larger responses would time out, or exceed the limits of clients.
const LIST_BYTES: u64 = 256 << 10;
const FINAL_READ_BYTES: u64 = 1 << 20;

/// A key in use, its writes so far, and the number after which it is replaced. For `txn-scan` it is a group of keys.
#[derive(Clone, Copy, Default)]
struct ActiveKey {
    key: u64,
    written: u64,
    lifetime: u64,
}

pub(super) struct Plan {
    pattern: Pattern,
    rng: ChaCha8Rng,
    shape: LoadShape,
    active: Vec<ActiveKey>,
    /// The number of the first key, or group of keys. No group of `long-fork` or pair of `write-skew` spans it.
    first: u64,
    /// The number of the next key, or group of keys. All that are in use are below it.
    keys: u64,
    turn: u64,
}

pub(super) fn read(key: u64) -> MicroOp {
    MicroOp(MicroOpType::R, key.into(), Value::Null)
}

/// Reads a group as a range, and then each of its keys alone, so that the two ways to a row must agree.
fn read_group(group: Group) -> Vec<MicroOp> {
    let mut steps = vec![MicroOp::reading(group.whole())];
    for position in 0..GROUP_KEYS {
        steps.push(MicroOp(MicroOpType::R, group.key(position).0.into(), Value::Null));
    }
    steps
}

impl Plan {
    pub fn new(pattern: Pattern, settings: &WorkloadSettings) -> Self {
        let active = match pattern {
            Pattern::Scan => settings.shape.keys_or(SCANNED_KEYS).div_ceil(GROUP_KEYS),
            _ => settings.shape.keys_or(KEYS),
        };
        let first = settings.shape.first_key.next_multiple_of(GROUP);
        Self {
            pattern,
            rng: rng(settings.seed, 0),
            shape: settings.shape,
            active: vec![ActiveKey::default(); active as usize],
            first,
            keys: first,
            turn: first,
        }
    }

    /// The maximum default number of writes to a key. A list needs at least two elements to show an order.
    fn max_lifetime(&self) -> u64 {
        match (self.pattern, self.shape.value_bytes) {
            (Pattern::ListAppend, Some(bytes)) => (LIST_BYTES / bytes.max(1)).clamp(2, WRITES as u64),
            _ => u64::MAX,
        }
    }

    /// The number of keys in one final read.
    fn final_keys(&self) -> u64 {
        let Some(value_bytes) = self.shape.value_bytes else { return FINAL_KEYS };
        let values = match self.pattern {
            Pattern::ListAppend => self.shape.max_writes_per_key.unwrap_or(self.max_lifetime()),
            _ => 1,
        };
        (FINAL_READ_BYTES / value_bytes.saturating_mul(values).max(1)).clamp(1, FINAL_KEYS)
    }

    /// Unless the writes per key are given, most keys are replaced soon, and a few live long: a lifetime
    /// of n has a chance of 1/n, as in Zipf's law.
    fn choose(&mut self) -> &mut ActiveKey {
        let at = self.rng.random_range(0..self.active.len() as u32) as usize;
        if self.active[at].written == self.active[at].lifetime {
            let drawn = libm::pow(WRITES, self.rng.random()) as u64 + 1;
            let lifetime = self.shape.max_writes_per_key.unwrap_or(drawn.min(self.max_lifetime()));
            self.active[at] = ActiveKey { key: self.keys, written: 0, lifetime };
            self.keys += 1;
        }
        &mut self.active[at]
    }

    fn step(&mut self, verb: MicroOpType, chance: f64) -> MicroOp {
        let writes = self.rng.random_bool(chance);
        let active = self.choose();
        active.written += u64::from(writes);
        if writes { MicroOp(verb, active.key.into(), active.written.into()) } else { read(active.key) }
    }

    /// A transaction of random reads and writes. One in five only reads, so that a replica can serve it.
    fn mixed(&mut self, verb: MicroOpType) -> Vec<MicroOp> {
        let chance = if self.rng.random_bool(0.2) { 0.0 } else { 0.55 };
        let longest = self.shape.max_txn_length.unwrap_or(LENGTH) as u32;
        (0..self.rng.random_range(1..=longest)).map(|_| self.step(verb, chance)).collect()
    }

    /// Two reads, and writes of these keys only. So the reads give the order of all versions (Wei et al., ICDE 2025).
    fn mini(&mut self) -> Vec<MicroOp> {
        let steps = [self.step(MicroOpType::W, 0.5), self.step(MicroOpType::W, 0.5)];
        let reads = steps.iter().map(|step| MicroOp(MicroOpType::R, step.1.clone(), Value::Null));
        reads.chain(steps.iter().filter(|step| step.writes()).cloned()).collect()
    }

    /// The next transaction of `long-fork`: each key is written once, and its whole group is read while that happens.
    fn long_fork(&mut self) -> Vec<MicroOp> {
        if self.rng.random_bool(0.3) {
            self.keys += 1;
            return vec![MicroOp(MicroOpType::W, (self.keys - 1).into(), 1.into())];
        }
        let first =
            self.keys.saturating_sub(self.rng.random_range(1..=GROUP)).max(self.first) / GROUP * GROUP;
        (first..first + GROUP).map(read).collect()
    }

    /// The next transaction for write skew: two transactions read a new pair of keys, and each writes one of them.
    fn write_skew(&mut self) -> Vec<MicroOp> {
        let own = self.turn;
        self.turn = own + 1;
        self.keys = own + 1;
        vec![read(own), read(own ^ 1), MicroOp(MicroOpType::W, own.into(), 1.into())]
    }

    /// The next transaction of `txn-scan`: it reads a range, and most then insert a key of the same group.
    ///
    /// Each key is written once and never deleted. So a row that a range lacks can only have been seen before its insert, and
    /// the checker needs no search. The group is replaced when it is full.
    fn scan(&mut self) -> Vec<MicroOp> {
        let at = self.rng.random_range(0..self.active.len() as u32) as usize;
        if self.active[at].written == self.active[at].lifetime {
            self.active[at] = ActiveKey { key: self.keys, written: 0, lifetime: GROUP_KEYS };
            self.keys += 1;
        }
        let ActiveKey { key: number, written, .. } = self.active[at];
        let group = Group(number);
        let mut steps = vec![MicroOp::reading(group.random_range(&mut self.rng))];

        let inserts = self.rng.random_bool(0.7);
        if inserts {
            // The number of keys is a prime, so these steps reach each key once, and often one between two earlier ones.
            let position = (number + 3 * written) % GROUP_KEYS;
            steps.push(MicroOp(MicroOpType::W, group.key(position).0.into(), (written + 1).into()));
            self.active[at].written += 1;
        }

        // A second read must agree with the first one, and must show the transaction's own insert.
        if !inserts || self.rng.random_bool(0.25) {
            steps.push(MicroOp::reading(group.whole()));
        }
        steps
    }

    /// Returns an upper bound for the keys used so far, and for their final reads.
    pub fn key_limit(&self) -> u64 {
        self.keys + FINAL_KEYS
    }

    /// Returns transactions that read every key used so far.
    pub fn final_reads(&self) -> Box<dyn Iterator<Item = Vec<MicroOp>> + Send> {
        if matches!(self.pattern, Pattern::Scan) {
            return Box::new((self.first..self.keys.max(self.first + 1)).map(Group).map(read_group));
        }
        let count = self.final_keys();
        let reads = move |first: u64| (first..first + count).map(read).collect::<Vec<_>>();
        Box::new((self.first..=self.keys).step_by(count as usize).map(reads))
    }

    pub fn transaction(&mut self) -> Vec<MicroOp> {
        match self.pattern {
            Pattern::ListAppend => self.mixed(MicroOpType::Append),
            Pattern::RwRegister => self.mixed(MicroOpType::W),
            Pattern::Mini => self.mini(),
            Pattern::LongFork => self.long_fork(),
            Pattern::WriteSkew => self.write_skew(),
            Pattern::Scan => self.scan(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_given_limits_are_reached_and_not_exceeded() {
        let shape =
            LoadShape { max_txn_length: Some(9), max_writes_per_key: Some(100), ..LoadShape::default() };
        let mut plan =
            Plan::new(Pattern::ListAppend, &WorkloadSettings { shape, ..WorkloadSettings::default() });
        let transactions: Vec<_> = (0..1_000).map(|_| plan.transaction()).collect();
        assert_eq!(transactions.iter().map(Vec::len).max(), Some(9));
        // The n-th write of a key writes n.
        assert_eq!(transactions.iter().flatten().filter_map(|step| step.2.as_u64()).max(), Some(100));
    }

    #[test]
    fn transactions_with_scans_insert_each_key_once() {
        let mut plan = Plan::new(Pattern::Scan, &WorkloadSettings::default());
        let mut inserted = std::collections::BTreeSet::new();
        for step in (0..1_000).flat_map(|_| plan.transaction()).filter(MicroOp::writes) {
            assert!(inserted.insert(step.key()), "{step:?}");
        }
        assert!(inserted.len() > 500, "{}", inserted.len());
    }

    #[test]
    fn large_values_do_not_make_final_reads_huge() {
        let shape = LoadShape { value_bytes: Some(100_000), ..LoadShape::default() };
        let mut plan =
            Plan::new(Pattern::ListAppend, &WorkloadSettings { shape, ..WorkloadSettings::default() });
        let elements = (0..1_000).flat_map(|_| plan.transaction()).filter_map(|step| step.2.as_u64());
        let longest_list = elements.max().unwrap();
        let most_keys = plan.final_reads().map(|steps| steps.len() as u64).max().unwrap();
        assert!(
            most_keys * longest_list * 100_000 <= FINAL_READ_BYTES,
            "{most_keys} lists of {longest_list}"
        );
    }
}
