//! Wrong input gives a clear error message, and status 254 for wrong usage or 255 for other errors.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use ordalia_tiers::second_tier;

use crate::support::{expect_in, json, latest, ordalia, ordalia_with, results, status, stderr_of};

/// Runs with these arguments, and expects this status and these words in the error message.
fn refused(args: &[&str], expected: i32, words: &[&str]) {
    let output = ordalia_with(args);
    let stderr = stderr_of(&output);
    assert_eq!(status(&output), expected, "{args:?}: {stderr}");
    for word in words {
        assert!(stderr.contains(word), "{args:?}: expected {word:?} in: {stderr}");
    }
    assert!(!stderr.contains("panicked"), "{args:?}: {stderr}");
}

#[test]
fn external_systems_cannot_be_simulated() {
    let simulated = ["only runs as real processes: ordalia run zookeeper"];
    refused(&["sim", "zookeeper"], 254, &simulated);
    refused(&["node", "zookeeper", "--id", "n1", "--listen", "127.0.0.1:0", "--data", "d"], 254, &simulated);
    let ensemble = ["--ensemble zookeeper", "cannot use zookeeper", "ordalia run zookeeper"];
    refused(&["run", "coordination", "--ensemble", "zookeeper"], 254, &ensemble);
    let mixed = ["only runs as real processes: ordalia run sensor-barrier --ensemble zookeeper"];
    refused(&["sim", "sensor-barrier", "--ensemble", "zookeeper"], 254, &mixed);
}

#[test]
fn options_and_bugs_of_the_built_in_ensemble_need_it() {
    let on = ["run", "sensor-barrier", "--ensemble", "zookeeper"];
    let bug = ["--bug lost-watch", "cannot be planted in zookeeper"];
    refused(&[&on[..], &["--bug", "lost-watch"]].concat(), 254, &bug);
    let option = ["--snapshot-every", "not used with --ensemble zookeeper"];
    refused(&[&on[..], &["--snapshot-every", "10"]].concat(), 254, &option);
    refused(&[&on[..], &["--reads", "lease"]].concat(), 254, &["lease", "known: read-index, local"]);
}

#[test]
fn errors_for_unknown_names_list_the_known_ones() {
    refused(&["run", "raft"], 254, &["unknown target \"raft\"", "raft-kv"]);
    refused(&["run", "-w", "shop"], 254, &["unknown workload \"shop\"", "register"]);
    refused(&["run", "--faults", "kill,fire"], 254, &["fire", "partition", "kill"]);
    refused(&["run", "echo", "--faults", "kill,power-loss"], 254, &["power-loss faults", "store nothing"]);
    refused(&["run", "echo", "--randomize", "--faults", "disk"], 254, &["disk faults are not supported"]);
    refused(&["sim", "raft-kv", "--faults", "disk:wipe"], 254, &["simulated disks", "ordalia run"]);
    refused(&["run", "--bug", "typo"], 254, &["unknown raft-kv bug \"typo\"", "ack-before-commit"]);
    refused(&["run", "--executable", "/no/such/ordalia"], 254, &["/no/such/ordalia: no such file"]);
    refused(&["run", "--reads", "dirty"], 254, &["dirty", "read-index, lease, local"]);
    refused(&["check", "x.jsonl", "--model", "bag"], 254, &["bag", "cas-register"]);
    refused(
        &["check", "x.jsonl", "--checker", "bag"],
        254,
        &["unknown checker \"bag\"", "linearizable, sequential"],
    );
    refused(
        &["run", "-w", "versions"],
        254,
        &["raft-kv does not support get requests, which versions requires"],
    );
    refused(&["sim", "echo", "-w", "broadcast"], 254, &["echo does not support", "which broadcast requires"]);
    refused(&["list", "things"], 254, &["things", "targets"]);
    refused(&["frobnicate"], 254, &["frobnicate"]);
    refused(&[], 254, &["Usage"]);
}

#[test]
fn where_there_is_nothing_the_error_says_so() {
    for command in [&["list"][..], &["gc"], &["rm", "latest"], &["show"]] {
        refused(
            &[&["results", "--results", "/no/such/directory"], command].concat(),
            254,
            &["/no/such/directory"],
        );
    }
}

#[test]
fn errors_for_impossible_numbers_say_what_is_possible() {
    refused(&["run", "-n", "0"], 254, &["0", "expected 1 to 1000"]);
    refused(&["run", "-c", "0"], 254, &["expected 1 to 10000 clients"]);
    refused(&["run", "-c", "2x"], 254, &["expected 1 to 10000 clients"]);
    refused(&["run", "-t", "20"], 254, &["expected a duration such as"]);
    refused(&["run", "-t", "0s"], 254, &["expected a duration"]);
    refused(&["run", "-t", "-5s"], 254, &[]);
    refused(&["run", "--rate=-1"], 254, &["expected operations per second from 0"]);
    refused(&["run", "--seed", "x"], 254, &["x"]);
    refused(&["run", "--snapshot-every", "many"], 254, &["expected a number"]);
    refused(&["run", "--check-memory", "1 parrot"], 254, &["expected a size such as"]);
    let one_node = ["no fault in \"partition\" is possible with 1 node"];
    refused(&["run", "-n", "1", "--faults", "partition"], 254, &one_node);
    refused(&["sim", "--jobs", "65535"], 254, &["65535", "1..=256"]);
    for command in ["run", "sim"] {
        let too_long = ["21,024,000 faults in 8760h", "the maximum is 100 MB", "--fault-interval"];
        refused(&[command, "-t", "8760h"], 254, &too_long);
    }
}

/// Writes a schedule file with this text.
fn schedule(directory: &Path, text: &str) -> String {
    let path = directory.join("schedule.json");
    fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

#[test]
fn an_impossible_schedule_is_reported_before_the_test_starts() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    let run = |file: &str, expected, words: &[&str]| {
        refused(&["run", "-n", "3", "--schedule", file, "--results", directory], expected, words);
    };
    let head = r#""version":1,"nodes":3"#;
    let unknown_node = r#"{"id":0,"at_ms":10,"for_ms":10,"kind":"kill","targets":{"nodes":["n4"]}}"#;
    let file = schedule(results.path(), &format!("{{{head},\n\"faults\":[{unknown_node}]}}"));
    run(&file, 254, &["schedule.json:2", "n4"]);
    let file = schedule(results.path(), &format!("{{{head},\n\"faults\":[{{\"id\":0,]}}"));
    run(&file, 254, &["schedule.json:2"]);
    let file = schedule(
        results.path(),
        &format!("{{{head},\"faults\":[{}]}}", unknown_node.replace("targets", "nodes")),
    );
    run(&file, 254, &["schedule.json:1", "unknown field `nodes`"]);
    let file = schedule(results.path(), r#"{"version":1,"nodes":5,"faults":[]}"#);
    run(&file, 254, &["5", "3"]);
    run("/no/such/schedule.json", 254, &["/no/such/schedule.json"]);
    let link = r#"{"id":0,"at_ms":10,"for_ms":10,"kind":"loss","links":[["n1","n2"]],"probability":0.5}"#;
    let file = schedule(results.path(), &format!("{{{head},\"faults\":[{link}]}}"));
    refused(
        &["run", "-n", "3", "--set=direct=true", "--schedule", &file, "--results", directory],
        254,
        &["proxies"],
    );
    let flip =
        r#"{"id":0,"at_ms":10,"for_ms":10,"kind":"disk","targets":{"nodes":["n1","n2"]},"fault":"flip"}"#;
    let file = schedule(results.path(), &format!("{{{head},\"faults\":[{flip}]}}"));
    run(&file, 254, &["fault 0 is a disk", "corrupt data on up to 2 of 3 nodes"]);
    let kill =
        r#"{"id":0,"at_ms":10,"for_ms":10,"trigger":"message","kind":"kill","targets":{"nodes":["n1"]}}"#;
    let file = schedule(results.path(), &format!("{{{head},\"faults\":[{kill}]}}"));
    run(&file, 254, &["fault 0 waits for message", "ordalia sim"]);
    let trigger =
        r#"{"id":0,"at_ms":10,"for_ms":10,"trigger":"snapshot","kind":"kill","targets":{"role":"trigger"}}"#;
    let file = schedule(results.path(), &format!("{{{head},\"faults\":[{trigger}]}}"));
    run(&file, 254, &["fault 0 waits for snapshot", "ordalia sim"]);
    assert!(!latest(results.path()).exists(), "something was started");
}

#[test]
fn a_target_without_a_leader_refuses_faults_that_need_one() {
    let results = results();
    let fault = r#""id":0,"at_ms":10,"for_ms":10,"kind":"kill","targets""#;
    for fault in [
        format!(r#"{{{fault}:{{"role":"leader"}}}}"#),
        format!(r#"{{"trigger":"new-leader",{fault}:{{"nodes":["n1"]}}}}"#),
    ] {
        let file = schedule(results.path(), &format!(r#"{{"version":1,"nodes":3,"faults":[{fault}]}}"#));
        for command in ["run", "sim"] {
            refused(
                &[command, "echo", "--schedule", &file],
                254,
                &["fault 0 is a kill: this fault requires a leader"],
            );
        }
    }
}

#[test]
fn a_directory_for_results_needs_a_path_in_utf_8() {
    let results = results();
    let directory = results.path().join(OsStr::from_bytes(b"r\xff"));
    let output = ordalia().args(["run", "-t", "1s", "--results"]).arg(&directory).output().unwrap();
    assert_eq!((status(&output), stderr_of(&output).contains("UTF-8")), (254, true));
    assert_eq!(fs::read_dir(results.path()).unwrap().count(), 0);
}

#[test]
fn faults_beyond_the_assumptions_of_a_target_need_a_flag() {
    let lease = ["sim", "raft-kv", "--reads", "lease", "--seed", "1", "-t", "1s"];
    let clock = [&lease[..], &["--faults", "clock"]].concat();
    refused(&clock, 254, &["clock faults violate the assumptions of this target", "--beyond-assumptions"]);
    let results = results();
    let directory = results.path().to_str().unwrap();
    let file = schedule(
        results.path(),
        r#"{"version":1,"nodes":3,"faults":[{"id":0,"at_ms":10,"for_ms":10,"kind":"clock","targets":{"nodes":["n1"]},"jump_ms":5}]}"#,
    );
    refused(
        &[&lease[..], &["--schedule", &file]].concat(),
        254,
        &["fault 0 is a clock", "--beyond-assumptions"],
    );
    refused(&["sim", "echo", "--faults", "loss"], 254, &["because its nodes exchange no messages"]);
    let allowed = [&clock[..], &["--beyond-assumptions", "--results", directory]].concat();
    assert_ne!(status(&ordalia_with(&allowed)), 254);
    let info = fs::read_to_string(latest(results.path()).join("run.json")).unwrap();
    assert!(info.contains("\"beyond_assumptions\"") && info.contains("bounded clock drift"), "{info}");
}

#[test]
fn errors_in_histories_name_the_file_and_the_line() {
    let directory = results();
    let path = directory.path().join("history.jsonl");
    let file = path.to_str().unwrap();
    let line = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"read","key":"k","value":null}"#;
    fs::write(&path, format!("{line}\n{{\"index\":1,\n{line}\n")).unwrap();
    refused(&["check", file], 255, &["history.jsonl:2", "expected an event"]);
    fs::write(&path, line.replace("invoke", "ok") + "\n").unwrap();
    refused(&["check", file], 255, &["history.jsonl:1", "expected an invocation"]);
    refused(&["check", "/no/such/file"], 254, &["/no/such/file"]);
    refused(&["check", file, "--initial", "{"], 254, &["expected JSON"]);
    refused(
        &["results", "report", directory.path().to_str().unwrap()],
        254,
        &["is not a run directory", "run.json"],
    );
}

#[test]
fn results_that_cannot_be_written_give_status_255() {
    let directory = results();
    let file = directory.path().join("occupied");
    fs::write(&file, "").unwrap();
    refused(&["run", "-t", "1s", "--results", file.to_str().unwrap()], 255, &["occupied"]);
}

#[second_tier]
#[test]
fn the_error_for_a_node_that_does_not_start_has_the_end_of_its_log() {
    let results = results();
    let directory = results.path().to_str().unwrap();
    // The node does not accept this timeout. The options of another build cannot be checked before it starts.
    let other = ["run", "--executable", env!("CARGO_BIN_EXE_ordalia"), "--election-timeout-ms", "1"];
    let args = [&other[..], &["-n", "3", "-t", "1s", "--results", directory]].concat();
    refused(&args, 255, &["node n1 did not come up", "the last lines of its log", "election-timeout-ms"]);
    let info = json(&latest(results.path()).join("run.json"));
    assert!(info["ended_early"].as_str().unwrap().contains("n1"), "{info:#}");
}

#[test]
fn a_run_in_the_format_of_another_version_is_an_error() {
    let directory = results();
    let run = directory.path().to_str().unwrap();
    fs::write(directory.path().join("history.jsonl"), "").unwrap();
    let other = r#"{"format":99,"version":"99.0.0","settings":[]}"#;
    fs::write(directory.path().join("run.json"), other).unwrap();
    for command in [&["run", "--replay", run][..], &["results", "report", run], &["compare", "--runs", run]] {
        refused(
            command,
            254,
            &["run.json: this run has format version 99 and was written by Ordalia 99.0.0"],
        );
    }
    assert_eq!(fs::read_to_string(directory.path().join("run.json")).unwrap(), other);
    // In the format of this program, the file is damaged.
    fs::write(directory.path().join("run.json"), other.replace(":99,", ":1,")).unwrap();
    refused(&["results", "report", run], 255, &["run.json", "expected run settings"]);
}

#[test]
fn the_second_word_of_a_command_names_the_first() {
    refused(&["open"], 254, &["did you mean `results open`?"]);
}

#[test]
fn a_simulated_run_of_an_unknown_version_is_an_error() {
    let directory = results();
    let file = directory.path().join("sim.json");
    for version in ["0", "99"] {
        fs::write(&file, format!("{{\"version\":{version},\"anything\":1}}")).unwrap();
        refused(
            &["sim", "--replay", file.to_str().unwrap()],
            254,
            &[&format!("sim.json: this simulated test has format version {version}")],
        );
    }
}

#[test]
fn a_compose_file_that_can_change_the_users_data_needs_consent() {
    let directory = results();
    let compose = "
services:
  db: {image: db, volumes: ['/var/run/docker.sock:/docker.sock:ro']}
  init: {image: db, network_mode: host}
x-ordalia: {nodes: [db], port: 2379, client: {protocol: etcd}}
";
    fs::write(directory.path().join("compose.yaml"), compose).unwrap();
    for (command, status) in [("run", 254), ("search", 254), ("target check", 254), ("run --dry-run", 0)] {
        let command = format!("{command} compose.yaml");
        let output = expect_in(directory.path(), &command, status, "init service has `network_mode: host`");
        assert!(
            output.contains("db service can use the sockets or devices at /var/run/docker.sock"),
            "{output}"
        );
    }
}

#[test]
fn a_replay_rejects_a_plan_that_it_cannot_honour() {
    let directory = results();
    expect_in(directory.path(), "sim raft-kv -n 3 -r 50 -t 3s --faults none --seed 1", 0, "VALID");
    let stored = crate::support::json(&directory.path().join("results/latest/sim.json"));
    for (key, value, expected) in
        [("invariant", "nope", "unknown invariant"), ("faults", "kill", "cannot override")]
    {
        let mut edited = stored.clone();
        edited["settings"]["plan"][key] = value.into();
        fs::write(directory.path().join("edited.json"), edited.to_string()).unwrap();
        expect_in(directory.path(), "sim --replay edited.json", 254, expected);
    }
}

#[second_tier]
#[test]
fn client_cuts_are_refused_if_no_node_accepts_tcp_connections() {
    let directory = results();
    let target = "start_timeout = '2s'\nclient.protocol = 'maelstrom'\n\
         [node]\ncount = 1\ncommand = 'sh -c \"echo ready on {listen}; sleep 600\"'\nready = { log = 'ready' }";
    fs::write(directory.path().join("udp.toml"), target).unwrap();
    expect_in(
        directory.path(),
        "run udp.toml --faults client-cut -t 3s --seed 1",
        254,
        "no node accepts any",
    );
}

#[test]
fn a_check_does_not_overwrite_its_history() {
    let directory = results();
    let file = directory.path().join("history.csv");
    fs::write(&file, "f,value,call,return\nwrite,1,1,2\nread,2,3,4\n").unwrap();
    let file = file.to_str().unwrap();
    for flag in ["--html", "--minimal", "--certificate"] {
        refused(&["check", file, flag, file], 254, &["is the history itself"]);
    }
}
