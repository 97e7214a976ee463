//! A fault without effect makes a run unknown, simulated or not.

use std::fs;

use ordalia_tiers::second_tier;

use crate::support::{ordalia_with, results, status, stderr_of};

#[second_tier]
#[test]
fn a_fault_without_effect_is_named_in_simulated_and_real_runs() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let file = results.path().join("faults.json");
    let schedule = r#"{"version":1,"nodes":3,"faults":[
        {"id":0,"at_ms":300,"for_ms":300,"kind":"kill","targets":{"nodes":["n1"]}},
        {"id":1,"at_ms":90000,"for_ms":100,"kind":"pause","targets":{"nodes":["n2"]}}]}"#;
    fs::write(&file, schedule).unwrap();
    for command in ["sim", "run"] {
        let args = [command, "raft-kv", "-t", "1s", "--seed", "1", "--results", directory, "--schedule"];
        let output = ordalia_with(&[&args[..], &[file.to_str().unwrap()]].concat());
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert_eq!(status(&output), 2, "{command}: {stdout}{}", stderr_of(&output));
        let reason = "not tested: fault 1 (pause n2); it had no effect, because the load phase ended before it could start";
        assert!(stdout.contains(reason), "{command}: {stdout}");
        assert!(!stdout.contains("fault 0"), "{command}: {stdout}");
    }
}
