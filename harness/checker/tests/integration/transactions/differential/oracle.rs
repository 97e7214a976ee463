//! The definitions of the levels, by brute force: every choice of commits, every order, every snapshot.
//!
//! Sources: Cerone, Bernardi and Gotsman 2015 for snapshots; Biswas and Enea 2019 for visibility; Adya 1999 for cursor
//! stability and repeatable read.

use ordalia_checker::transactions::{BaseIsolationLevel, Level, OrderConstraint};
use ordalia_history::EventType;

use crate::transactions::differential::histories::{Op, Txn, is_list};

/// A read of what others have written.
#[derive(Clone, Copy)]
struct Read {
    key: u64,
    last: Option<u64>,
    /// The writer of the last value.
    from: Option<usize>,
    /// The predicate read that it is a part of, and whether that has returned the row.
    row: Option<(usize, bool)>,
}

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
                    !((is_committed || level.0 == BaseIsolationLevel::ReadUncommitted)
                        && execution.satisfies(*level))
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

    fn precedes(&self, one: usize, other: usize, order: OrderConstraint) -> bool {
        let one = &self.all[one];
        let other = &self.all[other];
        one.outcome == EventType::Ok
            && one.end < other.start
            && (order == OrderConstraint::RealTime
                || order == OrderConstraint::Session && one.process == other.process)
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
        let follows_timestamps = |(position, txn): (usize, &usize)| {
            let txn = &self.all[*txn];
            self.order[..position].iter().map(|earlier| &self.all[*earlier]).all(|earlier| {
                let is_shared = |op: &Op| matches!(op, Op::Write(key, _) if earlier.written(*key).next().is_some() && agree(*key));
                txn.timestamp.is_none() || earlier.timestamp <= txn.timestamp || !txn.ops.iter().any(is_shared)
            })
        };
        self.order.iter().enumerate().all(follows_timestamps)
            && reads().all(|(key, seen)| {
                let state = self.state(self.order.len(), key);
                seen.iter().filter(|value| state.contains(value)).zip(&state).all(|(a, b)| a == b)
                    || !agree(key)
            })
    }

    /// The reads of a transaction without its own writes, each with its last value; whether it saw its own writes; and
    /// whether it saw one before it made it.
    fn external(&self, txn: usize) -> (Vec<Read>, bool, bool) {
        let ops = &self.all[txn].ops;
        let mut reads = Vec::new();
        let mut sees_own = true;
        let mut foresees = false;
        for (at, op) in ops.iter().enumerate() {
            if self.all[txn].outcome != EventType::Ok {
                break;
            }
            let Op::Read(key, seen) = op else { continue };
            let own: Vec<u64> = ops[..at].iter().filter_map(|op| op.value_for(*key)).collect();
            match seen.strip_suffix(own.as_slice()).map(|others| others.last().copied()) {
                _ if !is_list(*key) && !own.is_empty() => sees_own &= seen.last() == own.last(),
                Some(last) if last.and_then(|last| writer(self.all, last)) != Some(txn) => {
                    let from = last.and_then(|last| writer(self.all, last));
                    let row = self.all[txn].rows.get(&at).copied();
                    reads.push(Read { key: *key, last, from, row })
                }
                Some(_) => foresees = true,
                None => sees_own = false,
            }
        }
        (reads, sees_own, foresees)
    }

    fn reads(&self, txn: usize) -> Vec<Read> {
        self.external(txn).0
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
        let was_current = |position, Read { key, last, .. }: Read| {
            (0..=position).any(|commits| self.state(commits, key).last().copied() == last)
        };
        self.all.iter().flat_map(Txn::reads).all(exists)
            && self.order.iter().enumerate().all(|(position, txn)| {
                self.external(*txn).0.into_iter().all(|read| was_current(position, read))
            })
    }

    fn happened_before(&self, one: usize, other: usize) -> bool {
        let is_parent = |parent: &&usize| {
            self.precedes(**parent, other, OrderConstraint::Session)
                || self.reads(other).iter().any(|read| read.from == Some(**parent))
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
            let is_read = |commits, read: &Read| self.state(commits, read.key).last().copied() == read.last;
            let is_snapshot = |commits: usize| {
                let is_unchanged = |op: &Op| !matches!(op, Op::Write(key, _) if self.state(commits, *key) != self.state(position, *key));
                misses_none(commits) && self.all[txn].ops.iter().all(is_unchanged) && self.reads(txn).iter().all(|read| is_read(commits, read))
            };
            let items = || self.reads(txn).into_iter().filter(|read| read.row.is_none_or(|(_, is_returned)| is_returned));
            let (_, sees_own, foresees) = self.external(txn);
            match base {
                _ if !misses_none(position) || !sees_own || foresees && base > BaseIsolationLevel::ReadUncommitted => false,
                BaseIsolationLevel::ReadUncommitted | BaseIsolationLevel::ReadCommitted => true,
                BaseIsolationLevel::CursorStability => {
                    items().all(|read| self.all[txn].written(read.key).next().is_none() || is_read(position, &read))
                }
                BaseIsolationLevel::RepeatableRead => items().all(|read| is_read(position, &read)),
                BaseIsolationLevel::Serializable => is_snapshot(position),
                BaseIsolationLevel::SnapshotIsolation => (0..=position).any(is_snapshot),
                _ => self.reads_newest(txn, Level(base, order)),
            }
        })
    }

    fn reads_newest(&self, txn: usize, Level(base, order): Level) -> bool {
        let reads = self.reads(txn);
        reads.iter().enumerate().all(|(at, Read { key, from, row, .. })| {
            let is_earlier =
                |read: &Read| read.row.is_none() || read.row.map(|row| row.0) != row.map(|row| row.0);
            let is_visible = |other: usize| match base {
                BaseIsolationLevel::MonotonicAtomicView => {
                    reads[..at].iter().any(|read| read.from == Some(other) && is_earlier(read))
                }
                BaseIsolationLevel::ReadAtomic => {
                    reads.iter().any(|read| read.from == Some(other)) || self.precedes(other, txn, order)
                }
                _ => self.happened_before(other, txn),
            };
            let newer =
                &self.order[from.and_then(|from| self.position(from)).map_or(0, |position| position + 1)..];
            !newer.iter().any(|other| self.all[*other].written(*key).next().is_some() && is_visible(*other))
        })
    }
}
