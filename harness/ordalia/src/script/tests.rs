use ordalia_nemesis::{FaultSelection, generate};

use super::*;

#[test]
fn a_written_script_is_read_back() {
    let selection = FaultSelection::parse("all").unwrap();
    for seed in 0..20 {
        let script = Script::from_schedule(&generate(seed, 5, 30_000, &selection), &[], &[]);
        let mut again = Script::parse(&script.to_string(), "faults.toml").unwrap();
        for step in &mut again.steps {
            step.origin = None;
        }
        assert_eq!(again, script);
    }
}

#[test]
fn a_step_is_known_by_the_line_of_its_fault() {
    let script = Script::parse("[[step]]\nafter = \"5s\"\nfault = \"kill\"\n", "faults.toml").unwrap();
    assert_eq!(script.steps[0].origin.as_deref(), Some("faults.toml:3"));
}

#[test]
fn a_wrong_duration_is_named_with_its_line() {
    let error =
        Script::parse("[[step]]\nfault = \"kill\"\nfor = 5\n", "faults.toml").unwrap_err().to_string();
    assert!(error.starts_with("faults.toml:3: for: expected a duration"), "{error}");
}

#[test]
fn a_key_with_an_underscore_is_corrected() {
    let error = Script::parse("[[step]]\nfault = \"kill\"\nuntil_count = 2\n", "faults.toml").unwrap_err();
    assert!(error.to_string().ends_with("did you mean `until-count`?"), "{error}");
}

#[test]
fn a_script_without_steps_is_refused() {
    assert!(Script::parse("", "faults.toml").unwrap_err().to_string().contains("[[step]]"));
}

#[test]
fn a_script_has_a_limited_number_of_steps() {
    let error = Script::parse(&"[[step]]\n".repeat(10_001), "faults.toml").unwrap_err().to_string();
    assert_eq!(error, "faults.toml: expected at most 10000 steps, found 10001");
}

#[test]
fn an_empty_list_of_nodes_is_refused() {
    let error =
        Script::parse("[[step]]\nfault = \"kill\"\nnodes = []\n", "faults.toml").unwrap_err().to_string();
    assert!(error.contains("at least one node"), "{error}");
}
