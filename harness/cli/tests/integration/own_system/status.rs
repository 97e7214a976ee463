//! Invariants of the status, and triggers, for a program that a file describes.

use std::fs;

use ordalia_tiers::{needs, nightly};
use tempfile::TempDir;

use crate::support::{assert_same_verdict_again, expect_in, json, results};

/// A directory with the program, its file with one change, and a schedule of these faults.
fn senate((old, new): (&str, &str), faults: &str) -> TempDir {
    let directory = results();
    let file = include_str!("senate.toml");
    assert!(file.contains(old));
    let schedule = format!(r#"{{"version":1,"nodes":2,"faults":[{faults}]}}"#);
    for (name, text) in [
        ("senate.py", include_str!("senate.py")),
        ("senate.toml", &file.replacen(old, new, 1)),
        ("faults.json", &schedule),
    ] {
        fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

const RUN: &str = "run senate.toml --schedule faults.json";

#[needs("python3")]
#[test]
fn flaws_that_no_client_sees_are_found_in_the_status() {
    let directory = senate(("", ""), "");
    for (flaw, expected) in [
        ("two-leaders", "Term 7 has two leaders: n1 claimed leadership at"),
        ("falls", "The commit index of n2 decreased from"),
        ("diverges", "At index 9, n1 has state hash cafe, but n2 has beef"),
    ] {
        expect_in(directory.path(), &format!("{RUN} -t 2s --flaw {flaw}"), 1, expected);
    }
    assert_same_verdict_again(&directory.path().join("results/latest"));
    expect_in(directory.path(), "target check senate.toml", 0, "leader, term 7, commit index 0");
    expect_in(
        directory.path(),
        "target check senate.toml --flaw diverges",
        254,
        "the states at index 9 differ",
    );
}

#[needs("python3")]
#[test]
fn a_check_says_which_triggers_fire() {
    let said =
        expect_in(senate(("", ""), "").path(), "target check senate.toml", 0, "leads trigger fired on n1");
    assert!(said.contains("the never trigger did not fire"), "{said}");
}

#[needs("python3")]
#[test]
fn a_restart_may_lose_the_commit_index_but_not_an_old_term() {
    let directory =
        senate(("", ""), r#"{"id":0,"at_ms":4000,"for_ms":100,"kind":"kill","targets":{"nodes":["n2"]}}"#);
    expect_in(directory.path(), &format!("{RUN} -t 6s"), 0, "VALID");
    let status = &json(&directory.path().join("results/latest/verdict.json"))["checkers"]["status"];
    assert_eq!((&status["terms_with_a_leader"], &status["states_compared"]), (&1.into(), &1.into()));
    expect_in(
        directory.path(),
        &format!("{RUN} -t 6s --flaw forgets-term"),
        1,
        "The term of n2 decreased from 7",
    );
}

#[needs("python3")]
#[test]
fn a_term_must_survive_a_rolling_restart() {
    let rolling = r#"{"id":0,"at_ms":100,"for_ms":8000,"kind":"upgrade","targets":{"nodes":["n1","n2"]}}"#;
    let command = format!("{RUN} -t 9s --flaw forgets-term");
    expect_in(senate(("", ""), rolling).path(), &command, 1, "decreased from 7");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_description_that_selects_nothing_does_not_pass_in_silence() {
    let run =
        |change, status, text| expect_in(senate(change, "").path(), &format!("{RUN} -t 1s"), status, text);
    run(("/commit", "/comit"), 2, "no node reported its commit index");
    run(("hash=(", "sum=("), 2, "not tested: a comparison of two replicas");
    run(
        ("[defaults]", "start_timeout = '5s'\nwhen.flaw.none.leader.term = '/trem'\n[defaults]"),
        254,
        "`term` does not select a number",
    );
    run(
        ("[defaults]", "start_timeout = '5s'\nwhen.flaw.none.leader.contains = 'primary'\n[defaults]"),
        254,
        "found none; n1 responded with \"true\"",
    );
    run(
        ("(\\w+)", "\\w+"),
        254,
        "senate.toml:20: expected a JSON pointer such as /term, or a regular expression with one group",
    );
    run(("hash = ", "term = "), 254, "expected both `index` and `hash`");
    run(("never.log", "new-leader.log"), 254, "is already in use");
}

#[needs("python3")]
#[test]
fn a_cluster_without_a_leader_is_said_with_a_log_and_behind_proxies_with_a_hint() {
    let run = |peers: &str| {
        let change =
            format!("start_timeout = '5s'\nwhen.flaw.none.leader.contains = 'primary'\n{peers}\n[defaults]");
        expect_in(senate(("[defaults]", &change), "").path(), &format!("{RUN} -t 1s"), 254, "nodes/n1/log")
    };
    let said = run("when.flaw.none.node.env.PEERS = '{peers}'");
    assert!(said.contains(r#"network = "userns""#), "{said}");
    let said = run("");
    assert!(!said.contains("userns"), "{said}");
}

#[needs("python3")]
#[test]
fn a_fault_ends_at_a_line_or_is_said_to_have_waited_in_vain() {
    let run = |trigger: &str, for_ms: u64| {
        let until = format!(r#""until":{{"trigger":"{trigger}"}}"#);
        let pause = format!(
            r#"{{"id":0,"at_ms":200,"for_ms":{for_ms},{until},"kind":"pause","targets":{{"nodes":["n1"]}}}}"#
        );
        let directory = senate(("", ""), &pause);
        let said = expect_in(directory.path(), &format!("{RUN} -t 3s"), 0, "VALID");
        (said, fs::read_to_string(directory.path().join("results/latest/faults.jsonl")).unwrap())
    };
    let (said, faults) = run("snapshot", 2_500);
    assert!(faults.contains(r#""trigger_fired":true"#) && !said.contains("never fired"), "{faults}{said}");
    let (said, faults) = run("never", 500);
    assert!(faults.contains(r#""trigger_fired":false"#), "{faults}");
    assert!(said.contains("triggers that never fired: never"), "{said}");
}

#[needs("python3")]
#[test]
fn a_fault_waits_for_a_line_or_a_probe_and_hits_that_node() {
    let pause = |id, trigger| {
        let at_ms = 200 + 2_000 * id;
        format!(
            r#"{{"id":{id},"at_ms":{at_ms},"for_ms":1500,"trigger":"{trigger}","kind":"pause","targets":{{"role":"trigger"}}}}"#
        )
    };
    let directory = senate(("", ""), &[pause(0, "snapshot"), pause(1, "leads")].join(","));
    // The second fault pauses the leader, which this program never replaces.
    expect_in(directory.path(), &format!("{RUN} -t 4500ms --failover-time none"), 0, "VALID");
    let faults = fs::read_to_string(directory.path().join("results/latest/faults.jsonl")).unwrap();
    assert!(faults.contains("(n2) on snapshot") && faults.contains("(n1) on leads"), "{faults}");
    expect_in(
        senate(("", ""), &pause(0, "never")).path(),
        &format!("{RUN} -t 2s"),
        2,
        "triggers that never fired: never",
    );
    expect_in(senate(("", ""), &pause(0, "snapshop")).path(), RUN, 254, r#"did you mean "snapshot"?"#);
}
