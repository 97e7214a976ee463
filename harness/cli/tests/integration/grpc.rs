//! A client that Python generates from the `.proto` file talks to a gateway.

use std::fs;
use std::process::{Command, Stdio};

use ordalia_tiers::needs;

use crate::support::{Background, eventually, ordalia, results, stderr_of};

const CLIENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../targets/gateway-grpc/examples/client.py");

#[needs("/usr/lib/python3/dist-packages/grpc /usr/lib/python3/dist-packages/grpc_tools")]
#[test]
fn a_generated_client_is_served_and_bad_input_is_refused() {
    let directory = results();
    let args = "run gateway -n 5 --faults none -r 1 -t 10m --plain".split(' ');
    let _cluster =
        Background(ordalia().args(args).current_dir(&directory).stderr(Stdio::null()).spawn().unwrap());
    let address = eventually("the address of a gateway", || {
        let run = directory.path().join("results/latest");
        let log = fs::read_to_string(run.join("nodes/n5/log"))
            .ok()
            .filter(|_| run.join("history.jsonl").exists())?;
        Some(log.split_once("gRPC at ")?.1.split_whitespace().next()?.to_owned())
    });
    let output = Command::new("/usr/bin/python3").args([CLIENT, &address]).output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned() + &stderr_of(&output);
    for line in [
        "too deep: expected values",
        "not JSON: INVALID_ARGUMENT",
        "other fields: INVALID_ARGUMENT",
        "other service: UNIMPLEMENTED",
        "forged heartbeat: PERMISSION_DENIED",
        "read: \"hello\"",
    ] {
        assert!(said.contains(line), "expected {line:?} in {said}");
    }
}
