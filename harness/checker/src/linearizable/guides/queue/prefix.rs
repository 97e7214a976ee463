//! The first values that have passed through a queue: the puts and takes that are paired, and the pairs that can follow.
//!
//! A put can be next if no unpaired call completed before its invocation, and a take if no unpaired take did. The queue can be
//! found empty between two pairs if no unpaired call completed before the invocation of that take, or of a paired one. Such a
//! take is placed at once, because it prevents nothing.
//!
//! Of the calls with one value that can be next, only the one that completes first is tried, and a crashed one only if there
//! is no other: in a legal order the two can be exchanged. The exception is a take that was invoked so late that it would keep
//! the queue from being found empty.

use std::rc::Rc;

use super::{NEVER, Queue, Span};
use crate::models::QueueOrStackOp;

/// A call of a pair.
#[derive(Clone, Copy, Debug)]
pub(super) enum Part {
    /// The call at this position among the completed puts, or among the completed takes.
    Completed(u32),
    /// The first unused call of this class of crashed calls.
    Crashed(u32),
}

/// A put, and the take that removes its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    pub(super) put: Part,
    pub(super) take: Part,
}

/// The unpaired calls among the completed puts, or among the completed takes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct UnpairedCalls {
    /// The calls from this position on were invoked after the completion of a pending one.
    next: u32,
    /// The unpaired calls before that position, in order of completion.
    pending: Vec<u32>,
    /// The number of times that a paired call completes after an unpaired one.
    inversions: u64,
}

impl UnpairedCalls {
    /// The first completion.
    fn deadline(&self, spans: &[Span]) -> u64 {
        self.pending.first().map_or(NEVER, |first| spans[*first as usize].by)
    }

    fn invoke(&mut self, spans: &[Span]) {
        while let Some(span) = spans.get(self.next as usize).filter(|span| span.from <= self.deadline(spans))
        {
            let at = self.pending.partition_point(|other| spans[*other as usize].by <= span.by);
            self.pending.insert(at, self.next);
            self.next += 1;
        }
    }

    /// The inversions once a pending call is paired.
    fn inversions_after(&self, call: &Span) -> u64 {
        self.inversions + u64::from(call.rank) + self.pending.len() as u64 - u64::from(self.next)
    }

    fn remove(&mut self, call: u32, spans: &[Span]) {
        self.inversions = self.inversions_after(&spans[call as usize]);
        self.pending.retain(|other| *other != call);
        self.invoke(spans);
    }

    fn spans<'a>(&'a self, spans: &'a [Span]) -> impl Iterator<Item = (u32, &'a Span)> {
        self.pending.iter().map(|at| (*at, &spans[*at as usize]))
    }
}

/// A sequence of pairs, without their order.
#[derive(Clone, Debug)]
pub(super) struct Prefix {
    pub(super) puts: UnpairedCalls,
    pub(super) takes: UnpairedCalls,
    /// The number of used calls in each class of crashed calls.
    pub(super) used: Rc<[u32]>,
    /// The latest invocation of a paired take.
    latest_take: u64,
}

impl Prefix {
    /// The prefix without pairs. `placed` is called with each take that finds the queue empty there.
    pub(super) fn first(queue: &Queue, placed: &mut dyn FnMut(&Span)) -> Self {
        let (puts, takes) = Default::default();
        let mut prefix = Self { puts, takes, used: vec![0; queue.crashed.len()].into(), latest_take: 0 };
        prefix.puts.invoke(&queue.puts);
        prefix.takes.invoke(&queue.takes);
        prefix.place_empties(queue, placed);
        prefix
    }

    /// The prefix with one more pair. `placed` is called with its put, its take, and each take that then finds nothing.
    pub(super) fn then(&self, pair: Pair, queue: &Queue, placed: &mut dyn FnMut(&Span)) -> Self {
        let mut next = self.clone();
        let mut remove = |part, unpaired: &mut UnpairedCalls, spans: &[Span]| match part {
            Part::Completed(at) => {
                unpaired.remove(at, spans);
                spans[at as usize]
            }
            Part::Crashed(class) => {
                Rc::make_mut(&mut next.used)[class as usize] += 1;
                queue.crashed[class as usize][self.used[class as usize] as usize]
            }
        };
        let put = remove(pair.put, &mut next.puts, &queue.puts);
        let take = remove(pair.take, &mut next.takes, &queue.takes);
        next.latest_take = next.latest_take.max(take.from);
        placed(&put);
        placed(&take);
        next.place_empties(queue, placed);
        next
    }

    fn place_empties(&mut self, queue: &Queue, placed: &mut dyn FnMut(&Span)) {
        let deadline = self.puts.deadline(&queue.puts);
        let fits = |(_, take): &(u32, &Span)| take.op == QueueOrStackOp::Empty && take.from <= deadline;
        while self.latest_take <= deadline {
            let Some(at) = self.takes.spans(&queue.takes).find(fits).map(|(at, _)| at) else { break };
            placed(&queue.takes[at as usize]);
            self.takes.remove(at, &queue.takes);
        }
    }

    /// The first completion of an unpaired take; [`NEVER`] if there is none, and so the history is legal.
    pub(super) fn deadline(&self, queue: &Queue) -> u64 {
        self.takes.deadline(&queue.takes)
    }

    /// How far the pairs, with this one, depart from the order of completion. Calls that complete late are better kept.
    pub(super) fn inversions_after(&self, pair: Pair, queue: &Queue) -> u64 {
        let inversions = |part, unpaired: &UnpairedCalls, spans: &[Span]| match part {
            Part::Completed(at) => unpaired.inversions_after(&spans[at as usize]),
            Part::Crashed(_) => unpaired.inversions,
        };
        inversions(pair.put, &self.puts, &queue.puts) + inversions(pair.take, &self.takes, &queue.takes)
    }

    /// The completed puts that are not paired, in order of invocation.
    pub(super) fn rest<'a>(&self, queue: &'a Queue) -> impl Iterator<Item = &'a Span> {
        let is_unpaired = |at: u32| at >= self.puts.next || self.puts.pending.contains(&at);
        (0..).zip(&queue.puts).filter(move |(at, _)| is_unpaired(*at)).map(|(_, put)| put)
    }

    /// The number of pending calls.
    pub(super) fn size(&self) -> usize {
        self.puts.pending.len() + self.takes.pending.len()
    }
}

/// What is known about a value while the pairs after one prefix are listed.
#[derive(Clone, Copy, Default)]
struct Choice {
    /// The put that can be next and completes first.
    put: Option<u32>,
    /// The earliest invocation of a take that was tried. It is 0 if no other take need be tried.
    tried: Option<u64>,
}

/// Lists the pairs that can follow a prefix.
pub(super) struct Successors<'a> {
    queue: &'a Queue,
    /// For each position among the takes, the invocation of the next one that found nothing.
    next_empty: Vec<u64>,
    /// An entry for each value. It is reset after each use.
    choices: Vec<Choice>,
}

impl<'a> Successors<'a> {
    pub(super) fn new(queue: &'a Queue) -> Self {
        let mut next_empty = vec![NEVER; queue.takes.len() + 1];
        for (at, take) in queue.takes.iter().enumerate().rev() {
            next_empty[at] = if take.op == QueueOrStackOp::Empty { take.from } else { next_empty[at + 1] };
        }
        Self { queue, next_empty, choices: vec![Choice::default(); queue.values] }
    }

    pub(super) fn list(&mut self, prefix: &Prefix, found: &mut dyn FnMut(Pair)) {
        let queue = self.queue;
        let deadline = prefix.deadline(self.queue);
        let puts = || prefix.puts.spans(&queue.puts).filter(|(_, put)| put.from <= deadline);
        for (at, put) in puts() {
            self.choice(put).put.get_or_insert(at);
        }
        self.with_completed_takes(prefix, found);
        let unknown = self.crashed(prefix, QueueOrStackOp::TakeUnknown, deadline);
        for (at, put) in puts() {
            let choice = std::mem::take(self.choice(put));
            if let (QueueOrStackOp::Put(value), true) =
                (put.op, choice.put.is_some() && choice.tried != Some(0))
            {
                let takes =
                    self.crashed(prefix, QueueOrStackOp::Take(value), deadline).into_iter().chain(unknown);
                for take in takes {
                    found(Pair { put: Part::Completed(at), take });
                }
            }
        }
        for value in prefix.takes.spans(&queue.takes).filter_map(|(_, take)| take.value()) {
            self.choices[value] = Choice::default();
        }
    }

    fn with_completed_takes(&mut self, prefix: &Prefix, found: &mut dyn FnMut(Pair)) {
        let queue = self.queue;
        let put_deadline = prefix.puts.deadline(&self.queue.puts);
        let empties = prefix.takes.spans(&queue.takes).filter(|(_, take)| take.op == QueueOrStackOp::Empty);
        let next_empty =
            empties.fold(self.next_empty[prefix.takes.next as usize], |first, empty| first.min(empty.1.from));
        for (at, take) in prefix.takes.spans(&queue.takes) {
            let QueueOrStackOp::Take(value) = take.op else { continue };
            let choice = self.choice(take);
            if choice.tried.is_some_and(|tried| tried <= take.from) {
                continue;
            }
            let is_harmless = take.by < next_empty || take.from <= put_deadline.max(prefix.latest_take);
            choice.tried = Some(if is_harmless { 0 } else { take.from });
            let completed = choice.put.map(Part::Completed);
            let deadline = put_deadline.min(prefix.deadline(queue));
            if let Some(put) =
                completed.or_else(|| self.crashed(prefix, QueueOrStackOp::Put(value), deadline))
            {
                found(Pair { put, take: Part::Completed(at) });
            }
        }
    }

    fn choice(&mut self, span: &Span) -> &mut Choice {
        &mut self.choices[span.value().expect("only calls with a value are paired")]
    }

    /// An unused crashed call with this operation that was invoked by the deadline.
    fn crashed(&self, prefix: &Prefix, op: QueueOrStackOp, deadline: u64) -> Option<Part> {
        let class = *self.queue.classes.get(&op)?;
        let call = self.queue.crashed[class].get(prefix.used[class] as usize)?;
        (call.from <= deadline).then_some(Part::Crashed(class as u32))
    }
}
