//! The workloads: what clients invoke on a target, and how the results are checked. Each workload is a module
//! with its requests, its generator, its own checkers and its section of the report.
//!
//! # Workloads have their own checkers and report sections
//! The entry of a workload lists its checkers (`WorkloadInfo::checkers`), so `ordalia check` and `list` find them in the
//! catalog, like the general ones. A `Section` of the report is a function that turns the data of a run into a part of the
//! page, or into nothing. Checkers pass the locations of their findings to the section in the details of the verdict, and can
//! write files to the directory of the run (`Checker::check_with_evidence`).

mod coordination;
mod detection;
mod durability;
mod echo;
mod jobs;
mod kafka;
mod leader;
mod lease;
mod lock;
mod lookup;
mod mutex;
mod payments;
mod read_write;
mod register;
mod replicated;
mod revisions;
mod scan;
pub mod sensors;
mod set;
mod shared;
mod store;
mod transactions;
mod unique_ids;
mod word_count;

use coordination::{
    counter, election, events, nodes, presence, queue, sequence, synced, tree, versions, watch,
};
use ordalia_generator::WorkloadInfo;
use ordalia_report::Section;
use replicated::{Data, Replicated};
use revisions::{Extra, Revisions};
use transactions::{Bank, Pattern, Transactions};

/// Reads, writes and cas on many keys; each key must be linearizable. The other workloads are found by their names.
pub const fn register() -> WorkloadInfo {
    WorkloadInfo {
        name: "register",
        about: "reads, writes and cas on many keys; each key must be linearizable",
        make: |settings| Box::new(register::Register::new(settings)),
        requires: register::REQUIRES,
        checkers: &[],
    }
}

/// All workloads.
pub static ALL: &[WorkloadInfo] = &[
    register(),
    WorkloadInfo {
        name: "store",
        about: "keys that are deleted and created again; each key must be linearizable",
        make: |settings| Box::new(store::Store::without_transfers(settings)),
        requires: store::STORE_REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: store::TRANSFER,
        about: "like store, while clients ask the leader to transfer its leadership",
        make: |settings| Box::new(store::Store::with_transfers(settings)),
        requires: store::TRANSFER_REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "versions",
        about: "reads, writes and cas by version on nodes of a tree; each node must be linearizable",
        make: |settings| Box::new(versions::Versions::new(settings)),
        requires: &["get", "set", "multi", "SET"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "nodes",
        about: "nodes of a tree that are created again, by sessions that end; each node must be linearizable",
        make: |settings| Box::new(nodes::Nodes::new(settings)),
        requires: &["open_session", "close_session", "create", "remove", "multi", "get", "GET", "DELETE"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "tree",
        about: "random requests of all kinds on a few paths of a tree, for the invariants of the target",
        make: |settings| Box::new(tree::Tree(*settings)),
        requires: &[
            "open_session",
            "close_session",
            "heartbeat",
            "create",
            "get",
            "set",
            "remove",
            "exists",
            "children",
            "multi",
            "unwatch",
            "SET",
        ],
        checkers: &[],
    },
    WorkloadInfo {
        name: "sequence",
        about: "sequential nodes that are removed: numbers never repeat, and lists have the nodes that are there",
        make: |settings| Box::new(sequence::Sequence::new(settings)),
        requires: &["create", "remove", "children", "SET", "LIST"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "synced",
        about: "a read after a sync on the same node must see all writes acknowledged before the sync",
        make: |settings| Box::new(synced::Synced(*settings)),
        requires: &["get", "sync", "SET", "transfer"],
        checkers: synced::CHECKERS,
    },
    WorkloadInfo {
        name: "lock",
        about: "locks with fencing tokens; a lock may be lost with its session but never has two holders",
        make: |settings| Box::new(lock::Lock::new(settings)),
        requires: lock::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "lease",
        about: "leases are kept alive or left to end; each must last for its time to live, and then end",
        make: |settings| Box::new(lease::Lease(*settings)),
        requires: lease::REQUIRES,
        checkers: lease::CHECKERS,
    },
    WorkloadInfo {
        name: "election",
        about: "clients are elected and resign; each epoch has one leader, and epochs increase",
        make: |settings| Box::new(election::Election::new(settings)),
        requires: &["campaign", "resign", "leader"],
        checkers: election::CHECKERS,
    },
    WorkloadInfo {
        name: leader::NAME,
        about: "clients ask the nodes for the leader: each epoch has one leader, and at the end all nodes agree",
        make: |settings| Box::new(leader::Leader(*settings)),
        requires: leader::REQUIRES,
        checkers: leader::CHECKERS,
    },
    WorkloadInfo {
        name: "counter",
        about: "increments that return the new value; none is lost or applied twice",
        make: |settings| Box::new(counter::Counter::new(settings)),
        requires: &["add", "total"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "queue",
        about: "first-in-first-out queues, which are drained at the end",
        make: |settings| Box::new(queue::Queue::new(settings)),
        requires: &["enqueue", "dequeue"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "jobs",
        about: "jobs are submitted as fast as the workers run them; each must take effect, at least once or exactly once",
        make: |settings| Box::new(jobs::Jobs::new(settings)),
        requires: jobs::REQUIRES,
        checkers: jobs::CHECKERS,
    },
    WorkloadInfo {
        name: "watch",
        about: "persistent watches report every change, in order",
        make: |settings| Box::new(watch::Watch::new(settings)),
        requires: &["watch_log", "SET"],
        checkers: watch::CHECKERS,
    },
    WorkloadInfo {
        name: "watch-revisions",
        about: "watches that resume at a revision report every change once and in order",
        make: |settings| Box::new(Revisions::new(Extra::Nothing, settings)),
        requires: revisions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "watch-compaction",
        about: "like watch-revisions, while clients discard old revisions",
        make: |settings| Box::new(Revisions::new(Extra::Compaction, settings)),
        requires: revisions::COMPACTION_REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "watch-progress",
        about: "like watch-revisions, and a watch reports progress only after the changes up to there",
        make: |settings| Box::new(Revisions::new(Extra::Progress, settings)),
        requires: revisions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "events",
        about: "watches report every change once and in order, also when a node is created again",
        make: |settings| Box::new(events::Events::new(settings)),
        requires: &[
            "open_session",
            "close_session",
            "heartbeat",
            "events",
            "create",
            "set",
            "remove",
            "exists",
            "unwatch",
            "WATCH",
        ],
        checkers: events::CHECKERS,
    },
    WorkloadInfo {
        name: "ephemeral",
        about: "ephemeral nodes exist while their session is open, and are removed soon after it ends",
        make: |settings| Box::new(presence::Presence::ephemeral(settings)),
        requires: &["hold", "holders"],
        checkers: presence::EPHEMERAL_CHECKERS,
    },
    WorkloadInfo {
        name: "membership",
        about: "a group lists the members that joined and did not leave, while their sessions are open",
        make: |settings| Box::new(presence::Presence::membership(settings)),
        requires: &["join", "leave", "members"],
        checkers: presence::MEMBERSHIP_CHECKERS,
    },
    WorkloadInfo {
        name: "sensors",
        about: "sensors pass a barrier round by round while their configuration changes",
        make: |settings| Box::new(sensors::Sensors(*settings)),
        requires: &["get", "set"],
        checkers: sensors::checkers::ALL,
    },
    WorkloadInfo {
        name: echo::NAME,
        about: "Maelstrom's echo: every answer equals its request",
        make: |settings| Box::new(echo::Echoes(*settings)),
        requires: &["echo"],
        checkers: echo::CHECKERS,
    },
    WorkloadInfo {
        name: "broadcast",
        about: "Maelstrom's broadcast: at the end all nodes have every message",
        make: |settings| Box::new(Replicated::new(Data::Broadcast, settings)),
        requires: &["topology", "broadcast", "read"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "causal",
        about: "like broadcast, and no node delivers a message before its causes",
        make: |settings| Box::new(Replicated::new(Data::Causal, settings)),
        requires: &["topology", "broadcast", "read"],
        checkers: replicated::CAUSAL_ORDER,
    },
    WorkloadInfo {
        name: "g-set",
        about: "Maelstrom's g-set: at the end all nodes have every element",
        make: |settings| Box::new(Replicated::new(Data::GSet, settings)),
        requires: &["add", "read"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "g-counter",
        about: "Maelstrom's g-counter: at the end all nodes have the sum of all additions",
        make: |settings| Box::new(Replicated::new(Data::GCounter, settings)),
        requires: &["add", "read"],
        checkers: replicated::FINAL_SUM,
    },
    WorkloadInfo {
        name: "pn-counter",
        about: "Maelstrom's pn-counter: like g-counter, with negative additions too",
        make: |settings| Box::new(Replicated::new(Data::PnCounter, settings)),
        requires: &["add", "read"],
        checkers: &[],
    },
    WorkloadInfo {
        name: "mutex",
        about: "all clients compete for a few locks; measures waiting time, fairness and messages",
        make: |settings| Box::new(mutex::Mutex::new(settings)),
        requires: lock::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "deadlock",
        about: "like mutex, but clients take two locks in any order",
        make: |settings| Box::new(mutex::Mutex::with_deadlocks(settings)),
        requires: lock::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "detection",
        about: "failure detectors suspect crashed nodes in time, and others only with a reason",
        make: |settings| Box::new(detection::Detection(*settings)),
        requires: detection::REQUIRES,
        checkers: detection::CHECKERS,
    },
    WorkloadInfo {
        name: "lookup",
        about: "keys of a distributed hash table are not lost, and move only when they must",
        make: |settings| Box::new(lookup::Lookup(*settings)),
        requires: lookup::REQUIRES,
        checkers: lookup::CHECKERS,
    },
    WorkloadInfo {
        name: "durability",
        about: "chains of cas; finds and counts acknowledged writes that are lost",
        make: |settings| Box::new(durability::Durability::new(settings)),
        requires: &["read", "cas"],
        checkers: durability::CHECKERS,
    },
    WorkloadInfo {
        name: "read-write",
        about: "reads and writes, judged by what the target promises: authentic, monotonic, regular or atomic",
        make: |settings| Box::new(read_write::ReadWrite(register::Register::new(settings))),
        requires: read_write::REQUIRES,
        checkers: read_write::CHECKERS,
    },
    WorkloadInfo {
        name: "payments",
        about: "coins are spent twice; one payment of each is confirmed, for good",
        make: |settings| Box::new(payments::Payments(*settings)),
        requires: payments::REQUIRES,
        checkers: payments::CHECKERS,
    },
    WorkloadInfo {
        name: "word-count",
        about: "batch jobs, whose output must be that of a sequential program",
        make: |settings| Box::new(word_count::WordCount(*settings)),
        requires: word_count::REQUIRES,
        checkers: word_count::CHECKERS,
    },
    WorkloadInfo {
        name: "plain-register",
        about: "as register, without cas",
        make: |settings| Box::new(register::Variant::Plain(register::Register::new(settings))),
        requires: read_write::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "lin-kv",
        about: "as register, with numbers as keys, as in Maelstrom",
        make: |settings| Box::new(register::Variant::LinKv(register::Register::new(settings))),
        requires: register::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "set",
        about: "each key is written once and read at the end; no acknowledged write may be lost",
        make: |settings| Box::new(set::Set::new(settings)),
        requires: set::REQUIRES,
        checkers: set::CHECKERS,
    },
    WorkloadInfo {
        name: "unique-ids",
        about: "no identifier may be generated twice",
        make: |settings| Box::new(unique_ids::UniqueIds(*settings)),
        requires: &["generate"],
        checkers: &[],
    },
    WorkloadInfo {
        name: kafka::NAME,
        about: "logs with offsets; no message may be lost, moved or skipped",
        make: |settings| Box::new(kafka::Kafka::new(settings)),
        requires: kafka::REQUIRES,
        checkers: kafka::CHECKERS,
    },
    WorkloadInfo {
        name: "list-append",
        about: "transactions that append to lists and read them; they must keep their isolation level",
        make: |settings| Box::new(Transactions::new(Pattern::ListAppend, *settings)),
        requires: transactions::REQUIRES,
        checkers: transactions::CHECKERS,
    },
    WorkloadInfo {
        name: "rw-register",
        about: "transactions that write unique values and read them",
        make: |settings| Box::new(Transactions::new(Pattern::RwRegister, *settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "mini-transactions",
        about: "short transactions that read each key before they write it, so that no search is needed",
        make: |settings| Box::new(Transactions::new(Pattern::Mini, *settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "long-fork",
        about: "single writes, and reads of groups of keys, which must agree on their order",
        make: |settings| Box::new(Transactions::new(Pattern::LongFork, *settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "write-skew",
        about: "transactions that read two keys and write one of them",
        make: |settings| Box::new(Transactions::new(Pattern::WriteSkew, *settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "txn-list-append",
        about: "list-append, by Maelstrom's name",
        make: |settings| Box::new(Transactions::new(Pattern::ListAppend, *settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "txn-rw-register",
        about: "rw-register, by Maelstrom's name",
        make: |settings| Box::new(Transactions::new(Pattern::RwRegister, *settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "bank",
        about: "transfers between accounts; every read must show the same total",
        make: |settings| Box::new(Bank(*settings)),
        requires: transactions::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "scan",
        about: "scans of ranges while keys are written and deleted; the store must be a linearizable ordered map",
        make: |settings| Box::new(scan::Scans::new(settings)),
        requires: scan::REQUIRES,
        checkers: &[],
    },
    WorkloadInfo {
        name: "txn-scan",
        about: "transactions that read a range of keys and insert a key; finds phantoms",
        make: |settings| Box::new(Transactions::new(Pattern::Scan, *settings)),
        requires: transactions::SCAN_REQUIRES,
        checkers: &[],
    },
];

/// The sections that workloads add to the report of a run, in the order in which it shows them.
pub static SECTIONS: &[Section] = &[sensors::rounds::SECTION];

/// The workload with this name.
pub fn find(name: &str) -> Option<&'static WorkloadInfo> {
    ALL.iter().find(|workload| workload.name == name)
}

#[cfg(test)]
mod tests {
    use ordalia_generator::{Context, Next, WorkloadSettings};

    use super::*;

    #[test]
    fn find_returns_the_workload_with_the_name() {
        for info in ALL {
            assert_eq!(find(info.name).unwrap().about, info.about);
        }
        assert!(find("nothing").is_none());
    }

    #[test]
    fn a_rate_of_zero_gives_no_load() {
        let settings =
            WorkloadSettings { threads: 2, nodes: 3, rate: Some(0.0), ..WorkloadSettings::default() };
        for info in ALL {
            let context = Context { time: 60_000_000_000, free: &[0, 1], threads: 2 };
            if let Next::Op { op, .. } = (info.make)(&settings).load().next(&context) {
                assert_eq!(op.f, "topology", "{}", info.name);
            }
        }
    }
}
