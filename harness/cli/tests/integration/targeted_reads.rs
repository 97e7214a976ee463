//! `run --set targeted-reads=true`: a real node that may have missed a write is asked for it.

use ordalia_tiers::second_tier;

use crate::support::{expect_in, json, latest, results};

/// The clients of the leader that is cut off wait for their writes.
const LIGHT_LOAD: &str = "run raft-kv -n 3 --rules off --schedule cut.json -t 6s -r 20 -c 18 \
    --client-timeout 8s --set targeted-reads=true --seed 1 --results .";
const CUT: &str = r#"{"version":1,"nodes":3,"faults":[
    {"id":0,"at_ms":500,"for_ms":5000,"kind":"partition","shape":"leader"}]}"#;

#[second_tier]
#[test]
fn a_deposed_leader_is_asked_for_what_its_successor_has_written() {
    let results = results();
    std::fs::write(results.path().join("cut.json"), CUT).unwrap();
    let counted = "of the reads went to a node";
    // Among so many keys, the load alone does not ask for the right one.
    expect_in(results.path(), &format!("{LIGHT_LOAD} --keys 1000 --bug stale-read"), 1, counted);
    expect_in(results.path(), &format!("{LIGHT_LOAD} --keys 4"), 0, counted);
    assert_eq!(json(&latest(results.path()).join("run.json"))["plan"]["targeted-reads"], true);
}

#[second_tier]
#[test]
fn a_run_without_such_a_read_says_so() {
    let command = "run raft-kv -w set --faults none -t 1s -r 50 --set targeted-reads=true --results .";
    expect_in(results().path(), command, 0, "no targeted reads were sent");
}
