//! A history passes only if it shows something: a system that refuses or forgets all writes breaks few models.

use ordalia_checker::{History, TestVerdict, Verdict};
use ordalia_history::verdict::text::{count, many};
use ordalia_history::{Operation, Outcome, Value};

/// The number of updates from which one must be observed. A shorter history is taken for an example, and judged as it is.
const MANY_UPDATES: usize = 10;

/// The operations that only read.
const READS: [&str; 2] = ["read", "get"];

/// The updates whose success says nothing about the state. That of any other operation, such as a cas, is an observation.
const BLIND_UPDATES: [&str; 4] = ["write", "put", "append", "transfer"];

/// Makes a valid verdict unknown if many updates were tried, and no operation shows that any took effect.
pub fn require(history: &History, mut verdict: TestVerdict) -> TestVerdict {
    if let Some(why) = unobserved(&history.operations).filter(|_| verdict.valid == Verdict::Valid) {
        for (name, mut judgement) in std::mem::take(&mut verdict.checkers) {
            judgement.unknown("nothing-observed", why.clone());
            verdict.add(&name, judgement);
        }
    }
    verdict
}

fn unobserved(operations: &[Operation]) -> Option<String> {
    let of_clients = operations.iter().filter(|one| one.is_client());
    let (reads, updates): (Vec<&Operation>, Vec<_>) =
        of_clients.partition(|one| READS.contains(&one.f.as_str()));
    let results =
        Vec::from_iter(reads.iter().filter(|read| read.outcome == Outcome::Ok).map(|read| &read.output));
    let committed = Vec::from_iter(updates.iter().filter(|update| update.outcome == Outcome::Ok));
    let is_unobserved = if committed.is_empty() {
        // The objects may have had any value at first.
        results.windows(2).all(|pair| pair[0] == pair[1])
    } else {
        committed.iter().all(|update| BLIND_UPDATES.contains(&update.f.as_str()))
            && results.iter().all(|result| is_blank(result))
            // A read of 0 shows a write of 0.
&& !committed.iter().any(|update| is_blank(&update.input) && results.contains(&&update.input))
    };
    (is_unobserved && updates.len() >= MANY_UPDATES).then(|| {
        let (committed, all) = (count(committed.len() as u64), many(updates.len(), "update"));
        format!("nothing was observed: {committed} of {all} succeeded, and no read shows the effect of any")
    })
}

/// Whether a value is what an object has before its first update.
fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(_) => false,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(text) => text.is_empty(),
        Value::Array(elements) => elements.is_empty(),
        Value::Object(members) => members.values().all(is_blank),
    }
}
