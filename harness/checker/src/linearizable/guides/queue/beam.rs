//! Searches for the order in which the values pass through a queue, by aligning the puts with the takes.
//!
//! A general search must guess the order of concurrent puts, and learns only at their takes whether it was right. So it is
//! exponential in the length of the queue. This search pairs each put with its take at once, and never holds the queue.
//!
//! It is a beam search. A layer has the [`Prefix`]es with the same number of completed calls. Those that use the fewest crashed
//! calls are kept, and among them those whose calls complete first. Each pass has a wider beam, and if one fails without having
//! dropped a prefix, the history is illegal.

use std::collections::VecDeque;
use std::rc::Rc;

use foldhash::HashMap;

use super::prefix::{Pair, Part, Prefix, Successors, UnpairedCalls};
use super::{NEVER, Queue, Span};
use crate::linearizable::partition::sorted_by;
use crate::linearizable::{BudgetLimit, HeuristicResult, MemoryReservation, StepCounter};
use crate::models::QueueOrStackOp;

/// Each pass has a beam that is this many times as wide.
const WIDENING: usize = 4;

/// The number of crashed calls in a prefix, and the inversions of the others. The lowest is the best.
type Cost = (u32, u64);

/// A prefix in a beam.
struct Node {
    cost: Cost,
    prefix: Prefix,
    /// The position of its last pair in the log.
    last: Option<usize>,
}

/// A prefix that is not computed yet.
struct Candidate {
    cost: Cost,
    parent: Rc<Node>,
    pair: Pair,
}

struct Pass<'a> {
    queue: &'a Queue,
    steps: &'a StepCounter<'a>,
    successors: Successors<'a>,
    width: usize,
    /// The candidates for the next two layers: a pair has one or two completed calls.
    layers: VecDeque<Vec<Candidate>>,
    /// The pairs of all prefixes that were kept, each with the position of the one before.
    log: Vec<(Option<usize>, Pair)>,
    has_dropped: bool,
    /// The latest deadline of a prefix.
    furthest: u64,
    reservation: MemoryReservation<'a>,
    /// The most memory that a layer has needed.
    layer_bytes: usize,
}

pub(super) fn search(queue: &Queue, steps: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit> {
    let mut width = 1;
    loop {
        let mut pass = Pass {
            queue,
            steps,
            successors: Successors::new(queue),
            width,
            layers: VecDeque::from([Vec::new(), Vec::new()]),
            log: Vec::new(),
            has_dropped: false,
            furthest: 0,
            reservation: steps.tracker().reservation(),
            layer_bytes: 0,
        };
        match pass.run()? {
            Some(end) => return Ok(HeuristicResult::Legal { order: pass.order(&end) }),
            None if pass.has_dropped => width = width.saturating_mul(WIDENING),
            None => return Ok(HeuristicResult::Illegal { near: queue.event(pass.furthest) }),
        }
    }
}

impl Pass<'_> {
    /// A prefix that has all completed takes, if one is found.
    fn run(&mut self) -> Result<Option<Rc<Node>>, BudgetLimit> {
        let first = Node { cost: (0, 0), prefix: Prefix::first(self.queue, &mut |_| {}), last: None };
        let mut beam = vec![Rc::new(first)];
        for paired in 0.. {
            self.steps.reach(paired);
            for node in beam {
                self.furthest = self.furthest.max(node.prefix.deadline(self.queue));
                if self.furthest == NEVER {
                    return Ok(Some(node));
                }
                self.expand(&node);
            }
            if self.layers.iter().all(Vec::is_empty) {
                break;
            }
            self.layers.push_back(Vec::new());
            let candidates = self.layers.pop_front().expect("a layer was just added");
            beam = self.select(candidates)?;
        }
        Ok(None)
    }

    fn expand(&mut self, node: &Rc<Node>) {
        let Self { queue, successors, layers, .. } = self;
        successors.list(&node.prefix, &mut |pair| {
            let is_crashed = |part| matches!(part, Part::Crashed(_));
            let crashed = node.cost.0 + u32::from(is_crashed(pair.put) || is_crashed(pair.take));
            let candidate = Candidate {
                cost: (crashed, node.prefix.inversions_after(pair, queue)),
                parent: Rc::clone(node),
                pair,
            };
            layers[usize::from(crashed == node.cost.0)].push(candidate);
        });
    }

    /// The best candidates. One is left out if another has the same completed calls, and no more crashed ones of any class.
    fn select(&mut self, mut candidates: Vec<Candidate>) -> Result<Vec<Rc<Node>>, BudgetLimit> {
        self.steps.spend(4 * candidates.len())?;
        candidates.sort_by_key(|candidate| candidate.cost);
        let mut seen: HashMap<(UnpairedCalls, UnpairedCalls), Vec<Rc<[u32]>>> = HashMap::default();
        let mut beam = Vec::new();
        let mut bytes = size_of_val(&*candidates);
        for Candidate { cost, parent, pair } in candidates {
            if beam.len() == self.width {
                self.has_dropped = true;
                break;
            }
            let prefix = parent.prefix.then(pair, self.queue, &mut |_| {});
            let known = seen.entry((prefix.puts.clone(), prefix.takes.clone())).or_default();
            self.steps.spend(32 + prefix.size() + known.len() * (1 + prefix.used.len() / 8))?;
            if known.iter().any(|used| used.iter().zip(&*prefix.used).all(|(known, new)| known <= new)) {
                continue;
            }
            known.push(Rc::clone(&prefix.used));
            bytes += 2 * (size_of::<Node>() + 64 + 4 * prefix.size()) + size_of_val(&*prefix.used);
            self.charge(bytes)?;
            beam.push(Rc::new(Node { cost, prefix, last: Some(self.log.len()) }));
            self.log.push((parent.last, pair));
        }
        Ok(beam)
    }

    /// Reserves the memory for one more entry of the log, which grows by doubling, and for three layers of this size.
    fn charge(&mut self, layer_bytes: usize) -> Result<(), BudgetLimit> {
        let more = layer_bytes.saturating_sub(self.layer_bytes);
        self.layer_bytes += more;
        self.reservation.charge(3 * more + 2 * size_of::<(Option<usize>, Pair)>())
    }

    /// The calls in a legal order: each as early as the order of the pairs allows.
    fn order(&self, end: &Node) -> Vec<usize> {
        let path = Vec::from_iter(std::iter::successors(end.last, |at| self.log[*at].0));
        let mut timed: Vec<(u64, u32)> = Vec::new();
        let mut put_time = 0;
        let mut take_time = 0;
        let mut place = |span: &Span| {
            if !matches!(span.op, QueueOrStackOp::Put(_)) {
                take_time = span.from.max(take_time).max(put_time);
            }
            let time = match span.op {
                QueueOrStackOp::Put(_) => span.from.max(put_time),
                _ => take_time,
            };
            if matches!(span.op, QueueOrStackOp::Put(_) | QueueOrStackOp::Empty) {
                put_time = time;
            }
            timed.extend(span.call.map(|call| (time, call)));
        };
        let first = Prefix::first(self.queue, &mut place);
        path.iter().rev().fold(first, |prefix, at| prefix.then(self.log[*at].1, self.queue, &mut place));
        end.prefix.rest(self.queue).for_each(place);
        sorted_by((0..timed.len()).collect(), &|at| timed[at].0)
            .into_iter()
            .map(|at| timed[at].1 as usize)
            .collect()
    }
}
