//! The claims supported by the built-in workloads. In each list, a claim precedes the claims that it implies.
//!
//! Claims are checked with the same models, levels and checkers as `ordalia check`. Any that are not listed
//! here either do not fit a workload or, like `convergence`, would accept a system that loses acknowledged
//! writes.

use ordalia_checker::properties::{PROPERTIES, SessionGuarantee, SessionGuaranteeKind, TotalQueue};
use ordalia_checker::transactions::{IsolationChecker, Level};
use ordalia_checker::{Checker, ClaimInfo, linearizability_checker, models};
use ordalia_history::{Operation, Outcome, Value};

use super::translated::{TranslatingChecker, Translation};

/// The claim of a store whose updates are linearizable, but whose reads may be stale.
pub(crate) const LINEARIZABLE_WRITES: &str = "linearizable-writes";

/// The enqueues of a queue whose order is not checked. A queue of a real broker is costly, and hundreds of them slow it down.
const LONG_QUEUE: u64 = 1_000;

/// The checkers of the default claim among these.
pub(crate) fn default_checkers(claims: Vec<ClaimInfo>) -> Vec<Box<dyn Checker>> {
    claims.into_iter().filter(|claim| claim.is_default).flat_map(|claim| claim.checkers).collect()
}

/// The checker of this name as a claim; `None` if there is no such checker.
pub(crate) fn property(name: &str) -> Option<ClaimInfo> {
    let info = PROPERTIES.iter().find(|info| info.name == name)?;
    Some(ClaimInfo::new(info.name, info.about, vec![(info.make)(&Value::Null)]))
}

/// The model of this name as a claim; `None` if there is no such model.
pub(crate) fn model(name: &'static str, about: &str) -> Option<ClaimInfo> {
    let checker: Box<dyn Checker> = linearizability_checker(name, None, "auto").ok()?;
    Some(ClaimInfo::new(name, about, vec![checker]))
}

/// The claim that these checkers make together, one of which is a model.
pub(crate) fn linearizable(checkers: Vec<Box<dyn Checker>>) -> ClaimInfo {
    let [(name, about), ..] = ordalia_checker::CHECKERS;
    ClaimInfo::new(name, about, checkers)
}

/// The claims of registers with read, write and cas, whose values are unique.
pub(crate) fn registers() -> Vec<ClaimInfo> {
    let sessions = SessionGuaranteeKind::ALL.map(SessionGuaranteeKind::name);
    let mut weaker = vec!["sequential"];
    weaker.extend(sessions);

    let strongest = linearizable(vec![models::Register::with_cas(Value::Null).checker()]);
    let mut claims = vec![strongest.also_named(&["register", "cas-register"]).implying(&weaker).by_default()];
    claims.push(linearizable_writes());
    claims.extend(property("sequential").map(|claim| claim.implying(&sessions)));
    claims.extend(sessions.into_iter().filter_map(property));
    claims
}

fn linearizable_writes() -> ClaimInfo {
    // A failed cas is left out like a read, because it may have compared a stale value.
    let updates = |operation: &Operation| {
        Vec::from_iter(
            (operation.f != "read" && operation.outcome != Outcome::Fail).then(|| operation.clone()),
        )
    };
    let writes = TranslatingChecker {
        name: LINEARIZABLE_WRITES,
        translate: Translation::Each(updates),
        checker: models::Register::with_cas(Value::Null).checker(),
    };
    let reads = SessionGuaranteeKind::MonotonicReads;
    ClaimInfo::new(
        LINEARIZABLE_WRITES,
        "writes and compare-and-sets are linearizable; reads may be stale, but never go back within a process",
        vec![Box::new(writes), Box::new(SessionGuarantee::new(reads).forbidding_unwritten_values())],
    )
    .implying(&[reads.name()])
}

/// The claims of queues that are drained at the end.
pub(crate) fn queues() -> Vec<ClaimInfo> {
    // Every claim lets a dequeue with unknown outcome take a value: it may have timed out after the queue had let go of it.
    let with_model = TotalQueue { crashed_take: true, ..TotalQueue::default() };
    let exactly_once = TotalQueue { hides_values: true, ..with_model };
    let at_least_once = TotalQueue { at_least_once: true, ..exactly_once };
    vec![
        ClaimInfo::new(
            "fifo",
            "each value is dequeued exactly once and in order, and a non-empty queue never appears empty",
            vec![models::FifoQueue::default().checker(), Box::new(with_model)],
        )
        .also_named(&["fifo-queue", "linearizable"])
        .implying(&["unordered", "exactly-once", "at-least-once"])
        .by_default(),
        ClaimInfo::new(
            "unordered",
            "each value is dequeued exactly once in any order, and a non-empty queue never appears empty",
            vec![models::UnorderedQueue::default().checker(), Box::new(with_model)],
        )
        .also_named(&["unordered-queue"])
        .implying(&["exactly-once", "at-least-once"]),
        ClaimInfo::new(
            "exactly-once",
            "each acknowledged value is eventually dequeued exactly once, and only enqueued values are \
             returned",
            vec![Box::new(exactly_once)],
        )
        .also_named(&["total-queue"])
        .with_writes_per_key(LONG_QUEUE)
        .implying(&["at-least-once"]),
        ClaimInfo::new(
            "at-least-once",
            "each acknowledged value is eventually dequeued at least once, and only enqueued values \
             are returned",
            vec![Box::new(at_least_once)],
        )
        .also_named(&["total-queue-at-least-once"])
        .with_writes_per_key(LONG_QUEUE),
    ]
}

/// The claims of transactions: all isolation levels.
pub(crate) fn levels() -> Vec<ClaimInfo> {
    let mut claims = Vec::new();
    for (name, level) in Level::ALL {
        let implied = Level::ALL.into_iter().filter(|(_, other)| *other != level && level.implies(*other));
        let weaker: Vec<&'static str> = implied.map(|(name, _)| name).collect();
        let about = format!("transactions satisfy the {name} isolation level");
        let claim = ClaimInfo::new(name, &about, vec![Box::new(IsolationChecker(level))]);
        let claim = claim.also_named(&level.aliases()).implying(&weaker);
        claims.push(if level == Level::STRICT { claim.by_default() } else { claim });
    }
    claims
}

/// The claims of counters that begin at 0, and whose increments return the new value.
pub(crate) fn counters() -> Vec<ClaimInfo> {
    let bounds = ordalia_checker::properties::Counter { initial: 0 };
    let strongest = linearizable(vec![models::Counter::new(0).checker(), Box::new(bounds)]);
    let mut claims = vec![strongest.implying(&["counter"]).by_default()];
    claims.extend(property("counter"));
    claims
}

/// The claims of logs with offsets.
pub(crate) fn logs() -> Vec<ClaimInfo> {
    let mut claims = Vec::from_iter(property("kafka-strict").map(|claim| claim.implying(&["kafka"])));
    claims.extend(property("kafka").map(ClaimInfo::by_default));
    claims
}
