//! The properties, by their names on the command line.

use ordalia_history::Value;

use super::{
    Bank, CausalReverse, Convergence, Counter, EtcdRobustnessChecker, Kafka, LongFork, Monotonic,
    RevisionOrderChecker, Sequential, SessionGuarantee, SessionGuaranteeKind, SetFull, TotalQueue, UniqueIds,
    Watch,
};
use crate::{Checker, CheckerInfo};

/// The checkers for all properties other than linearizability.
pub static PROPERTIES: &[CheckerInfo] = &[
    CheckerInfo {
        name: "sequential",
        about: "register operations have a total order consistent with each process's order; real time is \
             ignored",
        make: |initial| Box::new(Sequential::registers(initial.clone())),
    },
    CheckerInfo {
        name: "read-your-writes",
        about: "a process that reads a register always sees its own latest write or a newer one",
        make: |initial| session(SessionGuaranteeKind::ReadYourWrites, initial),
    },
    CheckerInfo {
        name: "monotonic-reads",
        about: "a process never reads a register value older than one it has already read",
        make: |initial| session(SessionGuaranteeKind::MonotonicReads, initial),
    },
    CheckerInfo {
        name: "monotonic-writes",
        about: "a process's register writes become visible in the order it issued them",
        make: |initial| session(SessionGuaranteeKind::MonotonicWrites, initial),
    },
    CheckerInfo {
        name: "writes-follow-reads",
        about: "any process that sees a write also sees everything the writer had previously read",
        make: |initial| session(SessionGuaranteeKind::WritesFollowReads, initial),
    },
    CheckerInfo {
        name: "set-full",
        about: "a set has no lost, duplicated or unexpected elements",
        make: |_| Box::new(SetFull { linearizable: false }),
    },
    CheckerInfo {
        name: "set-full-linearizable",
        about: "like set-full, but each read must also include every element acknowledged before the read \
             began",
        make: |_| Box::new(SetFull { linearizable: true }),
    },
    CheckerInfo {
        name: "total-queue",
        about: "every enqueued value has been dequeued exactly once by the time the queue is drained",
        make: |_| Box::new(TotalQueue::default()),
    },
    CheckerInfo {
        name: "total-queue-at-least-once",
        about: "like total-queue, but a value may be dequeued more than once",
        make: |_| Box::new(TotalQueue { at_least_once: true, ..TotalQueue::default() }),
    },
    CheckerInfo {
        name: "unique-ids",
        about: "no identifier is generated twice",
        make: |_| Box::new(UniqueIds),
    },
    CheckerInfo {
        name: "counter",
        about: "each counter read falls within the bounds set by the acknowledged and attempted additions",
        make: |initial| Box::new(Counter { initial: initial.as_i64().unwrap_or(0) }),
    },
    CheckerInfo {
        name: "bank",
        about: "transfers between accounts preserve the total, and no balance is negative",
        make: |_| Box::new(Bank::default()),
    },
    CheckerInfo {
        name: "long-fork",
        about: "no two reads of a group of keys see two writes in opposite orders",
        make: |_| Box::new(LongFork),
    },
    CheckerInfo {
        name: "causal-reverse",
        about: "a read that sees a write also sees every write acknowledged before that write began",
        make: |_| Box::new(CausalReverse),
    },
    CheckerInfo {
        name: "monotonic",
        about: "values from a monotonically increasing source never appear to go backwards",
        make: |_| Box::new(Monotonic::default()),
    },
    CheckerInfo {
        name: "convergence",
        about: "all nodes converge on the same value after the last write",
        make: |_| Box::new(Convergence::default()),
    },
    CheckerInfo {
        name: "kafka",
        about: "each offset holds one message, and polls return only committed messages, without skipping \
             or going backwards",
        make: |_| Box::new(Kafka { strict: false }),
    },
    CheckerInfo {
        name: "kafka-strict",
        about: "like kafka, but transactions must not interleave, offsets must follow real-time order, \
             and subscribers must not skip or rewind",
        make: |_| Box::new(Kafka { strict: true }),
    },
    CheckerInfo {
        name: "watch",
        about: "a watch reports every change to its keys exactly once and in order, and can be resumed \
             from a revision",
        make: |_| Box::new(Watch),
    },
    CheckerInfo {
        name: RevisionOrderChecker::NAME,
        about: "all revision-register keys share one revision counter, which follows real-time order",
        make: |_| Box::new(RevisionOrderChecker),
    },
    CheckerInfo {
        name: EtcdRobustnessChecker::NAME,
        about: "the requests in an etcd robustness test report are linearizable, and watches deliver the \
             resulting changes",
        make: |_| Box::new(EtcdRobustnessChecker),
    },
];

fn session(guarantee: SessionGuaranteeKind, initial: &Value) -> Box<dyn Checker> {
    Box::new(SessionGuarantee::new(guarantee).beginning_with(initial.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Budget, History, Verdict};

    #[test]
    fn checkers_have_their_registered_name_and_an_empty_history_is_unknown() {
        let nothing = History::new(Vec::new()).unwrap();
        for info in PROPERTIES {
            let checker = (info.make)(&Value::Null);
            assert_eq!(checker.name(), info.name);
            let judgement = checker.check(&nothing, &Budget::default());
            assert_eq!(judgement.valid, Verdict::Unknown, "{}", info.name);
            assert!(!judgement.reasons().is_empty(), "{}", info.name);
        }
    }
}
