//! The definitions of the levels, by brute force: every choice of commits, every order, every snapshot.
//!
//! Sources: Cerone, Bernardi and Gotsman 2015 for snapshots; Biswas and Enea 2019 for visibility.

use ordalia_checker::transactions::{Base, Level, Order};
use ordalia_history::EventType;

use crate::transactions::differential::histories::{Op, Txn, is_list};

/// A read of what others have written: its key, and the writer of its last value.
type Read = (u64, Option<usize>);

/// The levels that some execution satisfies.
pub fn holding(all: &[Txn]) -> Vec<Level> {
    let mut open: Vec<Level> = Level::ALL.map(|(_, level)| level).into();
    let reads = || all.iter().flat_map(Txn::reads);
    let is_sane = reads().all(|(_, seen)| {
        seen.iter()
            .enumerate()
            .all(|(at, value)| writer(all, *value).is_some() && !seen[..at].contains(value))
    });
    // An unknown transaction that nobody has seen can only do harm.
    let is_seen = |at| reads().flat_map(|(_, seen)| seen).any(|value| writer(all, *value) == Some(at));
    let mut order: Vec<usize> = (0..all.len())
        .filter(|at| all[*at].outcome == EventType::Ok || all[*at].outcome == EventType::Info && is_seen(*at))
        .collect();
    if is_sane {
        permute(&mut order, 0, &mut |order| {
            let execution = Execution { all, order };
            if execution.follows_lists() {
                let is_committed = execution.reads_committed();
                open.retain(|level| {
                    !((is_committed || level.0 == Base::ReadUncommitted) && execution.satisfies(*level))
                });
            }
        });
    }
    Level::ALL.into_iter().map(|(_, level)| level).filter(|level| !open.contains(level)).collect()
}

fn permute(order: &mut [usize], from: usize, visit: &mut dyn FnMut(&[usize])) {
    if from == order.len() {
        visit(order);
    }
    for at in from..order.len() {
        order.swap(from, at);
        permute(order, from + 1, visit);
        order.swap(from, at);
    }
}

fn writer(all: &[Txn], value: u64) -> Option<usize> {
    all.iter().position(|txn| txn.ops.iter().any(|op| matches!(op, Op::Write(_, own) if *own == value)))
}

struct Execution<'a> {
    all: &'a [Txn],
    /// The order of the commits.
    order: &'a [usize],
}

impl Execution<'_> {
    fn position(&self, txn: usize) -> Option<usize> {
        self.order.iter().position(|other| *other == txn)
    }

    /// All values of a key after so many commits.
    fn state(&self, commits: usize, key: u64) -> Vec<u64> {
        self.order[..commits].iter().flat_map(|txn| self.all[*txn].written(key)).collect()
    }

    fn precedes(&self, one: usize, other: usize, order: Order) -> bool {
        let (one, other) = (&self.all[one], &self.all[other]);
        one.outcome == EventType::Ok
            && one.end < other.start
            && (order == Order::RealTime || order == Order::Session && one.process == other.process)
    }

    /// Dirty reads may show any order, so lists that contradict each other or a transaction demand nothing here.
    fn follows_lists(&self) -> bool {
        let reads = || self.all.iter().flat_map(Txn::reads).filter(|(key, _)| is_list(*key));
        let keeps_own = |key, seen: &[u64]| {
            self.order.iter().all(|txn| {
                seen.iter()
                    .filter(|value| writer(self.all, **value) == Some(*txn))
                    .zip(self.all[*txn].written(key))
                    .all(|(a, b)| *a == b)
            })
        };
        let of = |key| reads().filter(move |read| read.0 == key).map(|read| read.1);
        let agree = |key| {
            of(key).all(|one| {
                keeps_own(key, one) && of(key).all(|other| one.starts_with(other) || other.starts_with(one))
            })
        };
        reads().all(|(key, seen)| {
            let state = self.state(self.order.len(), key);
            seen.iter().filter(|value| state.contains(value)).zip(&state).all(|(a, b)| a == b) || !agree(key)
        })
    }

    /// The reads of a transaction without its own writes, each with its last value; whether it saw its own writes; and
    /// whether it saw one before it made it.
    fn external(&self, txn: usize) -> (Vec<(u64, Option<u64>)>, bool, bool) {
        let (ops, mut reads, mut sees_own, mut foresees) = (&self.all[txn].ops, Vec::new(), true, false);
        for (at, op) in ops.iter().enumerate().filter(|_| self.all[txn].outcome == EventType::Ok) {
            let Op::Read(key, seen) = op else { continue };
            let own: Vec<u64> = ops[..at].iter().filter_map(|op| op.value_for(*key)).collect();
            match seen.strip_suffix(own.as_slice()).map(|others| others.last().copied()) {
                _ if !is_list(*key) && !own.is_empty() => sees_own &= seen.last() == own.last(),
                Some(last) if last.and_then(|last| writer(self.all, last)) != Some(txn) => {
                    reads.push((*key, last))
                }
                Some(_) => foresees = true,
                None => sees_own = false,
            }
        }
        (reads, sees_own, foresees)
    }

    fn reads(&self, txn: usize) -> Vec<Read> {
        self.external(txn)
            .0
            .into_iter()
            .map(|(key, last)| (key, last.and_then(|last| writer(self.all, last))))
            .collect()
    }

    fn reads_committed(&self) -> bool {
        let exists = |(key, seen): (u64, &[u64])| {
            let state = self.state(self.order.len(), key);
            if is_list(key) {
                state.starts_with(seen)
            } else {
                seen.iter().all(|value| state.contains(value))
            }
        };
        let was_current = |position, (key, last): (u64, Option<u64>)| {
            (0..=position).any(|commits| self.state(commits, key).last().copied() == last)
        };
        self.all.iter().flat_map(Txn::reads).all(exists)
            && self.order.iter().enumerate().all(|(position, txn)| {
                self.external(*txn).0.into_iter().all(|read| was_current(position, read))
            })
    }

    fn happened_before(&self, one: usize, other: usize) -> bool {
        let is_parent = |parent: &&usize| {
            self.precedes(**parent, other, Order::Session)
                || self.reads(other).iter().any(|read| read.1 == Some(**parent))
        };
        self.order
            .iter()
            .take_while(|txn| **txn != other)
            .filter(is_parent)
            .any(|parent| *parent == one || self.happened_before(one, *parent))
    }

    fn satisfies(&self, Level(base, order): Level) -> bool {
        self.order.iter().enumerate().all(|(position, &txn)| {
            let misses_none = |commits: usize| !self.order[commits..].iter().any(|other| self.precedes(*other, txn, order));
            let is_snapshot = |commits: usize| {
                let is_unchanged = |op: &Op| !matches!(op, Op::Write(key, _) if self.state(commits, *key) != self.state(position, *key));
                let is_read = |(key, last): (u64, Option<u64>)| self.state(commits, key).last().copied() == last;
                misses_none(commits) && self.all[txn].ops.iter().all(is_unchanged) && self.external(txn).0.into_iter().all(is_read)
            };
            let (_, sees_own, foresees) = self.external(txn);
            match base {
                _ if !misses_none(position) || !sees_own || foresees && base > Base::ReadUncommitted => false,
                Base::ReadUncommitted | Base::ReadCommitted => true,
                Base::Serializable => is_snapshot(position),
                Base::SnapshotIsolation => (0..=position).any(is_snapshot),
                _ => self.reads_newest(txn, Level(base, order)),
            }
        })
    }

    fn reads_newest(&self, txn: usize, Level(base, order): Level) -> bool {
        let reads = self.reads(txn);
        reads.iter().enumerate().all(|(at, (key, from))| {
            let is_visible = |other: usize| match base {
                Base::MonotonicAtomicView => reads[..at].iter().any(|read| read.1 == Some(other)),
                Base::ReadAtomic => {
                    reads.iter().any(|read| read.1 == Some(other)) || self.precedes(other, txn, order)
                }
                _ => self.happened_before(other, txn),
            };
            let newer =
                &self.order[from.and_then(|from| self.position(from)).map_or(0, |position| position + 1)..];
            !newer.iter().any(|other| self.all[*other].written(*key).next().is_some() && is_visible(*other))
        })
    }
}
