//! Nodes as the services of a Compose file.

use ordalia_tiers::{needs, nightly};

use super::{Lab, random_times};

/// A lab with an example as `compose.yaml`. Its image is made of these installed files, because a build would need a registry.
fn example(name: &str, files: &str) -> Lab {
    let mut lab = Lab::with("containers");
    lab.run(&format!("image localhost/ordalia-{name} {files}"));
    lab.run(&format!("grep -v build: $ROOT/harness/examples/compose/{name}/compose.yaml > compose.yaml"));
    lab
}

#[needs("root podman podman-compose runc nft etcd")]
#[nightly]
#[test]
fn etcd_in_containers_is_valid_unless_its_reads_are_serializable() {
    example("etcd", "/usr/bin/etcd").check_etcd("compose.yaml");
}

#[needs("root podman podman-compose runc nft etcd")]
#[test]
fn a_restarted_container_is_still_cut_off_and_nothing_outlives_the_controller() {
    let mut lab = example("etcd", "/usr/bin/etcd");
    lab.write(
        "faults.json",
        r#"{"version": 1, "nodes": 3, "faults": [
            {"id": 0, "at_ms": 0, "for_ms": 500000, "kind": "delay", "links": [["n2", "n1"]], "delay_ms": 10},
            {"id": 1, "at_ms": 100, "for_ms": 100, "kind": "kill", "targets": {"nodes": ["n1"]}},
            {"id": 2, "at_ms": 100, "for_ms": 500000, "kind": "pause", "targets": {"nodes": ["n3"]}}]}"#,
    );
    lab.start("compose.yaml --schedule faults.json -t 10m -r 10");
    lab.wait_until(r#"grep -q '"fault":1,.*"healed"' results/latest/faults.jsonl"#);
    let pid = "$(podman inspect --format '{{.State.Pid}}' $(podman ps --quiet --filter name=etcd1))";
    lab.expect(&format!("nsenter -n -t {pid} nft list chain inet ordalia n2_n1"), 0, "meta mark set");
    lab.run("kill -9 $!");
    lab.wait_until_clean();
}

#[needs("root podman podman-compose runc nft redis-server")]
#[test]
fn a_compose_file_without_a_description_leads_to_a_finding_or_a_clear_error() {
    let mut lab = Lab::with("containers");
    lab.run("image localhost/redis /usr/bin/redis-server");
    let service = "{image: localhost/redis, command: [sh, -c, 'echo first; exec redis-server --protected-mode no'], environment: {PASSWORD: hunter2}}";
    lab.write("compose.yml", &format!("services:\n  cache: {service}\n"));
    lab.expect("ordalia run compose.yml", 254, "target new --from compose.yml");
    lab.expect("ordalia target new --from compose.yml", 0, "nodes: [cache]");
    lab.expect("ordalia run compose.yml -w set -t 3s --faults kill --seed 1", 1, "acknowledged writes lost");
    let count = |lab: &mut Lab, text: &str| -> usize {
        lab.run(&format!("grep -c '{text}' results/latest/nodes/n1/log")).parse().unwrap()
    };
    assert_eq!(count(&mut lab, "^first"), count(&mut lab, "ordalia: started again") + 1);
    lab.expect(
        "sed s/--protected-mode/--wrong/ compose.yml > wrong.yml; ordalia run wrong.yml",
        255,
        "Bad directive",
    );
    lab.expect(
        "sed s,/redis,/absent, compose.yml > absent.yml; ordalia run absent.yml",
        254,
        "does its image exist?",
    );
    lab.expect("grep -r hunter2 results", 1, "");
    lab.assert_clean();
}

#[needs("root podman podman-compose runc nft java redis-server /usr/share/java/zookeeper.jar")]
#[nightly]
#[test]
fn the_sensor_barrier_runs_on_zookeeper_and_redis_in_containers() {
    let mut lab = example("sensors", "/usr/lib/jvm/default-java /usr/share/java /usr/bin/redis-server");
    // With a timing, a fault waits until the servers work. Otherwise it may find no write and no leader on a slow machine.
    let timing = "--failover-time 2s --set recovery-time=15s";
    let sensors = "sensor-barrier --ensemble compose.yaml --sink redis --faults kill,pause,partition";
    lab.expect(&format!("ordalia run {sensors} {timing} --seed 1"), 0, "VALID");
    lab.expect(&format!("ordalia run compose.yaml {timing} -r 50 --seed 1"), 0, "VALID");
    lab.assert_clean();
}

#[needs("root podman podman-compose runc nft etcd")]
#[nightly]
#[test]
fn nothing_is_left_after_30_kills_at_random_moments() {
    let mut lab = example("etcd", "/usr/bin/etcd");
    for seconds in random_times(30, 12.0) {
        lab.start("compose.yaml -t 10m -r 50 --faults partition,delay,pause,kill --fault-interval 500ms");
        lab.run(&format!("sleep {seconds}; kill -9 $!"));
        lab.wait_until_clean();
    }
}
