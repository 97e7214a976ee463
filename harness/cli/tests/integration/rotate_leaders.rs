//! `run --set rotate-leaders=true`: each real node leads in the final phase.

use ordalia_tiers::{needs, second_tier};

use crate::support::{assert_same_verdict_again, expect_in, json, latest, results};

#[second_tier]
#[test]
fn each_node_leads_and_the_history_has_the_cuts() {
    let results = results();
    // Among five nodes, only the chosen one reaches a majority.
    let command =
        "run raft-kv -n 5 -w set --faults none -t 1s -r 50 --set rotate-leaders=true --seed 1 --results .";
    expect_in(results.path(), command, 0, "5 of 5 nodes served the final reads as leader");
    let run = latest(results.path());
    assert_eq!(json(&run.join("run.json"))["final_leaders"].as_array().map(Vec::len), Some(5));
    let history = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
    let (_, after_last_cut) = history.rsplit_once("partition to replace the leader").unwrap();
    assert!(after_last_cut.contains(r#""type":"ok","f":"read""#), "{after_last_cut}");
    assert_same_verdict_again(&run);
}

#[second_tier]
#[test]
fn final_transactions_that_only_read_are_repeated_too() {
    let command =
        "run raft-kv -n 5 -w list-append --faults none -t 2s -r 50 --set rotate-leaders=true --seed 1";
    expect_in(results().path(), command, 0, "5 of 5 nodes served the final reads as leader");
}

#[needs("python3")]
#[test]
fn a_run_whose_leader_is_never_replaced_is_unknown() {
    let results = results();
    for (name, text) in [
        ("monarch.py", include_str!("own_system/monarch.py")),
        ("monarch.toml", include_str!("own_system/monarch.toml")),
    ] {
        std::fs::write(results.path().join(name), text).unwrap();
    }
    let command = "run monarch.toml -n 3 -w set --faults none -t 1s -r 50 --client-timeout 10s --set rotate-leaders=true";
    expect_in(results.path(), command, 2, "n1 remained the leader, so no other node's state was read");
}

#[second_tier]
#[test]
fn clusters_that_cannot_replace_a_leader_are_refused() {
    for (target, expected) in [
        ("echo", "expected a target with a leader"),
        ("raft-kv -n 2", "expected at least 3 nodes"),
        ("raft-kv --set direct=true", "requires proxies"),
    ] {
        let command = format!("run {target} --faults none --set rotate-leaders=true");
        expect_in(results().path(), &command, 254, &format!("rotate-leaders: {expected}"));
    }
}
