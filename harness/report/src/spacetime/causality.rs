//! The happened-before relation of a trace, as Lamport clocks and vector clocks.
//!
//! An event happens before another (Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System",
//! 1978) if it comes earlier in the same process, if it sends what the other receives, or if there is such a
//! chain between them. Vector clocks (Fidge, 1988; Mattern, 1989) say exactly that: a happens before b if and
//! only if V(a) < V(b). A restarted process counts as one process with its earlier incarnations, so the causal past
//! is an upper bound.

use std::collections::HashMap;

/// What one process sends to another, with its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Signal {
    /// A message between nodes.
    Message(u64),
    /// A client's request.
    Request(u64),
    /// A node's response.
    Reply(u64),
}

/// What an event sends and receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step {
    /// The process, from 0.
    pub lane: usize,
    /// What the event sends.
    pub sends: Option<Signal>,
    /// What the event receives.
    pub receives: Option<Signal>,
}

/// The clocks of events, in the order of the events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Clocks {
    lanes: usize,
    lamport: Vec<u32>,
    /// One row an event, one number a process.
    vectors: Vec<u32>,
}

impl Clocks {
    /// Computes the clocks of events. In `steps` every send must come before its receive. A receive without a send
    /// (the trace was cut) has no cause but the event before it; of two sends with one number the first counts.
    pub(super) fn new(lanes: usize, steps: &[Step]) -> Self {
        let mut clocks =
            Clocks { lanes, lamport: Vec::with_capacity(steps.len()), vectors: vec![0; lanes * steps.len()] };
        let mut latest: Vec<Option<usize>> = vec![None; lanes];
        let mut sources: HashMap<Signal, usize> = HashMap::new();
        for (at, step) in steps.iter().enumerate() {
            let source = step.receives.and_then(|signal| sources.get(&signal).copied());
            let mut lamport = 0;
            for cause in [latest[step.lane], source].into_iter().flatten() {
                lamport = lamport.max(clocks.lamport[cause]);
                clocks.learn(at, cause);
            }
            clocks.lamport.push(lamport + 1);
            clocks.vectors[at * lanes + step.lane] += 1;
            latest[step.lane] = Some(at);
            if let Some(signal) = step.sends {
                sources.entry(signal).or_insert(at);
            }
        }
        clocks
    }

    /// Merges a cause's vector clock into an event's.
    fn learn(&mut self, at: usize, cause: usize) {
        let (known, rest) = self.vectors.split_at_mut(at * self.lanes);
        let cause = &known[cause * self.lanes..][..self.lanes];
        for (own, theirs) in rest[..self.lanes].iter_mut().zip(cause) {
            *own = (*own).max(*theirs);
        }
    }

    /// The event's Lamport clock: one more than the greatest among its causes, from 1.
    pub(super) fn lamport(&self, event: usize) -> u32 {
        self.lamport[event]
    }

    /// The event's vector clock: for each process the number of events in the causal past, the event itself included.
    pub(super) fn vector(&self, event: usize) -> &[u32] {
        &self.vectors[event * self.lanes..][..self.lanes]
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// V(a) < V(b): nowhere greater, and somewhere less.
    fn is_less(a: &[u32], b: &[u32]) -> bool {
        a != b && a.iter().zip(b).all(|(a, b)| a <= b)
    }

    /// The transitive closure of the definition's edges.
    fn reaches(steps: &[Step]) -> impl Fn(usize, usize) -> bool {
        let count = steps.len();
        let mut reach = vec![vec![false; count]; count];
        for b in 0..count {
            for a in 0..b {
                let first = |s: Signal| steps.iter().position(|step| step.sends == Some(s));
                let carried = steps[b].receives.is_some_and(|signal| first(signal) == Some(a));
                reach[a][b] = steps[a].lane == steps[b].lane || carried;
            }
        }
        for via in 0..count {
            for a in 0..count {
                for b in 0..count {
                    reach[a][b] |= reach[a][via] && reach[via][b];
                }
            }
        }
        move |a, b| reach[a][b]
    }

    /// Small traces. There are only a few message numbers, so that messages are duplicated, lost, and received without
    /// a send.
    fn traces() -> impl Strategy<Value = Vec<Step>> {
        let signal = || {
            prop_oneof![
                2 => Just(None),
                4 => (0_u64..6).prop_map(|n| Some(Signal::Message(n))),
                1 => (0_u64..6).prop_map(|n| Some(Signal::Request(n))),
            ]
        };
        let step = (0_usize..4, signal(), signal()).prop_map(|(lane, sends, receives)| {
            // An event that receives what it sends would be its own cause.
            let receives = receives.filter(|receives| sends != Some(*receives));
            Step { lane, sends, receives }
        });
        prop::collection::vec(step, 0..24)
    }

    proptest! {
        #[test]
        fn vector_clocks_equal_the_happened_before_relation(steps in traces()) {
            let clocks = Clocks::new(4, &steps);
            let reach = reaches(&steps);
            for a in 0..steps.len() {
                for b in 0..steps.len() {
                    let before = is_less(clocks.vector(a), clocks.vector(b));
                    prop_assert_eq!(before, reach(a, b), "{} and {} of {:?}", a, b, steps);
                }
            }
        }

        #[test]
        fn a_lamport_clock_is_one_more_than_the_greatest_of_its_causes(steps in traces()) {
            let clocks = Clocks::new(4, &steps);
            let reach = reaches(&steps);
            for b in 0..steps.len() {
                let causes = (0..b).filter(|a| reach(*a, b));
                let greatest = causes.map(|a| clocks.lamport(a)).max();
                prop_assert_eq!(clocks.lamport(b), greatest.unwrap_or(0) + 1);
            }
        }

        #[test]
        fn a_vector_clock_counts_the_causal_past(steps in traces()) {
            let clocks = Clocks::new(4, &steps);
            let reach = reaches(&steps);
            for b in 0..steps.len() {
                for lane in 0..4 {
                    let past = (0..=b).filter(|a| steps[*a].lane == lane && (*a == b || reach(*a, b)));
                    prop_assert_eq!(clocks.vector(b)[lane] as usize, past.count());
                }
            }
        }
    }

    #[test]
    fn clocks_of_an_example_with_three_processes() {
        let step = |lane, sends, receives| Step { lane, sends, receives };
        let one = Some(Signal::Message(1));
        let two = Some(Signal::Message(2));
        let steps = [
            step(0, one, None),
            step(1, None, None),
            step(1, None, one),
            step(1, two, None),
            step(2, None, None),
            step(2, None, two),
        ];
        let clocks = Clocks::new(3, &steps);
        assert_eq!(clocks.vector(3), [1, 3, 0]);
        assert_eq!(clocks.vector(5), [1, 3, 2]);
        assert_eq!([3, 5].map(|event| clocks.lamport(event)), [3, 4]);
        assert!(!is_less(clocks.vector(0), clocks.vector(4)) && !is_less(clocks.vector(4), clocks.vector(0)));
    }
}
