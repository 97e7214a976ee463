//! The example `own-node`: a crate outside of the workspace, with its own node, requests and workload, can use all
//! commands.

// The lint does not recognise test helpers, which may panic too.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const HARNESS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Copies the example to a folder. Only the paths of its dependencies point to this repository.
fn copy_example(to: &Path) {
    let from = Path::new(HARNESS).join("examples/own-node");
    fs::create_dir(to.join("src")).unwrap();
    for file in fs::read_dir(from.join("src")).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), to.join("src").join(file.file_name())).unwrap();
    }
    let manifest = fs::read_to_string(from.join("Cargo.toml")).unwrap();
    assert!(manifest.contains("\"../../"), "{manifest}");
    let harness = Path::new(HARNESS).canonicalize().unwrap();
    fs::write(to.join("Cargo.toml"), manifest.replace("../..", harness.to_str().unwrap())).unwrap();
    fs::copy(harness.join("../Cargo.lock"), to.join("Cargo.lock")).unwrap();
}

/// Builds the crate without a network, and returns the program. The build of the dependencies is kept for the next
/// time.
fn build(folder: &Path) -> PathBuf {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("own-node");
    let cargo = Command::new(env!("CARGO"))
        .args(["build", "--offline", "--quiet", "--target-dir"])
        .arg(&target)
        // With them, this build takes gigabytes.
        .envs([("CARGO_PROFILE_DEV_DEBUG", "false"), ("CARGO_INCREMENTAL", "0")])
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(cargo.status.success(), "{}", String::from_utf8_lossy(&cargo.stderr));
    target.join("debug/own-node")
}

#[test]
fn an_external_crate_can_use_all_commands() {
    let folder = tempfile::tempdir().unwrap();
    copy_example(folder.path());
    let program = build(folder.path());
    let run = |words: &[&str]| -> Output {
        let output = Command::new(&program).args(words).current_dir(folder.path()).output().unwrap();
        eprintln!("{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        output
    };
    let status = |words: &[&str]| run(words).status.code();
    assert_eq!(status(&["run", "-n", "3", "-t", "3s", "--faults", "kill", "--seed", "1"]), Some(0));
    // The nodes do not communicate, so link faults would have no effect.
    assert_eq!(status(&["sim", "--seeds", "0..20", "--faults", "kill,pause"]), Some(0));
    assert_eq!(status(&["mutants", "--rounds", "1", "--seeds", "50"]), Some(0), "the planted bug is found");
    let bug = "ids --bug forgets-starts";
    assert_eq!(status(&["compare", "ids", bug, "--sim", "--seeds", "0..5", "--faults", "kill"]), Some(1));
    let found =
        run(&["sim", "--bug", "forgets-starts", "--seeds", "0..20", "--fail-fast", "--faults", "kill"]);
    assert_eq!(found.status.code(), Some(1));
    let repeat = String::from_utf8_lossy(&found.stderr).into_owned();
    assert!(repeat.contains("own-node sim --repeat "), "expected the name of this program: {repeat}");
}
