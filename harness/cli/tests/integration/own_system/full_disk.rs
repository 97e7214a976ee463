//! A batch stops when the results disk is full, and repeats the affected test when it is resumed.

use std::fs;
use std::process::Command;

use ordalia_tiers::needs;

use crate::support::{results, status, stderr_of};

/// The first test fills the disk during its setup.
const TARGET: &str = r#"
setup = "sh -c 'mkdir results/filled && cat /dev/zero > results/ballast; true'"
node = { count = 1, command = "python3 server.py {listen} {data} correct" }
client.protocol = "http"
requests.read = { path = "/{key}" }
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }
errors.absent = [404]
"#;

const CAMPAIGN: &str = r#"
[matrix]
engine = "native"
target = "store.toml"
faults = "none"
rate = 100
time-limit = "2s"
seeds = "0..1"
"#;

const SCRIPT: &str = r#"
mkdir results && mount -t tmpfs -o size=16m tmpfs results || exit 1
"$0" campaign batch.toml
rm results/ballast
"$0" campaign batch.toml
"#;

#[needs("python3 unshare namespaces")]
#[test]
fn a_resumed_campaign_repeats_the_job_that_ran_out_of_space() {
    let directory = results();
    for (name, text) in
        [("store.toml", TARGET), ("batch.toml", CAMPAIGN), ("server.py", include_str!("log_store.py"))]
    {
        fs::write(directory.path().join(name), text).unwrap();
    }
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", SCRIPT, env!("CARGO_BIN_EXE_ordalia")]);
    let output =
        command.env(ordalia::calibration::VARIABLE, "never").current_dir(&directory).output().unwrap();
    let errors = stderr_of(&output);
    assert_eq!(status(&output), 0, "{errors}");
    assert!(errors.contains("the disk is full"), "{errors}");
}
