//! Requests with known responses, which `ordalia target check` sends before the workload's operations.

use ordalia_node::{Body, ErrorCode, Value};
use ordalia_runner::target::{SampleRequest, SampleRequests};
use serde_json::json;

use crate::file::TargetFile;

const ABSENT: &str = "if this response means that the key does not exist, list it under `absent` in [errors], and make \
     sure that nothing under `unknown` matches it";
const MISMATCH: &str =
    "if this response means that the key has a different value, list it under `mismatch` in [errors]";
const REQUEST: &str = "compare this request's definition with what the server expects";
const VALUE: &str = "check that the write sends {value}, that the read uses the same key, and that `value` in \
     [requests.read] points to the result. If all three are correct, the server lost the write";
const ROWS: &str =
    "a scan must return the rows from {start_key} (inclusive) to {end_key} (exclusive), in key order";
const EFFECTS: &str = "check that a worker runs the job, and that `effects` returns the numbers that jobs have recorded under this key";
const DATA_LOST: &str = "the data did not survive the kill, so tests with kill faults will report data loss. Store the \
     data in {data}, or omit kill from `faults`";

/// A job number higher than any that the workload submits.
const JOB: u64 = 2_000_000_000;

fn sample(request: &Value, expected: Result<Value, ErrorCode>, remedy: &'static str) -> SampleRequest {
    let expected = expected.map(|response| Body::new(&response));
    SampleRequest { request: Body::new(request), expected, outdated: Vec::new(), is_awaited: false, remedy }
}

fn succeeds(request: &Value) -> SampleRequest {
    sample(request, Ok(json!({"type": format!("{}_ok", Body::new(request).kind())})), REQUEST)
}

pub(crate) fn requests(file: &TargetFile, supports: &[&str]) -> SampleRequests {
    let mut samples = if supports.contains(&"write") { store_samples(supports) } else { other_samples(file) };
    samples.in_order.push(succeeds(&json!({"type": "txn", "txn": [["r", 1, null]]})));
    samples.in_order.retain(|sample| supports.contains(&sample.request.kind()));
    samples.observed_update.take_if(|(_, read)| !supports.contains(&read.request.kind()));
    if supports.contains(&"submit") {
        // The update is sent repeatedly, so give it a different key and job number than the `effects` sample checks.
        samples.update = Some(Body::new(&json!({"type": "submit", "key": "k0", "value": JOB + 1})));
    }
    samples.update = samples.update.or_else(|| Some(samples.in_order.first()?.request.clone()));
    if file.roles.iter().all(|role| file.leader_probe(role).is_none())
        && !file.client.protocol.spec().reports_leader()
        && file.lists_any(&["peer_addr", "peer_host", "peer_port"])
    {
        samples.advice.push("there is no [leader] probe, so faults cannot target the leader".to_owned());
    }
    if file.model.is_some() || !file.checkers.is_empty() {
        let advice = "this file's model and checkers were not exercised; to try them, run a test with --faults \
             none -t 2s";
        samples.advice.push(advice.to_owned());
    }
    let tables = [("membership", file.membership.is_some()), ("upgrade", file.upgrade.is_some())];
    let described = tables.into_iter().filter_map(|(name, is_present)| is_present.then_some(name));
    samples.advice.extend(described.chain(file.faults.custom.keys().map(String::as_str)).map(|name| {
        format!(
            "the commands for the {name} fault were not exercised; to try them, run a test with \
             --faults {name} -t 5s"
        )
    }));
    samples
}

fn store_samples(supports: &[&str]) -> SampleRequests {
    let write = |key: &str, value: u64| json!({"type": "write", "key": key, "value": value});
    let cas = |key: &str, from: u64| json!({"type": "cas", "key": key, "from": from, "to": 2});
    let read = |key: &str| json!({"type": "read", "key": key});
    let holds =
        |key, value: u64, remedy| sample(&read(key), Ok(json!({"type": "read_ok", "value": value})), remedy);
    let reads = |value, remedy| holds("k1", value, remedy);
    let is_absent = |key| sample(&read(key), Err(ErrorCode::KeyDoesNotExist), ABSENT);
    let after = |earlier: &[SampleRequest], sample| SampleRequest {
        outdated: earlier.iter().map(|earlier| earlier.expected.clone()).collect(),
        ..sample
    };
    // Write zero, because many programs mistake it for a missing value.
    let mut samples = SampleRequests {
        in_order: vec![
            is_absent("k1"),
            succeeds(&write("k1", 0)),
            after(&[is_absent("k1")], reads(0, VALUE)),
        ],
        // Write twice, in case the store always lags one write behind.
        control: vec![succeeds(&write("k3", 0)), succeeds(&write("k3", 0)), holds("k3", 0, VALUE)],
        update: Some(Body::new(&write("k0", 1))),
        observed_update: Some((Body::new(&write("observed", 6)), holds("observed", 6, VALUE))),
        after_restart: Some(holds("kept", 2, DATA_LOST)),
        ..SampleRequests::default()
    };
    if supports.contains(&"cas") {
        let refused = sample(&cas("k1", 7), Err(ErrorCode::PreconditionFailed), MISMATCH);
        samples.in_order.extend([
            refused,
            succeeds(&cas("k1", 0)),
            after(&[is_absent("k1"), reads(0, VALUE)], reads(2, REQUEST)),
        ]);
    } else if !supports.contains(&"txn") {
        samples.advice.push(
            "there is no cas request; define one so that tests can also detect lost updates".to_owned(),
        );
    }
    if supports.contains(&"delete") {
        samples.in_order.extend([
            succeeds(&write("k2", 1)),
            succeeds(&json!({"type": "delete", "key": "k2"})),
            after(&[holds("k2", 1, VALUE)], is_absent("k2")),
        ]);
    }
    if supports.contains(&"scan") {
        // Write the keys out of order, including one on either side of the scanned range.
        for (key, value) in [("k4c", 3), ("k4a", 1), ("k4d", 4), ("k4b", 2)] {
            samples.in_order.push(succeeds(&write(key, value)));
        }
        let scan = json!({"type": "scan", "start_key": "k4b", "end_key": "k4d"});
        let finds = |rows: Value| sample(&scan, Ok(json!({"type": "scan_ok", "rows": rows})), ROWS);
        let earlier = [finds(json!([])), finds(json!([["k4c", 3]]))];
        samples.in_order.push(after(&earlier, finds(json!([["k4b", 2], ["k4c", 3]]))));
    }
    // Use a dedicated key for the value that must survive the restart, because the workload runs in between and may
    // overwrite the other keys.
    samples.in_order.push(succeeds(&write("kept", 2)));
    samples
}

fn other_samples(file: &TargetFile) -> SampleRequests {
    /// A lease ID far above those that the workload uses during the check.
    const LEASE: u64 = 10_000_000;
    let mut add = json!({"type": "add", "key": "k5", "delta": 1});
    if !file.has_only_named_counters() {
        add["element"] = 1.into();
    }
    // There are no lock samples, because a retried acquire would find the lock held by its own first attempt.
    let requests = [
        json!({"type": "topology", "topology": {}}),
        json!({"type": "broadcast", "message": 1}),
        add,
        json!({"type": "send", "key": "1", "msg": 1}),
        json!({"type": "generate"}),
        json!({"type": "enqueue", "key": "k1", "value": 1}),
        json!({"type": "dequeue", "key": "k1"}),
        json!({"type": "submit", "key": "k1", "value": JOB}),
        json!({"type": "join", "key": "k2", "owner": "c0"}),
        json!({"type": "members", "key": "k2"}),
        json!({"type": "leave", "key": "k2", "owner": "c0"}),
        json!({"type": "hold", "key": "k3", "owner": "c0"}),
        json!({"type": "holders", "key": "k3"}),
        json!({"type": "leader", "key": "k4"}),
        json!({"type": "grant_lease", "lease": LEASE, "ttl_ms": 10_000}),
        json!({"type": "keep_alive", "lease": LEASE}),
        json!({"type": "echo", "echo": "hello"}),
        json!({"type": "read"}),
        json!({"type": "poll", "offsets": {"1": 0}}),
        json!({"type": "commit_offsets", "offsets": {"1": 0}}),
        json!({"type": "list_committed_offsets", "keys": ["1"]}),
    ];
    let exists = Ok(json!({"type": "read_lease_ok", "exists": true}));
    let read_lease = sample(&json!({"type": "read_lease", "lease": LEASE}), exists, REQUEST);
    let mut in_order: Vec<SampleRequest> = requests.iter().map(succeeds).chain([read_lease]).collect();
    // A broker may acknowledge a value before it can deliver it, so retry the dequeue while the queue looks empty.
    for dequeue in in_order.iter_mut().filter(|sample| sample.request.kind() == "dequeue") {
        dequeue.outdated.push(Err(ErrorCode::KeyDoesNotExist));
        dequeue.is_awaited = true;
    }
    let effects = |values: &[u64]| Ok(Body::new(&json!({"type": "effects_ok", "values": values})));
    in_order.push(SampleRequest {
        request: Body::new(&json!({"type": "effects", "key": "k1"})),
        expected: effects(&[JOB]),
        outdated: vec![effects(&[])],
        is_awaited: true,
        remedy: EFFECTS,
    });
    let enqueue = Body::new(&json!({"type": "enqueue", "key": "observed", "value": JOB}));
    let dequeued = Ok(json!({"type": "dequeue_ok", "value": JOB}));
    let dequeue = sample(&json!({"type": "dequeue", "key": "observed"}), dequeued, REQUEST);
    SampleRequests { in_order, observed_update: Some((enqueue, dequeue)), ..SampleRequests::default() }
}
