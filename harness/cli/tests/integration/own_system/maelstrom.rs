//! Programs that speak Maelstrom's protocol.

use std::fs;

use ordalia_tiers::{needs, nightly, second_tier};

use crate::own_system::expect;
use crate::support::{expect_in, json, results};

const NODE: &str = "ROOT/harness/examples/maelstrom/node.py";
const PROGRAM: &str = env!("CARGO_BIN_EXE_ordalia");

#[needs("python3")]
#[test]
fn the_example_passes_its_workloads() {
    for workload in ["echo", "unique-ids", "lin-kv", "kafka"] {
        let flags =
            "--node-count 2 --time-limit 2 --rate 100 --latency 1 --availability total --client-timeout 20s";
        expect(&format!("run --maelstrom {NODE} -w {workload} {flags}"), 0, "VALID");
    }
}

#[needs("python3")]
#[nightly]
#[test]
fn weak_services_and_lost_messages_are_found() {
    expect(&format!("run --bin {NODE} seq-kv -w lin-kv -c 3n -n 3 -t 2 --keys 1"), 1, "(linearizable)");
    expect(
        &format!("run --maelstrom '\"{NODE}\" lww-kv' -w kafka -c 3n -n 2 -t 2 --keys 1"),
        1,
        "inconsistent-offsets",
    );
    let flags =
        "-w broadcast -n 3 -t 3 --topology line --nemesis partition:one --nemesis-interval 1 --seed 1";
    expect(&format!("run --maelstrom {NODE} {flags}"), 1, "(set-full)");
}

#[needs("python3")]
#[test]
fn committed_offsets_that_are_too_high_are_found() {
    let directory = results();
    let correct = fs::read_to_string(NODE.replace("ROOT", crate::support::ROOT)).unwrap();
    let wrong = correct.replace("max(offset,", "max(offset + 5,");
    fs::write(directory.path().join("high.py"), wrong).unwrap();
    let command = "run --bin 'python3 high.py' -w kafka -n 1 -t 2 -r 100 --seed 1";
    expect_in(directory.path(), command, 1, "(committed-offsets)");
}

#[needs("python3")]
#[test]
fn tests_are_repeated_until_one_is_not_valid() {
    let command = format!("run --bin {NODE} -n 1 -t 1 --test-count 2");
    expect(&format!("{command} -w echo --client-timeout 20s"), 0, "2 of 2 runs, 2 valid");
    // Without load, nothing is shown.
    expect(&format!("{command} -w lin-kv --rate 0"), 2, "1 of 2 runs");
}

#[second_tier]
#[test]
fn a_run_has_the_given_rate_and_records_the_one_that_it_had() {
    for (flag, rate) in [("-r 400", 400.0), ("-r max", 50.0)] {
        let directory = results();
        let command = format!("sim broadcast --faults none -n 3 -c 30 -t 2s --seed 1 {flag}");
        expect_in(directory.path(), &command, 0, "");
        let run = directory.path().join("results/latest");
        assert_eq!(json(&run.join("run.json"))["plan"]["rate"].as_f64(), Some(rate));
        let operations =
            json(&run.join("verdict.json"))["checkers"]["stats"]["by_f"]["broadcast"]["ok"].as_f64();
        assert!((0.7..1.3).contains(&(operations.unwrap() / rate)), "{flag}: {operations:?}");
    }
}

#[second_tier]
#[test]
fn our_own_node_is_such_a_program() {
    let directory = results();
    let command =
        format!("run --maelstrom '\"{PROGRAM}\" node raft-kv --stdio' -n 3 --faults kill:one --seed 1");
    expect_in(directory.path(), &command, 0, "per operation");
    assert!(directory.path().join("results/latest/report/space-time.html").is_file());
}

#[second_tier]
#[test]
fn the_same_requests_can_go_over_tcp() {
    let directory = results();
    let command =
        format!("\"{PROGRAM}\" node raft-kv --id {{id}} --listen {{listen}} --data {{data}} {{peers}}");
    let lists = "lists.peers = { each = '--peer {peer_id}={peer_addr}', join = ' ' }";
    fs::write(
        directory.path().join("kv.toml"),
        format!("node.command = '{command}'\n{lists}\nclient.protocol = 'maelstrom'"),
    )
    .unwrap();
    expect_in(directory.path(), "run kv.toml -t 4s -r 100 --faults delay --seed 1", 0, "VALID");
}

#[needs("python3")]
#[test]
fn a_program_that_breaks_the_protocol_is_told_where() {
    const START: &str = r#"import json, sys
def reply(id): print(json.dumps({"src": "n0", "dest": m["src"], "body": {**b, "type": b["type"] + "_ok", "in_reply_to": id}}), flush=True)
for m in map(json.loads, sys.stdin):
    b = m["body"]
    reply(b["msg_id"])
    if b["msg_id"] == 5: "#;
    for (mistake, said) in [
        ("print('hello', flush=True)", "line 6 of its standard output: this is not a message"),
        ("print('{\"src\": ', flush=True)", "found invalid JSON"),
        ("reply(5)", "responded twice to the echo request with msg_id 5"),
        ("reply(777777)", "never sent"),
        ("print('\\n' * 1000000)", "it is flooding"),
        ("print('x' * 20000000)", "longer than 16 MB"),
    ] {
        let directory = results();
        fs::write(directory.path().join("bad.py"), format!("{START}{mistake}")).unwrap();
        expect_in(directory.path(), "run --maelstrom 'python3 bad.py' -w echo -n 1 -t 60", 254, said);
        assert!(
            fs::read_to_string(directory.path().join("results/latest/history.jsonl"))
                .unwrap()
                .contains("echo")
        );
    }
}
