//! A Compose file means to a test what it means to `compose up`, and the test leaves the user's data alone.

use ordalia_tiers::{needs, nightly};

use super::Lab;

const SERVER: &str = "redis-server --protected-mode no --appendonly yes";

const SECTION: &str = "x-ordalia:
  nodes: [db]
  port: 6379
  defaults: {rate: 100, workload: set}
  node: {ready: {redis: PING}}
  client: {protocol: redis}
  requests: {read: {command: 'GET {key}'}, write: {command: 'SET {key} {value}'}}
";

const RUN: &str = "ordalia run compose.yaml -t 1s --faults none";

/// A lab of this kind with the image `localhost/base`.
fn lab(kind: &str) -> Lab {
    let mut lab = Lab::with(kind);
    lab.run("image localhost/base /bin/sleep /usr/bin/redis-server /usr/bin/redis-cli");
    lab
}

/// Writes `compose.yaml` with these services, of which `db` is the node. `more` are further keys of the section.
fn write_project(lab: &mut Lab, services: &[(&str, &str)], more: &str) {
    let mut text = "services:\n".to_owned();
    for (name, keys) in services {
        text += &format!("  {name}: {{image: localhost/base, {keys}}}\n");
    }
    lab.write("compose.yaml", &format!("{text}{SECTION}  {more}\n"));
}

fn the_users_data_stays_as_it_is(lab: &mut Lab) {
    lab.run("mkdir data && echo precious > data/file");
    let db = format!(
        "volumes: ['./data:/data'], command: [sh, -c, 'read word </data/file; echo has $$word; : >/data/file; exec {SERVER} --dir /data']"
    );
    write_project(lab, &[("db", &db)], "");
    lab.expect(RUN, 0, "private copy of /run/lab/work/data");
    lab.run("grep 'has precious' results/latest/nodes/n1/log");
    assert_eq!(lab.run("ls data; cat data/file"), "file\nprecious");
    lab.assert_clean();
}

fn the_override_file_and_variables_apply(lab: &mut Lab) {
    write_project(lab, &[("db", "command: sleep 0")], "");
    let command = format!("sh -c 'word=$WORD; echo said $$word; exec {SERVER}'");
    lab.write("compose.override.yaml", &format!("services: {{db: {{command: \"{command}\"}}}}"));
    lab.write(".env", "WORD=hello\n");
    lab.expect(RUN, 0, "compose.override.yaml is also applied");
    lab.run("grep 'said hello' results/latest/nodes/n1/log && rm compose.override.yaml .env");
}

/// A default route has the destination 00000000 in the kernel's table.
fn services_have_no_route_out(lab: &mut Lab) {
    let routes = "while read _ to _; do echo route $$to; done </proc/net/route";
    write_project(lab, &[("db", &format!("command: [sh, -c, '{routes}; exec {SERVER}']"))], "");
    lab.expect(RUN, 0, "VALID");
    let log = lab.run("cat results/latest/nodes/n1/log");
    assert!(log.contains("route ") && !log.contains("route 00000000"), "{log}");
}

fn the_test_waits_for_jobs_and_names_one_that_fails(lab: &mut Lab) {
    let db = format!("command: '{SERVER}', healthcheck: {{test: [CMD, redis-cli, ping], interval: 1s}}");
    let job = "depends_on: {db: {condition: service_healthy}}, command: [sh, -c, 'sleep 2; redis-cli -h db ping; exit 3']";
    write_project(lab, &[("db", &db), ("init", job)], "");
    lab.expect(RUN, 254, "the init job exited with status 3");
    lab.run("grep PONG results/latest/services/init.log");
    lab.assert_clean();
}

fn a_node_is_restarted_until_it_finds_a_replica(lab: &mut Lab) {
    let registry = format!("deploy: {{replicas: 2}}, command: [sh, -c, 'sleep 3; exec {SERVER}']");
    let db = format!("restart: on-failure, command: [sh, -c, 'redis-cli -h registry ping && exec {SERVER}']");
    write_project(lab, &[("db", &db), ("registry", &registry)], "");
    lab.expect(RUN, 0, "VALID");
    lab.run("test -e results/latest/services/registry-2.log");
}

/// The job cannot be recognized: it depends on nothing, and it does not name the node. It waits for the keys of the test.
fn a_late_job_is_not_blamed_on_the_node(lab: &mut Lab) {
    let db = format!("command: '{SERVER}', hostname: db");
    let wait = "until [ $$(redis-cli -h d$${B-b} dbsize) -gt 5 ]; do sleep 0.1; done";
    let job = format!("command: [sh, -c, '{wait}; redis-cli -h d$${{B-b}} flushall']");
    write_project(lab, &[("db", &db), ("late", &job)], "");
    let run = "ordalia run compose.yaml -t 4s --faults none";
    lab.expect(run, 254, "`jobs: []` if it is harmless");
    write_project(lab, &[("db", &db), ("late", &job)], "jobs: []");
    lab.expect(run, 1, "lost");
}

#[needs("root podman podman-compose runc redis-server redis-cli")]
#[test]
fn a_writable_bind_mount_is_a_private_copy() {
    the_users_data_stays_as_it_is(&mut lab("containers"));
}

#[needs("root podman podman-compose runc redis-server redis-cli")]
#[test]
fn compose_resolves_the_project() {
    the_override_file_and_variables_apply(&mut lab("containers"));
}

#[needs("root podman podman-compose runc redis-server redis-cli")]
#[test]
fn the_network_is_internal_by_default() {
    services_have_no_route_out(&mut lab("containers"));
}

#[needs("root podman podman-compose runc redis-server redis-cli")]
#[test]
fn a_job_that_fails_is_named_with_its_log() {
    the_test_waits_for_jobs_and_names_one_that_fails(&mut lab("containers"));
}

#[needs("root podman podman-compose runc redis-server redis-cli")]
#[nightly]
#[test]
fn restart_policies_and_replicas_apply() {
    a_node_is_restarted_until_it_finds_a_replica(&mut lab("containers"));
}

#[needs("root podman podman-compose runc redis-server redis-cli")]
#[nightly]
#[test]
fn a_service_that_ends_during_the_test_prevents_a_verdict() {
    a_late_job_is_not_blamed_on_the_node(&mut lab("containers"));
}

#[ignore = "for .ci/nightly docker"]
#[test]
fn docker_compose_gives_the_same_results() {
    ordalia_tiers::require("root dockerd docker docker-compose redis-server redis-cli");
    let mut lab = lab("docker");
    the_users_data_stays_as_it_is(&mut lab);
    the_override_file_and_variables_apply(&mut lab);
    services_have_no_route_out(&mut lab);
    the_test_waits_for_jobs_and_names_one_that_fails(&mut lab);
    a_node_is_restarted_until_it_finds_a_replica(&mut lab);
    a_late_job_is_not_blamed_on_the_node(&mut lab);

    // The hazards of other files are found too.
    lab.write("base.yaml", "services: {base: {image: localhost/base, privileged: true}}");
    lab.write("more.yaml", "services: {more: {image: localhost/base, network_mode: host}}");
    lab.write("compose.yaml", &format!("include: [more.yaml]\nservices: {{db: {{extends: {{file: base.yaml, service: base}}}}}}\n{SECTION}"));
    let refusal = lab.expect(RUN, 254, "db has `privileged`");
    assert!(refusal.contains("more has `network_mode: host`"), "{refusal}");
}
