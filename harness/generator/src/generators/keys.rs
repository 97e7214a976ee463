//! Generators for independent keys.

use std::collections::VecDeque;

use ordalia_history::{Event, EventType, Value};

use super::choose::WaitState;
use super::threads::{Members, next_within, update_within};
use crate::{Context, Generator, NextOp};

/// Processes keys one at a time: `make` creates a generator for each key, and all threads run it to
/// completion. Its operations are tagged with that key. The next key may start while operations on the
/// previous key are still in flight.
pub fn sequential_keys<K, G, F>(keys: K, make: F) -> impl Generator
where
    K: IntoIterator<Item = Value>,
    K::IntoIter: Send,
    G: Generator,
    F: FnMut(&Value) -> G + Send,
{
    concurrent_keys(usize::MAX, keys, make)
}

/// Processes several keys concurrently. Threads are divided into groups of `group_size` (at least 1; the last
/// group may be smaller), and each group finishes one key before starting the next. The assignment of keys to
/// groups depends on timing.
pub fn concurrent_keys<K, G, F>(group_size: usize, keys: K, make: F) -> impl Generator
where
    K: IntoIterator<Item = Value>,
    K::IntoIter: Send,
    G: Generator,
    F: FnMut(&Value) -> G + Send,
{
    let group_size = group_size.max(1);
    Keys { group_size, keys: keys.into_iter(), make, groups: Vec::new(), formed: false, turn: 0, last: None }
}

/// A group of threads that work on the same key.
struct Group<G> {
    members: Members,
    /// The key with its generator; `None` before the first and after the last.
    current: Option<(Value, G)>,
}

struct Keys<K, G, F> {
    /// The number of threads for each key.
    group_size: usize,
    keys: K,
    make: F,
    groups: Vec<Group<G>>,
    formed: bool,
    /// The group that is called first.
    turn: usize,
    /// The group that returned the last operation.
    last: Option<usize>,
}

impl<K, G, F> Keys<K, G, F>
where
    K: Iterator<Item = Value> + Send,
    G: Generator,
    F: FnMut(&Value) -> G + Send,
{
    /// Divides the threads into groups. Their number is known from the first call.
    fn form(&mut self, threads: usize) {
        if std::mem::replace(&mut self.formed, true) {
            return;
        }
        let mut left: VecDeque<usize> = (0..threads).collect();
        while !left.is_empty() {
            let members = left.drain(..self.group_size.min(left.len())).collect();
            self.groups.push(Group { members, current: None });
        }
    }

    /// The next operation of a group, which takes a new key when the last one is done.
    fn next_of(&mut self, group: usize, context: &Context<'_>) -> NextOp {
        let Group { members, current } = &mut self.groups[group];
        loop {
            if current.is_none() {
                // Take a key only if a thread of the group is free to begin it.
                if !members.iter().any(|thread| context.free.contains(thread)) {
                    return NextOp::Pending { until: None };
                }
                let Some(key) = self.keys.next() else { return NextOp::Done };
                let generator = (self.make)(&key);
                *current = Some((key, generator));
            }
            let Some((key, generator)) = current else { return NextOp::Done };
            match next_within(context, members, |within| generator.next(within)) {
                NextOp::Done => *current = None,
                NextOp::Op { mut op, thread, intended } => {
                    op.key = Some(key.clone());
                    return NextOp::Op { op, thread, intended };
                }
                pending => return pending,
            }
        }
    }
}

impl<K, G, F> Generator for Keys<K, G, F>
where
    K: Iterator<Item = Value> + Send,
    G: Generator,
    F: FnMut(&Value) -> G + Send,
{
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        self.form(context.threads);
        let count = self.groups.len();
        let mut wait_state = WaitState::default();
        for group in (self.turn..count).chain(0..self.turn) {
            if let Some(op) = wait_state.add(self.next_of(group, context)) {
                self.last = Some(group);
                self.turn = (group + 1) % count;
                return op;
            }
        }
        wait_state.next()
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        for (at, group) in self.groups.iter_mut().enumerate() {
            let is_own = event.kind != EventType::Invoke || self.last == Some(at);
            if is_own && let Some((_, generator)) = &mut group.current {
                update_within(context, &group.members, |within| generator.update(within, event));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::super::source::ops;
    use super::super::testing::{Step, op, play};
    use super::*;

    fn keys(count: u64) -> impl Iterator<Item = Value> + Send {
        (0..count).map(Value::from)
    }

    fn seen(steps: &[Step]) -> Vec<(u64, u64)> {
        let number = |value: &Value| value.as_u64().unwrap();
        steps.iter().map(|step| (number(step.op.key.as_ref().unwrap()), number(&step.op.value))).collect()
    }

    #[test]
    fn sequential_keys_come_one_after_the_other() {
        let steps = play(sequential_keys(keys(3), |_| ops([op(1), op(2)])), 4, 99);
        assert_eq!(seen(&steps), [(0, 1), (0, 2), (1, 1), (1, 2), (2, 1), (2, 2)]);
        assert!(play(sequential_keys(keys(0), |_| ops([op(1)])), 4, 99).is_empty());
    }

    #[test]
    fn groups_work_concurrently_and_finish_each_key() {
        let steps = play(concurrent_keys(2, keys(7), |_| ops((0..5).map(op))), 5, 999);
        let mut values: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        let mut groups: BTreeMap<u64, BTreeSet<usize>> = BTreeMap::new();
        for (step, (key, value)) in steps.iter().zip(seen(&steps)) {
            values.entry(key).or_default().push(value);
            groups.entry(key).or_default().insert(step.thread / 2);
        }
        assert_eq!(values.len(), 7);
        assert!(values.values().all(|seen| *seen == [0, 1, 2, 3, 4]), "{values:?}");
        assert!(groups.values().all(|of| of.len() == 1), "{groups:?}");
        let at_first: BTreeSet<u64> = steps
            .iter()
            .zip(seen(&steps))
            .filter(|(step, _)| step.time == 0)
            .map(|(_, seen)| seen.0)
            .collect();
        assert_eq!(at_first, BTreeSet::from([0, 1, 2]));
    }
}
