//! A test needs consent to write to a custom data directory, unless an earlier test left its contents.

use std::fs;

use ordalia_tiers::needs;
use tempfile::TempDir;

use crate::support::{expect_in, results};

const FILE: &str = r#"
defaults = { rate = 100, workload = "set" }
client.protocol = "http"
errors.absent = [404]
requests.read = { method = "GET", path = "/{key}" }
requests.write = { method = "PUT", path = "/{key}", body = "{value}" }

[node]
count = 1
command = "python3 keeper.py {listen} {data} none"
data = "state/{id}"
"#;

const RUN: &str = "run keeper.toml --faults none -t 500ms --seed 1";

/// Returns a directory with the server, and with its target file, to which `more` is appended.
fn directory(more: &str) -> TempDir {
    let directory = results();
    fs::write(directory.path().join("keeper.py"), include_str!("keeper.py")).unwrap();
    fs::write(directory.path().join("keeper.toml"), format!("{FILE}{more}")).unwrap();
    directory
}

fn add_users_file(directory: &TempDir) {
    fs::create_dir_all(directory.path().join("state/n1")).unwrap();
    fs::write(directory.path().join("state/n1/archive"), "precious").unwrap();
}

#[test]
fn no_command_touches_existing_data_without_consent() {
    for more in ["", "reset = 'rm -rf {data}'"] {
        let directory = directory(more);
        add_users_file(&directory);
        let campaign =
            "[[include]]\ntarget = 'keeper.toml'\nengine = 'native'\nfaults = 'kill'\nseeds = '0..1'";
        fs::write(directory.path().join("campaign.toml"), campaign).unwrap();
        for command in [
            RUN,
            "run keeper.toml --faults kill --seeds 0..2",
            "target check keeper.toml",
            "search keeper.toml",
            "campaign campaign.toml",
            "gate --baseline campaign.json --update",
            "compare keeper.toml keeper.toml",
            "cluster up keeper.toml",
        ] {
            expect_in(directory.path(), command, 254, "state/n1, is");
        }
        let target = directory.path().join("keeper.toml");
        let test = ordalia::system(target.to_str().unwrap()).results(directory.path().join("results"));
        assert!(test.faults("none").run().unwrap_err().to_string().contains("allow_hazards"));
        assert_eq!(fs::read_dir(directory.path().join("state/n1")).unwrap().count(), 1);
    }
}

#[needs("python3")]
#[test]
fn data_that_a_test_left_needs_no_consent_until_it_changes() {
    let directory = directory("");
    for _ in 0..2 {
        expect_in(directory.path(), RUN, 0, "VALID");
    }
    add_users_file(&directory);
    expect_in(directory.path(), &format!("{RUN} --yes"), 0, "could modify your data");
    expect_in(directory.path(), RUN, 254, "add --yes");
}

#[needs("python3")]
#[test]
fn reset_that_removes_the_users_files_needs_consent_only_once() {
    let directory = directory("reset = ['sh', '-c', 'rm -rf state; mkdir -p {data}; touch {data}/new']");
    add_users_file(&directory);
    expect_in(directory.path(), &format!("{RUN} --yes"), 0, "VALID");
    expect_in(directory.path(), RUN, 0, "VALID");
}
