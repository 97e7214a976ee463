//! Starting, killing, pausing, restarting and terminating processes, with evidence.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_runner::placement::{Exit, LaunchSpec, Placement, PlacementError};

use crate::placement::support;
use crate::placement::support::{
    Cluster, eventually, is_running, is_stopped, numbers_in_log, script, single_node,
};

fn by_signal(signal: &str, asked: bool) -> Exit {
    Exit { code: None, signal: Some(signal.to_owned()), asked }
}

#[tokio::test]
async fn a_kill_reaps_the_process_and_returns_evidence() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "exec sleep 1000");
    let started = cluster.start(node).await.unwrap();
    assert_eq!((started.pid, started.incarnation), (cluster.pid(node).unwrap(), 1));
    assert!(cluster.is_alive(node) && is_running(started.pid));
    let evidence = cluster.kill(node).await.unwrap();
    assert_eq!((evidence.pid, evidence.exit.clone()), (started.pid, by_signal("SIGKILL", true)));
    assert!(evidence.forced);
    assert!(!fs::exists(format!("/proc/{}", started.pid)).unwrap(), "reaped, not a zombie");
    assert!(!cluster.is_alive(node));
    assert_eq!(cluster.try_exit(node), Some(evidence.exit));

    let again = cluster.kill(node).await.unwrap_err();
    assert_eq!(again.to_string(), "n1: expected it to be running, but it was killed by SIGKILL");
}

/// Returns the sorted contents of the assertion files in a node's directory.
fn assertion_files(spec: &LaunchSpec) -> Vec<String> {
    let mut texts = Vec::new();
    for entry in spec.log_file.parent().unwrap().read_dir().unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "jsonl") {
            texts.push(fs::read_to_string(path).unwrap());
        }
    }
    texts.sort();
    texts
}

#[tokio::test]
async fn processes_do_not_truncate_each_others_assertion_files() {
    let root = tempfile::tempdir().unwrap();
    // Each iteration truncates the file, as the Antithesis Go SDK does at startup, and then waits for the placement to
    // rename it.
    let text = r#"file=$ANTITHESIS_SDK_LOCAL_OUTPUT
        for who in parent child; do printf $who > "$file"; while [ -e "$file" ]; do sleep 0.01; done; done"#;
    // Like a node and its client, the two programs have separate placements but share a directory.
    let (first, node) = single_node(root.path(), text);
    let (second, _) = single_node(root.path(), text);
    for cluster in [&first, &second] {
        cluster.start(node).await.unwrap();
        cluster.exit(node);
    }
    assert_eq!(assertion_files(&first.specs[&node]), ["child", "child", "parent", "parent"]);
}

#[tokio::test]
async fn kill_terminates_all_descendants() {
    let root = tempfile::tempdir().unwrap();
    // Start a nested shell with a child, and an orphaned daemon outside the process group.
    let text = "sh -c 'echo $$; sleep 1000 & echo $!; wait' & echo $!; (setsid sleep 1000 & echo $!); wait";
    let (cluster, node) = single_node(root.path(), text);
    cluster.start(node).await.unwrap();
    let descendants = numbers_in_log(&cluster, node, 4);
    assert!(descendants.iter().all(|pid| is_running(*pid)));
    cluster.kill(node).await.unwrap();
    for pid in descendants {
        assert!(
            !fs::exists(format!("/proc/{pid}")).unwrap(),
            "process {pid} still exists, at least as a zombie"
        );
    }
}

#[tokio::test]
async fn descendants_are_killed_when_a_node_exits() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) =
        single_node(root.path(), "sleep 1000 & echo $!; setsid sleep 1000 & echo $!; exit 3");
    cluster.start(node).await.unwrap();
    let exit = cluster.exit(node);
    assert_eq!(exit, Exit { code: Some(3), signal: None, asked: false });
    assert!(!numbers_in_log(&cluster, node, 2).into_iter().any(is_running));
    let error = cluster.pause(node).await.unwrap_err();
    assert_eq!(error.to_string(), "n1: expected it to be running, but it exited with status 3");
}

#[tokio::test]
async fn crash_is_distinguished_from_a_requested_kill() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "kill -SEGV $$");
    cluster.start(node).await.unwrap();
    assert_eq!(cluster.exit(node), by_signal("SIGSEGV", false));
}

#[tokio::test]
async fn pause_and_resume_are_visible_in_proc() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "exec sleep 1000");
    cluster.start(node).await.unwrap();
    let paused = cluster.pause(node).await.unwrap();
    assert_eq!((paused.state, paused.threads), ('T', 1));
    assert!(cluster.is_alive(node));
    let resumed = cluster.resume(node).await.unwrap();
    assert_ne!(resumed.state, 'T');
    // A paused process can be killed.
    cluster.pause(node).await.unwrap();
    assert_eq!(cluster.kill(node).await.unwrap().exit, by_signal("SIGKILL", true));
}

#[tokio::test]
async fn pause_stops_daemons() {
    let root = tempfile::tempdir().unwrap();
    // Once both PIDs are logged, the daemon has its own session and its parent has exited.
    let (cluster, node) =
        single_node(root.path(), "(setsid sh -c 'echo $$; exec sleep 1000' &); echo $$; exec sleep 1000");
    cluster.start(node).await.unwrap();
    let processes = numbers_in_log(&cluster, node, 2);
    cluster.pause(node).await.unwrap();
    assert!(processes.iter().all(|pid| is_stopped(*pid)));
    cluster.resume(node).await.unwrap();
    assert!(!processes.iter().any(|pid| is_stopped(*pid)));
}

#[tokio::test]
async fn a_program_that_forks_continuously_can_be_paused() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "echo 1; while :; do /bin/true; done");
    cluster.start(node).await.unwrap();
    numbers_in_log(&cluster, node, 1);
    for _ in 0..50 {
        assert_eq!(cluster.pause(node).await.unwrap().state, 'T');
        cluster.resume(node).await.unwrap();
    }
}

#[tokio::test]
async fn a_restart_keeps_data_and_log() {
    let root = tempfile::tempdir().unwrap();
    let data = root.path().join("nodes/n1/data");
    let count =
        format!("echo x >> {0}/starts; wc -l < {0}/starts; printf half >&2; exec sleep 1000", data.display());
    let (cluster, node) = single_node(root.path(), &count);
    cluster.start(node).await.unwrap();
    eventually("the first incarnation wrote its log", || cluster.log_tail(node, 9) == ["1", "half"]);
    cluster.kill(node).await.unwrap();
    let again = cluster.start(node).await.unwrap();
    assert_eq!(again.incarnation, 2);
    let expected = ["1", "half", "--- ordalia: started again, incarnation 2 ---", "2", "half"];
    eventually("the second incarnation wrote its log", || cluster.log_tail(node, 9) == expected);

    cluster.kill(node).await.unwrap();
    assert_eq!(cluster.start(node).await.unwrap().incarnation, 3);
    eventually("the third incarnation found the data", || cluster.log_tail(node, 2) == ["3", "half"]);
}

#[tokio::test]
async fn wrapped_launch_spec_round_trips_through_json() {
    let root = tempfile::tempdir().unwrap();
    let node = NodeId::new(1);
    let mut spec = script(root.path(), node, "echo $WRAPPED $ADDED; exec sleep 1000");
    spec.wrap("env", ["WRAPPED=inner".to_owned()]);
    spec.wrap("env", ["WRAPPED=outer".to_owned()]);
    spec.env.insert("ADDED".to_owned(), "added".to_owned());
    let received: LaunchSpec = serde_json::from_str(&serde_json::to_string(&spec).unwrap()).unwrap();
    assert_eq!(received, spec);
    let cluster = Cluster::new([(node, received)].into());
    cluster.start(node).await.unwrap();
    eventually("the script wrote its line", || !cluster.log_tail(node, 1).is_empty());
    assert_eq!(cluster.log_tail(node, 1), ["inner added"]);
}

#[tokio::test]
async fn kill_during_startup_reaches_the_new_process() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "exec sleep 1000");
    let (started, killed) = tokio::join!(cluster.start(node), cluster.kill(node));
    assert_eq!(started.unwrap().pid, killed.unwrap().pid);
}

#[tokio::test]
async fn graceful_stop_sends_sigterm_first() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) =
        single_node(root.path(), "trap 'exit 7' TERM; echo 1; while :; do sleep 0.01; done");
    cluster.start(node).await.unwrap();
    numbers_in_log(&cluster, node, 1);
    // A paused process must be able to handle the signal.
    cluster.pause(node).await.unwrap();
    let evidence = cluster.stop_all(support::DEADLINE).await.unwrap().remove(0);
    assert_eq!((evidence.exit.code, evidence.forced), (Some(7), false));
}

#[tokio::test]
async fn a_node_that_ignores_sigterm_is_killed() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "trap '' TERM; echo 1; while :; do sleep 1000; done");
    cluster.start(node).await.unwrap();
    numbers_in_log(&cluster, node, 1);
    let evidence = cluster.stop_all(Duration::from_millis(1)).await.unwrap().remove(0);
    assert_eq!((evidence.exit, evidence.forced), (by_signal("SIGKILL", true), true));
}

#[tokio::test]
async fn stop_all_returns_evidence_for_running_nodes_only() {
    let root = tempfile::tempdir().unwrap();
    let spec = |node| (node, script(root.path(), node, "exec sleep 1000"));
    let cluster = Cluster::new(NodeId::all(3).into_iter().map(spec).collect());
    let started = cluster.start_all().await;
    cluster.kill(NodeId::new(2)).await.unwrap();
    let stopped = cluster.stop_all(support::DEADLINE).await.unwrap();
    let nodes: Vec<_> = stopped.iter().map(|evidence| evidence.node.number()).collect();
    assert_eq!(nodes, [1, 3]);
    assert!(stopped.iter().all(|evidence| evidence.exit == by_signal("SIGTERM", true)));
    assert!(started.iter().all(|evidence| !is_running(evidence.pid)));
}

#[tokio::test]
async fn dropping_the_cluster_kills_and_reaps_all_processes() {
    let root = tempfile::tempdir().unwrap();
    let (cluster, node) = single_node(root.path(), "trap '' TERM; sleep 1000 & echo $!; wait");
    let pid = cluster.start(node).await.unwrap().pid;
    let child = numbers_in_log(&cluster, node, 1)[0];
    cluster.pause(node).await.unwrap();
    drop(cluster);
    assert!(!fs::exists(format!("/proc/{pid}")).unwrap());
    assert!(!fs::exists(format!("/proc/{child}")).unwrap());
}

#[tokio::test]
async fn errors_name_the_node_and_the_cause() {
    let root = tempfile::tempdir().unwrap();
    let node = NodeId::new(1);
    let good = script(root.path(), node, "exec sleep 1000");
    let mut cluster = Cluster::new(BTreeMap::from([(node, good.clone())]));
    let message = |error: PlacementError| error.to_string();

    let early = message(cluster.kill(node).await.unwrap_err());
    assert_eq!(early, "n1: expected it to be running, but it was never started");

    let mut spec = good.clone();
    spec.program = "/nowhere/program".into();
    cluster.specs.insert(node, spec);
    let missing = message(cluster.start(node).await.unwrap_err());
    assert!(missing.starts_with("n1: cannot start /nowhere/program: No such file"), "{missing}");

    let file = root.path().join("file");
    fs::write(&file, "").unwrap();
    let mut spec = good.clone();
    spec.data_directory = file.join("data");
    cluster.specs.insert(node, spec);
    let no_data = message(cluster.start(node).await.unwrap_err());
    assert!(no_data.starts_with("n1: expected a writable data directory at"), "{no_data}");

    let mut spec = good.clone();
    spec.log_file = file.join("log");
    cluster.specs.insert(node, spec);
    let no_log = message(cluster.start(node).await.unwrap_err());
    assert!(no_log.starts_with("n1: cannot append to the log at"), "{no_log}");
    let placement: &dyn Placement = &*cluster;
    assert!(placement.log_tail(node, &file.join("log")).await[0].contains("cannot read the log"));

    cluster.specs.insert(node, good);
    let evidence = cluster.start(node).await.unwrap();
    assert_eq!(evidence.incarnation, 1, "failed starts do not count");
    let twice = message(cluster.start(node).await.unwrap_err());
    assert_eq!(twice, format!("n1: already running as process {}", evidence.pid));
}
