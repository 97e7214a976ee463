//! Nodes and their descendants never outlive the controller, but do outlive the thread that started them.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use ordalia_node::NodeId;
use ordalia_runner::placement::{LaunchSpec, Placement};
use ordalia_tiers::{needs, second_tier};

use crate::placement::support::{
    Cluster, DEADLINE, eventually, is_running, is_stopped, numbers_in_log, script, single_node,
};

/// Passes the root directory to this test binary when it runs as the controller.
const ROOT: &str = "ORDALIA_TEST_ROOT";

#[test]
#[ignore = "the controller of the test below, which runs it as a separate process"]
fn controller() {
    let root = PathBuf::from(std::env::var(ROOT).unwrap());
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        // n2 ignores signals, n3 exits when its stdin closes, and n4 is paused when the controller dies. n5 starts an
        // orphaned daemon with its own session and an empty environment.
        let scripts = [
            "exec sleep 1000",
            "trap '' TERM HUP INT; while :; do sleep 1; done",
            "exec cat",
            "exec sleep 1000",
            "(env -i setsid sleep 1000 & echo $!); exec sleep 1000",
        ];
        let nodes = NodeId::all(5).into_iter().zip(scripts);
        let specs = nodes.map(|(node, text)| (node, script(&root, node, text))).collect();
        let cluster = Cluster::new(specs);
        let started = cluster.start_all().await;
        cluster.pause(NodeId::new(4)).await.unwrap();
        let daemon = numbers_in_log(&cluster, NodeId::new(5), 1);
        let pids = started.iter().map(|evidence| evidence.pid).chain(daemon);
        let pids: Vec<String> = pids.map(|pid| pid.to_string()).collect();
        println!("pids {}", pids.join(" "));
        std::future::pending::<()>().await;
    });
}

#[second_tier]
#[test]
fn all_processes_exit_promptly_when_the_controller_is_killed() {
    let root = tempfile::tempdir().unwrap();
    let mut controller = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "placement::orphans::controller", "--ignored", "--nocapture"])
        .env(ROOT, root.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(controller.stdout.take().unwrap()).lines().map(Result::unwrap);
    let pids = lines.find_map(|line| line.split_once("pids ").map(|(_, pids)| pids.to_owned())).unwrap();
    let pids: Vec<i32> = pids.split(' ').map(|pid| pid.parse().unwrap()).collect();
    assert!(pids.len() == 6 && pids.iter().all(|pid| is_running(*pid)), "{pids:?}");

    controller.kill().unwrap();
    controller.wait().unwrap();
    let killed = Instant::now();
    eventually("all processes are gone", || !pids.iter().any(|pid| is_running(*pid)));
    assert!(killed.elapsed() < Duration::from_secs(2), "took {:?}", killed.elapsed());
}

/// Returns a node that runs in a PID namespace and starts a daemon. When run as root, the node switches to the `nobody`
/// user, which clears its parent-death signal.
fn isolated(root: &Path, node: NodeId) -> (NodeId, LaunchSpec) {
    let is_root = nix::unistd::geteuid().is_root();
    let user = if is_root { "setpriv --reuid 65534 --regid 65534 --clear-groups" } else { "" };
    let text =
        format!("(setsid sleep 1000 &); test /proc/$$ -ef /proc/self && echo $$; exec {user} sleep 1000");
    (node, LaunchSpec { pid_namespace: true, ..script(root, node, &text) })
}

fn descendants(pid: i32) -> Vec<i32> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let lists: String =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    let children = lists.split_whitespace().filter_map(|child| child.parse().ok());
    children.flat_map(|child| [child].into_iter().chain(descendants(child))).collect()
}

fn has_name(pid: i32, name: &str) -> bool {
    fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|found| found.trim() == name)
}

#[test]
#[ignore = "the controller of the test below, which runs it as a separate process"]
fn controller_with_namespaces() {
    let root = PathBuf::from(std::env::var(ROOT).unwrap());
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let cluster = Cluster::new(NodeId::all(3).into_iter().map(|node| isolated(&root, node)).collect());
        cluster.start_all().await;
        std::future::pending::<()>().await;
    });
}

#[needs("namespaces")]
#[test]
fn no_process_survives_if_the_controller_and_its_guards_are_killed_together() {
    let root = tempfile::tempdir().unwrap();
    let mut controller = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "placement::orphans::controller_with_namespaces", "--ignored"])
        .env(ROOT, root.path())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let pid = controller.id().cast_signed();
    let named = |name| descendants(pid).into_iter().filter(|pid| has_name(*pid, name)).collect::<Vec<_>>();
    eventually("three nodes and three daemons run", || named("sleep").len() == 6);
    let all = descendants(pid);
    let victims = [named("ordalia-guard"), vec![pid]].concat();
    // Stop them all first, so that none can react to another's death.
    for signal in [Signal::SIGSTOP, Signal::SIGKILL] {
        for victim in &victims {
            kill(Pid::from_raw(*victim), signal).unwrap();
        }
    }
    controller.wait().unwrap();
    eventually("no program runs", || !all.iter().any(|pid| is_running(*pid) && has_name(*pid, "sleep")));
}

#[needs("namespaces")]
#[tokio::test]
async fn nodes_in_pid_namespaces_have_distinct_pids_and_can_be_signalled() {
    let root = tempfile::tempdir().unwrap();
    let [n1, n2] = [1, 2].map(NodeId::new);
    let mut cluster = Cluster::new([n1, n2].map(|node| isolated(root.path(), node)).into());
    cluster.start_all().await;
    let [guard, other] = [n1, n2].map(|node| numbers_in_log(&cluster, node, 1)[0]);
    assert!(guard != other && has_name(guard, "ordalia-guard"));
    let processes = descendants(guard);
    assert_eq!(cluster.pause(n1).await.unwrap().state, 'T');
    assert_ne!(cluster.resume(n1).await.unwrap().state, 'T');
    assert_eq!(cluster.kill(n1).await.unwrap().exit.signal.as_deref(), Some("SIGKILL"));
    assert!(processes.len() >= 3 && !processes.iter().any(|pid| fs::exists(format!("/proc/{pid}")).unwrap()));
    assert_eq!(cluster.stop_all(DEADLINE).await.unwrap()[0].exit.signal.as_deref(), Some("SIGTERM"));

    cluster.specs.insert(n1, LaunchSpec { pid_namespace: true, ..script(root.path(), n1, "exit 3") });
    cluster.start(n1).await.unwrap();
    assert_eq!(cluster.exit(n1).code, Some(3));
    cluster.specs.insert(n1, LaunchSpec { program: "/nowhere".into(), ..isolated(root.path(), n1).1 });
    assert!(cluster.start(n1).await.unwrap_err().to_string().contains("No such file"));
}

#[needs("namespaces")]
#[tokio::test]
async fn pause_stops_daemons_in_a_pid_namespace() {
    let root = tempfile::tempdir().unwrap();
    let node = NodeId::new(1);
    let cluster = Cluster::new([isolated(root.path(), node)].into());
    cluster.start(node).await.unwrap();
    let guard = numbers_in_log(&cluster, node, 1)[0];
    let sleepers = || Vec::from_iter(descendants(guard).into_iter().filter(|pid| has_name(*pid, "sleep")));
    eventually("the node and its daemon run", || sleepers().len() == 2);
    cluster.pause(node).await.unwrap();
    assert!(sleepers().into_iter().all(is_stopped));
    cluster.resume(node).await.unwrap();
    assert!(!sleepers().into_iter().any(is_stopped));
}

#[needs("namespaces nsenter python3")]
#[tokio::test]
async fn unpaused_listener_in_the_nodes_network_namespace_is_detected() {
    let root = tempfile::tempdir().unwrap();
    let node = NodeId::new(1);
    // This server runs in its own network namespace, which the node under test then joins.
    let listens =
        "import socket, time; s = socket.create_server(('', 0)); print(s.getsockname()[1]); time.sleep(1000)";
    let (outsider, _) =
        single_node(&root.path().join("outsider"), &format!("exec unshare -Urn python3 -ISuc \"{listens}\""));
    let server = outsider.start(node).await.unwrap().pid;
    let port = numbers_in_log(&outsider, node, 1)[0] as u16;
    let joins =
        format!("exec nsenter -t {server} -U -n --preserve-credentials sh -c 'echo 1; exec sleep 1000'");
    let (cluster, _) = single_node(root.path(), &joins);
    cluster.start(node).await.unwrap();
    numbers_in_log(&cluster, node, 1);
    cluster.pause(node).await.unwrap();
    let address = ([10, 0, 0, 1], port).into();
    assert!(cluster.has_running_listener(node, address).await);
    outsider.pause(node).await.unwrap();
    assert!(!cluster.has_running_listener(node, address).await);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a test may fail by panicking")]
fn node_outlives_the_thread_that_started_it() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().to_owned();
    let starter = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let (cluster, node) = single_node(&path, "exec sleep 1000");
        runtime.block_on(cluster.start(node)).unwrap();
        (cluster, node, nix::unistd::gettid())
    });
    let (cluster, node, thread) = starter.join().unwrap();
    // Once the thread's `/proc` entry has disappeared, any parent-death signal has already been sent.
    eventually("the thread is gone", || !fs::exists(format!("/proc/self/task/{thread}")).unwrap());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    // Pausing would fail if the process had received SIGKILL.
    let paused = runtime.block_on(async { tokio::time::timeout(DEADLINE, cluster.pause(node)).await });
    assert_eq!(paused.unwrap().unwrap().state, 'T');
}
