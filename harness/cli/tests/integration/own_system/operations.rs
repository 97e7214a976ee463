//! Changes of members and versions, faults of the user's own, the watchdog and faults of packets, for a program that a file
//! describes. For each of them, one test breaks the injector.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use ordalia_tiers::{needs, nightly, second_tier};
use tempfile::TempDir;

use crate::support::{expect_in, json, ordalia, results, status};

/// A directory with the program, its file, and a schedule for three nodes.
struct Club(TempDir);

impl Club {
    /// The faults follow each other, and each lasts a second.
    fn under(faults: &[&str]) -> Self {
        let timed = |(id, fault): (usize, &&str)| {
            format!(r#"{{"id":{id},"at_ms":{},"for_ms":1000,{fault}}}"#, 500 + 1500 * id)
        };
        let faults = Vec::from_iter(faults.iter().enumerate().map(timed)).join(",");
        let club = Self(results());
        let schedule = format!(r#"{{"version":1,"nodes":3,"faults":[{faults}]}}"#);
        let files = [
            ("club.py", include_str!("club.py")),
            ("club.toml", include_str!("club.toml")),
            ("faults.json", &schedule),
        ];
        for (name, text) in files {
            fs::write(club.0.path().join(name), text).unwrap();
        }
        club
    }

    /// A new directory with the same schedule, and a changed file.
    #[track_caller]
    fn with(&self, old: &str, new: &str) -> Self {
        let changed = Self::under(&[]);
        let text = self.read("club.toml");
        assert!(text.contains(old));
        fs::write(changed.0.path().join("faults.json"), self.read("faults.json")).unwrap();
        fs::write(changed.0.path().join("club.toml"), text.replace(old, new)).unwrap();
        changed
    }

    fn command(&self, flags: &str) -> String {
        let faults = self.read("faults.json").matches("at_ms").count();
        format!("run club.toml --schedule faults.json -t {}ms --seed 1 {flags}", 500 + 1500 * faults.max(1))
    }

    #[track_caller]
    fn run(&self, flags: &str, status: i32, text: &str) -> &Self {
        expect_in(self.0.path(), &self.command(flags), status, text);
        self
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    #[track_caller]
    fn has_logged(&self, node: &str, text: &str) -> &Self {
        let log = self.read(&format!("results/latest/nodes/{node}/log"));
        assert!(log.contains(text), "{log}");
        self
    }
}

const REMOVE: &str = r#""kind":"membership","targets":{"nodes":["n1"]}"#;
const UPGRADE: &str = r#""kind":"upgrade","targets":{"nodes":["n1"]},"to":"new""#;
const KILL: &str = r#""kind":"kill","targets":{"nodes":["n1"]}"#;

#[needs("python3")]
#[nightly]
#[test]
fn a_node_that_was_removed_joins_without_its_data() {
    let club = Club::under(&[REMOVE]);
    club.run("", 0, "VALID").has_logged("n1", "joins anew");
    club.run("--flaw joins-empty", 1, "INVALID");
}

#[needs("python3")]
#[test]
fn commands_that_do_not_change_the_members_are_not_blamed_on_the_system() {
    let club = Club::under(&[REMOVE]);
    club.with("rm members/{id}", "true").run("", 254, "still lists n1 as a member");
    club.with("add = \"touch members/{id}", "add = \"true").run("", 254, "cannot add n1");
    club.with("listed_as = \"{id}", "listed_as = \"node-{id}").run("", 254, "before the first fault");
    club.with("[node]", "[node]\ndata = 'shared'").run("", 254, "which is not this node's alone");
}

#[needs("python3")]
#[nightly]
#[test]
fn a_node_keeps_its_data_through_an_upgrade_and_a_downgrade() {
    let downgrade = UPGRADE.replace("new", "old");
    Club::under(&[UPGRADE, &downgrade])
        .run("", 0, "VALID")
        .has_logged("n1", "starts with data as version 2")
        .has_logged("n1", "starts with data as version 1");
    let club = Club::under(&[UPGRADE]);
    club.run("--flaw new-format", 1, "INVALID");
    club.run("--flaw refuses-old-data", 254, "this data is too old");
    club.run("--flaw crashes-at-stop", 1, "SIGSEGV");
}

#[needs("python3")]
#[test]
fn an_upgrade_to_the_same_version_proves_nothing() {
    let club = Club::under(&[UPGRADE]);
    club.with("{data} 2 {flaw}", "{data} 1 other").run("", 2, "n1 still reports version 1");
    club.with("{data} 2", "{data} 1").run("", 254, "the same program");
    club.with("[upgrade]\ncommand = \"python3", "[upgrade]\ncommand = \"./absent").run(
        "",
        254,
        "absent does not exist",
    );
}

#[needs("python3")]
#[nightly]
#[test]
fn a_fault_of_the_file_counts_only_if_its_proof_changes() {
    let club = Club::under(&[r#""kind":"custom","name":"freeze","targets":{"nodes":["n2"]}"#]);
    assert!(club.run("", 0, "VALID").read("results/latest/history.jsonl").contains(r#""f":"freeze""#));
    club.with("touch frozen.{id}", "true").run("", 2, "the proof shows no effect");
    club.with("ls frozen.{id}", "true").run("", 2, "the proof passes before the fault starts");
    club.with("rm frozen.{id}", "true").run("", 254, "cannot stop freeze on n2");

    let club = Club::under(&[r#""kind":"custom","name":"count","targets":{"nodes":["n2"]}"#]);
    club.with("touch members/{id}\"]", "touch members/{id} counted\"]").run("", 0, "VALID");
    club.with("wc -l counted", "date +%N").run("", 2, "changes even without the fault");
}

#[needs("python3")]
#[test]
fn a_fault_is_stopped_when_its_node_is_back_and_a_failpoint_may_end_it() {
    let club = Club::under(&[r#""kind":"custom","name":"freeze","targets":{"nodes":["n1"]}"#, KILL]);
    fs::write(club.0.path().join("faults.json"), club.read("faults.json").replace(":2000,", ":1400,"))
        .unwrap();
    assert!(!club.run("", 0, "VALID").0.path().join("frozen.n1").exists());

    let club = Club::under(&[r#""kind":"custom","name":"explode","targets":{"nodes":["n1"]}"#]);
    club.run("", 0, "VALID");
    club.with("touch explodes.{id}", "true").run("", 2, "had no effect");
}

#[needs("python3")]
#[test]
fn an_exit_is_a_finding_also_before_a_kill_unless_there_is_a_watchdog() {
    Club::under(&[r#""kind":"kill","targets":{"nodes":["n2"]}"#, KILL]).run(
        "--flaw exits",
        1,
        "n1 exited unexpectedly",
    );
    let club = Club::under(&[]).with("start_timeout", "watchdog = true\nstart_timeout");
    club.run("--flaw exits", 0, "VALID");
    assert_eq!(json(&club.0.path().join("results/latest/run.json"))["restarts"][0]["node"], "n1");
    assert!(club.read("results/latest/report/index.html").contains("the watchdog restarted a node: 1"));
}

fn in_namespaces(faults: &[&str]) -> Club {
    Club::under(faults).with("{flaw} ''", "{flaw} {peers}")
}

#[needs("python3 namespaces iptables-nft")]
#[test]
fn packets_come_late_twice_and_out_of_order() {
    in_namespaces(&[
        r#""kind":"delay","links":[["n1","n2"]],"delay_ms":400"#,
        r#""kind":"duplicate","links":[["n1","n3"]],"probability":0.5"#,
        r#""kind":"reorder","links":[["n2","n1"]],"probability":0.5"#,
        r#""kind":"bandwidth","links":[["n2","n3"]],"bytes_per_s":1000"#,
    ])
    .run("", 0, "VALID")
    .has_logged("n2", "came late")
    .has_logged("n3", "came twice")
    .has_logged("n1", "came overtaken")
    .has_logged("n3", "came late");
}

#[needs("python3 namespaces")]
#[test]
fn packets_that_never_reach_the_queue_prove_nothing() {
    let club = in_namespaces(&[r#""kind":"delay","links":[["n1","n2"]],"delay_ms":400"#]);
    let path = format!("{}:{}", club.0.path().display(), std::env::var("PATH").unwrap());
    let run_with = |iptables: &str| {
        let link = club.0.path().join("iptables-nft");
        let _ = fs::remove_file(&link);
        std::os::unix::fs::symlink(iptables, link).unwrap();
        let command = club.command("");
        status(
            &ordalia()
                .args(command.split_whitespace())
                .current_dir(&club.0)
                .env("PATH", &path)
                .output()
                .unwrap(),
        )
    };
    assert_eq!([run_with("/bin/true"), run_with("/bin/false")], [2, 254]);
}

#[second_tier]
#[test]
fn built_in_nodes_are_upgraded_from_another_executable() {
    let directory = results();
    let old = directory.path().join("old");
    fs::write(&old, format!("#!/bin/sh\nexec '{}' \"$@\"\n", env!("CARGO_BIN_EXE_ordalia"))).unwrap();
    fs::set_permissions(&old, fs::Permissions::from_mode(0o755)).unwrap();
    let test = "raft-kv -n 3 -t 3s -r 100 --seed 1 --faults upgrade";
    expect_in(directory.path(), &format!("run {test} --executable old"), 0, "VALID");
    expect_in(directory.path(), &format!("run {test}"), 254, "require a second version");
    for command in ["run", "sim"] {
        expect_in(directory.path(), &format!("{command} {test}:restart"), 0, "VALID");
    }
}
