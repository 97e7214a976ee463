//! Generators that divide threads among other generators.
//!
//! Each child sees its threads numbered consecutively from 0, so these generators can be nested.

use std::borrow::Cow;

use ordalia_history::Event;

use super::choose::{Children, WaitState};
use crate::{Context, Generator, NextOp, Thread};

/// The threads of a child, in ascending order.
pub(crate) type Members = Vec<Thread>;

/// The free threads, as indices into the members.
fn positions(context: &Context<'_>, members: &[Thread]) -> Cow<'static, [Thread]> {
    let is_free = |thread: &Thread| context.free.binary_search(thread).is_ok();
    // `each_thread` calls this for every thread at every event, so a single member gets no allocation.
    if let [only] = members {
        return Cow::Borrowed(if is_free(only) { &[0] } else { &[] });
    }
    let mut positions = Vec::with_capacity(members.len());
    for (position, thread) in members.iter().enumerate() {
        if is_free(thread) {
            positions.push(position);
        }
    }
    Cow::Owned(positions)
}

/// Calls `next` of a child, for which its members are all threads.
pub(crate) fn next_within(
    context: &Context<'_>,
    members: &[Thread],
    next: impl FnOnce(&Context<'_>) -> NextOp,
) -> NextOp {
    let free = positions(context, members);
    if free.is_empty() {
        return NextOp::Pending { until: None };
    }
    let next = next(&Context { time: context.time, free: &free, threads: members.len() });
    match next {
        NextOp::Op { op, thread, intended } => NextOp::Op { op, thread: members[thread], intended },
        other => other,
    }
}

/// Calls `update` of a child, for which its members are all threads.
pub(crate) fn update_within(context: &Context<'_>, members: &[Thread], update: impl FnOnce(&Context<'_>)) {
    let free = positions(context, members);
    update(&Context { time: context.time, free: &free, threads: members.len() });
}

/// Children with their threads.
struct ThreadGroups {
    children: Children,
    members: Vec<Members>,
    /// The child that is called first, so that they take turns.
    turn: usize,
}

impl ThreadGroups {
    fn new(parts: Vec<(Members, Box<dyn Generator>)>) -> Self {
        let (members, children) = parts.into_iter().unzip();
        Self { children: Children::new(children), members, turn: 0 }
    }

    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let count = self.children.len();
        let mut wait_state = WaitState::default();
        for child in (self.turn..count).chain(0..self.turn) {
            if self.children.is_done(child) || self.members[child].is_empty() {
                continue;
            }
            let next = |within: &Context<'_>| self.children.next_of(child, within);
            if let Some(op) = wait_state.add(next_within(context, &self.members[child], next)) {
                self.turn = (child + 1) % count;
                return op;
            }
        }
        wait_state.next()
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        for (child, members) in self.members.iter().enumerate() {
            if self.children.may_own(child, event) {
                update_within(context, members, |within| self.children.update(child, within, event));
            }
        }
    }
}

/// Divides the threads at the first call, when their number is known.
struct LazyThreadGroups<F> {
    plan: Option<F>,
    groups: Option<ThreadGroups>,
}

impl<F> LazyThreadGroups<F>
where
    F: FnOnce(usize) -> Vec<(Members, Box<dyn Generator>)> + Send,
{
    fn new(plan: F) -> Self {
        Self { plan: Some(plan), groups: None }
    }
}

impl<F> Generator for LazyThreadGroups<F>
where
    F: FnOnce(usize) -> Vec<(Members, Box<dyn Generator>)> + Send,
{
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if let Some(plan) = self.plan.take() {
            self.groups = Some(ThreadGroups::new(plan(context.threads)));
        }
        self.groups.as_mut().map_or(NextOp::Done, |groups| groups.next(context))
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        if let Some(groups) = &mut self.groups {
            groups.update(context, event);
        }
    }
}

/// Reserves the given number of threads for each generator, in order, and assigns the remaining threads to
/// `rest`. A generator with no threads is skipped. Finishes when all are exhausted.
pub fn reserve(parts: Vec<(usize, Box<dyn Generator>)>, rest: impl Generator + 'static) -> impl Generator {
    LazyThreadGroups::new(move |threads| {
        let mut first = 0;
        let mut groups: Vec<(Members, Box<dyn Generator>)> = Vec::new();
        for (count, generator) in parts {
            let end = threads.min(first + count);
            groups.push(((first..end).collect(), generator));
            first = end;
        }
        groups.push(((first..threads).collect(), Box::new(rest)));
        groups
    })
}

/// Runs the inner generator only on the chosen threads.
pub fn on_threads<F>(choose: F, inner: impl Generator + 'static) -> impl Generator
where
    F: Fn(Thread) -> bool + Send,
{
    LazyThreadGroups::new(move |threads| {
        let members = (0..threads).filter(|thread| choose(*thread)).collect();
        vec![(members, Box::new(inner) as Box<dyn Generator>)]
    })
}

/// Creates a separate generator for each thread. Finishes when all are exhausted.
pub fn each_thread<G, F>(mut make: F) -> impl Generator
where
    G: Generator + 'static,
    F: FnMut(Thread) -> G + Send,
{
    LazyThreadGroups::new(move |threads| {
        (0..threads).map(|thread| (vec![thread], Box::new(make(thread)) as Box<dyn Generator>)).collect()
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::sequence::{phases, then};
    use super::super::source::{once, ops, repeat};
    use super::super::testing::{Step, op, play, values};
    use super::*;

    fn by_thread(steps: &[Step]) -> BTreeMap<Thread, Vec<u64>> {
        let mut threads: BTreeMap<Thread, Vec<u64>> = BTreeMap::new();
        for step in steps {
            threads.entry(step.thread).or_default().push(step.op.value.as_u64().unwrap());
        }
        threads
    }

    #[test]
    fn reserved_threads_run_only_their_generator() {
        let parts: Vec<(usize, Box<dyn Generator>)> =
            vec![(2, Box::new(repeat(op(1)))), (1, Box::new(repeat(op(2))))];
        for (thread, seen) in by_thread(&play(reserve(parts, repeat(op(3))), 5, 100)) {
            let expected = [1, 1, 2, 3, 3][thread];
            assert!(seen.len() >= 10 && seen.iter().all(|value| *value == expected), "{thread}: {seen:?}");
        }
    }

    #[test]
    fn generators_without_threads_are_skipped() {
        let parts: Vec<(usize, Box<dyn Generator>)> = vec![(9, Box::new(ops([op(1)])))];
        assert_eq!(values(&play(reserve(parts, repeat(op(2))), 3, 10)), [1]);
    }

    #[test]
    fn each_thread_has_its_own_generator() {
        let seen = by_thread(&play(each_thread(|thread| ops([op(thread as u64), op(9)])), 3, 99));
        assert_eq!(seen, BTreeMap::from([(0, vec![0, 9]), (1, vec![1, 9]), (2, vec![2, 9])]));
    }

    #[test]
    fn on_threads_uses_only_the_chosen_threads() {
        let parts: Vec<Box<dyn Generator>> = vec![Box::new(ops([op(1), op(2)])), Box::new(once(op(3)))];
        let odd = on_threads(|thread| thread % 2 == 1, phases(parts));
        let steps = play(odd, 4, 99);
        assert_eq!(by_thread(&steps).into_keys().collect::<Vec<_>>(), [1, 3]);
        assert_eq!(values(&steps), [1, 2, 3]);
    }

    #[test]
    fn divisions_can_be_nested() {
        let inner = reserve(
            vec![(1, Box::new(repeat(op(1))) as Box<dyn Generator>)],
            each_thread(|thread| ops([op(10 + thread as u64)])),
        );
        let outer = reserve(vec![(1, Box::new(ops([op(0)])) as Box<dyn Generator>)], inner);
        let seen = by_thread(&play(then(outer, once(op(99))), 4, 30));
        assert_eq!(seen[&0], [0]);
        assert!(seen[&1].iter().all(|value| *value == 1));
        assert_eq!((&seen[&2], &seen[&3]), (&vec![10], &vec![11]));
    }
}
