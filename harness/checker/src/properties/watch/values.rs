//! Watches that report only values. Each value must be written to its key once.
//!
//! Every log must be a part without gaps of one order of the writes, and this order must respect real time. So logs that
//! overlap form a *run* of writes that follow each other directly. An acknowledged write that no watch reported is a run by
//! itself. The runs have an order unless two of them each have a write before one of the other, as for the zones of Gibbons
//! and Korach (*Testing Shared Memories*, 1997).

use foldhash::{HashMap, HashSet};
use ordalia_history::{Operation, Outcome, Process, Value};

use super::input::{Input, Log, Write};
use super::violations::Violations;
use crate::wording::{describe, expected, found, show, wrong};
use crate::{Message, message};

/// The position of the time before all writes.
const START: usize = 0;

/// A write, or the start. Times are indices of events plus two, so that the start lies before all of them.
#[derive(Clone, Copy, Default)]
struct Item<'a> {
    /// The value and its write; `None` for the start.
    write: Option<(&'a Value, &'a Operation)>,
    invoked: u64,
    /// By when the write has certainly taken effect; `None` if it may never have.
    done: Option<u64>,
    /// The item that a watch reported directly after this one, and that watch.
    next: Option<(usize, &'a Operation)>,
    /// The item that a watch reported directly before this one, and that watch.
    previous: Option<(usize, &'a Operation)>,
}

/// What one watcher has reported so far.
#[derive(Default)]
struct Watcher {
    last: Option<usize>,
    seen: HashSet<usize>,
}

/// The writes of one key, and what the logs say about their order.
struct Order<'a, 'v> {
    key: &'a Value,
    items: Vec<Item<'a>>,
    by_value: HashMap<&'a Value, usize>,
    violations: &'v mut Violations,
    is_broken: bool,
}

/// Checks `unique`, `ordered` and `reliable`, and that each value was written.
pub(super) fn check(input: &Input<'_>, violations: &mut Violations) {
    let mut keys = Vec::new();
    let mut by_key = HashMap::<&Value, (Vec<&Log<'_>>, Vec<&Write<'_>>)>::default();
    for log in &input.logs {
        keys.extend((!by_key.contains_key(log.key)).then_some(log.key));
        by_key.entry(log.key).or_default().0.push(log);
    }
    for write in &input.writes {
        if let Some((_, writes)) = by_key.get_mut(write.key) {
            writes.push(write);
        }
    }
    for key in keys {
        let (logs, writes) = &by_key[key];
        if let Some(mut order) = Order::from_key(key, writes, violations) {
            order.check(logs);
        }
    }
}

impl<'a, 'v> Order<'a, 'v> {
    /// Creates the items of a key, not yet linked: one for the start, and one for each write of a value.
    ///
    /// `writes` are the changes of this key that did not fail. Deletes have no value and are skipped. Returns `None` if a value
    /// is written twice, which makes the verdict unknown.
    fn from_key(key: &'a Value, writes: &[&Write<'a>], violations: &'v mut Violations) -> Option<Self> {
        let mut items = vec![Item { done: Some(1), ..Item::default() }];
        let mut by_value = HashMap::default();
        for (value, write) in writes.iter().filter_map(|write| Some((write.value?, write.operation))) {
            if by_value.insert(value, items.len()).is_some() {
                violations.0.unknown("repeated-value", || {
                    message!(
                        "{} wrote {} again; logs without revisions require unique values",
                        describe(write),
                        show(value)
                    )
                });
                return None;
            }
            let done =
                if write.outcome == Outcome::Ok { write.complete_index.map(|index| index + 2) } else { None };
            items.push(Item {
                write: Some((value, write)),
                invoked: write.invoke_index + 2,
                done,
                ..Item::default()
            });
        }
        Some(Self { key, items, by_value, violations, is_broken: false })
    }

    fn check(&mut self, logs: &[&Log<'a>]) {
        let mut watchers = HashMap::<Process, Watcher>::default();
        let mut reached = Vec::new();
        for log in logs {
            let Some(revision) = log.revision else {
                self.follow(log, &mut Watcher::default());
                continue;
            };
            let watcher = watchers
                .entry(log.operation.process)
                .or_insert_with(|| Watcher { last: Some(START), ..Watcher::default() });
            self.follow(log, watcher);
            let last = watcher.last.expect("a watcher with revisions begins at the start");
            reached.push((revision, watcher.seen.len(), last, log.operation));
        }
        // Logs that contradict each other have no runs.
        if !self.is_broken {
            self.check_revisions(reached);
            self.check_runs();
        }
    }

    fn add(&mut self, guarantee: &'static str, text: Message) {
        self.is_broken = true;
        self.violations.add(guarantee, Some(self.key), || text);
    }

    fn follow(&mut self, log: &Log<'a>, watcher: &mut Watcher) {
        let watch = log.operation;
        let end = log.operation.complete_index.map_or(u64::MAX, |index| index + 2);
        for value in log.values {
            let reported = || message!("{} reported {}", wrong(watch), found(value));
            let Some(at) = self.by_value.get(value).copied().filter(|at| self.items[*at].invoked < end)
            else {
                self.add("unexpected", message!("{}, which could not have been written by then", reported()));
                continue;
            };
            if !watcher.seen.insert(at) {
                self.add("unique", message!("{} twice", reported()));
                continue;
            }
            self.items[at].done = Some(self.items[at].done.map_or(end, |done| done.min(end)));
            if let Some(before) = watcher.last.replace(at) {
                self.link(before, at, watch);
            }
        }
    }

    /// Records that a watch reported two items directly after each other.
    fn link(&mut self, first: usize, second: usize, watch: &'a Operation) {
        let other_next =
            self.items[first].next.filter(|(next, _)| *next != second).map(|(next, by)| (first, next, by));
        let other_previous = self.items[second].previous.filter(|(previous, _)| *previous != first);
        let Some(other) = other_next.or(other_previous.map(|(previous, by)| (previous, second, by))) else {
            self.items[first].next.get_or_insert((second, watch));
            self.items[second].previous.get_or_insert((first, watch));
            return;
        };
        // After a key's first contradiction, most others are redundant.
        if !self.is_broken {
            let span = |from: usize, to: usize| self.items[to].invoked.abs_diff(self.items[from].invoked);
            let mut pairs = [(first, second, watch), other];
            // The watch that goes further in one step has probably skipped something, so it is blamed.
            pairs.sort_by_key(|(from, to, _)| std::cmp::Reverse(span(*from, *to)));
            let [(a, b, blamed), (c, d, witness)] = pairs;
            let text = message!(
                "{} reported {}, but {} reported {}",
                wrong(blamed),
                self.pair(a, b),
                describe(witness),
                self.pair(c, d)
            );
            self.add("reliable", text);
        }
    }

    /// A watcher that has reached a revision must have all values that another had by then.
    fn check_revisions(&mut self, mut reached: Vec<(u64, usize, usize, &'a Operation)>) {
        reached.sort_by_key(|(revision, length, ..)| (*revision, std::cmp::Reverse(*length)));
        if let Some(&[(earlier, .., witness), (revision, _, last, watch)]) =
            reached.windows(2).find(|pair| pair[1].1 < pair[0].1)
        {
            let missing = self.value(self.items[last].next.map_or(START, |(next, _)| next));
            let had = message!("{} had reported by revision {earlier}", describe(witness));
            self.add(
                "reliable",
                message!("{} reached revision {revision} without {}, which {}", wrong(watch), missing, had),
            );
        }
    }

    fn check_runs(&mut self) {
        let firsts = (0..self.items.len())
            .filter(|at| self.items[*at].previous.is_none() && self.items[*at].done.is_some());
        let run =
            |first| std::iter::successors(Some(first), |at: &usize| Some(self.items[*at].next?.0)).collect();
        let runs: Vec<Vec<usize>> = firsts.map(run).collect();
        let in_runs: HashSet<usize> = runs.iter().flatten().copied().collect();
        let in_cycle = (0..self.items.len())
            .filter(|at| !in_runs.contains(at))
            .find_map(|at| Some((at, self.items[at].next?)));
        if let Some((at, (next, watch))) = in_cycle {
            let text = message!(
                "{} reported {}, but other logs have them in the opposite order",
                wrong(watch),
                self.pair(at, next)
            );
            return self.add("ordered", text);
        }
        let zones: Vec<Zone> = runs.iter().filter_map(|run| self.zone(run)).collect();
        if !self.is_broken {
            self.check_zones(zones);
        }
    }

    /// The zone of a run. `None` if the order of the run contradicts real time, which is reported.
    fn zone(&mut self, run: &[usize]) -> Option<Zone> {
        let mut zone = Zone { first_done: run[0], last_invoked: run[0] };
        for &at in run {
            let item = self.items[at];
            let latest = self.items[zone.last_invoked];
            if let Some((_, watch)) = item.previous
                && item.done < Some(latest.invoked)
            {
                let early = self.written(at);
                let late = self.written(zone.last_invoked);
                self.add(
                    "ordered",
                    message!("{} reported {} after {}, which was written later", wrong(watch), early, late),
                );
                return None;
            }
            zone.first_done = if item.done < self.items[zone.first_done].done { at } else { zone.first_done };
            zone.last_invoked = if item.invoked > latest.invoked { at } else { zone.last_invoked };
        }
        Some(zone)
    }

    fn check_zones(&mut self, mut zones: Vec<Zone>) {
        let bounds = |zone: &Zone| {
            let done = self.items[zone.first_done].done.expect("the writes of a run have taken effect");
            (done, self.items[zone.last_invoked].invoked)
        };
        // If the zones have any legal order, then ordering them by midpoint is legal.
        zones.sort_by_key(|zone| bounds(zone).0.saturating_add(bounds(zone).1));
        let mut latest: Option<Zone> = None;
        for zone in zones {
            if let Some(other) = latest.filter(|other| bounds(&zone).0 < bounds(other).1) {
                let (outer, inner) =
                    if bounds(&other).0 < bounds(&zone).0 { (other, zone) } else { (zone, other) };
                return self.report_skip(outer, inner.first_done);
            }
            latest = latest.filter(|other| bounds(other).1 > bounds(&zone).1).or(Some(zone));
        }
    }

    /// Reports the step of a run that passes over a write of another run.
    fn report_skip(&mut self, outer: Zone, skipped: usize) {
        let mut at = outer.last_invoked;
        let done = self.items[skipped].done;
        while let Some((previous, _)) =
            self.items[at].previous.filter(|(previous, _)| Some(self.items[*previous].invoked) > done)
        {
            at = previous;
        }
        let step = self.items[at].previous.map(|(previous, watch)| (previous, at, watch));
        let step = step.or(self.items[at].next.map(|(next, watch)| (at, next, watch)));
        let reported = step.map_or("a watch advanced".into(), |(from, to, watch)| {
            message!("{} reported {}", wrong(watch), self.pair(from, to))
        });
        self.add(
            "reliable",
            message!(
                "{}, skipping {}, which fits nowhere else in the order",
                reported,
                self.written(skipped)
            ),
        );
    }

    fn value(&self, at: usize) -> Message {
        self.items[at].write.map_or("the start".into(), |(value, _)| show(value))
    }

    fn written(&self, at: usize) -> Message {
        self.items[at].write.map_or("the start".into(), |(value, write)| {
            message!("{} from {}", expected(value), describe(write))
        })
    }

    fn pair(&self, first: usize, second: usize) -> Message {
        message!("{} directly after {}", self.value(second), self.value(first))
    }
}

/// The items of a run that bound it in time.
#[derive(Clone, Copy)]
struct Zone {
    first_done: usize,
    last_invoked: usize,
}
