//! A crate with its own node, requests and workload can use all commands.

use std::process::{Command, Output};

#[test]
fn an_external_crate_can_use_all_commands() {
    let directory = tempfile::tempdir().unwrap();
    let program = env!("CARGO_BIN_EXE_own-node");
    let run = |words: &[&str]| -> Output {
        let output = Command::new(program).args(words).current_dir(directory.path()).output().unwrap();
        eprintln!("{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        output
    };
    let status = |words: &[&str]| run(words).status.code();
    assert_eq!(status(&["run", "-n", "3", "-t", "3s", "--faults", "kill", "--seed", "1"]), Some(0));
    // The nodes do not communicate, so link faults would have no effect.
    assert_eq!(status(&["sim", "--seeds", "0..20", "--faults", "kill,pause"]), Some(0));
    let bug = "ids --bug forgets-starts";
    assert_eq!(
        status(&["compare", "ids", bug, "--engine=sim", "--seeds", "0..5", "--faults", "kill"]),
        Some(1)
    );
    let found =
        run(&["sim", "--bug", "forgets-starts", "--seeds", "0..20", "--fail-fast", "--faults", "kill"]);
    assert_eq!(found.status.code(), Some(1));
    let repeat = String::from_utf8_lossy(&found.stderr).into_owned();
    assert!(repeat.contains("own-node sim --replay "), "expected the name of this program: {repeat}");
}
