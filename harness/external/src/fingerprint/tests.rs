//! Tests which files affect a system's fingerprint.

use std::fs;

use ordalia_store::record::StaleReason;

use super::*;

const CLIENT: &str = "client = { protocol = 'exec', command = 'python3 client.py' }";

/// A temporary directory that contains `system.toml` and its supporting files.
struct Project(tempfile::TempDir);

impl Project {
    fn new(target: &str, files: &[(&str, &str)]) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        project.write("system.toml", &format!("{CLIENT}\n{target}"));
        for (name, text) in files {
            project.write(name, text);
        }
        project
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn fingerprint(&self) -> Fingerprint {
        let file = self.0.path().join("system.toml");
        let plan = TestPlan { target: file.display().to_string(), ..TestPlan::default() };
        let mut fingerprint = Fingerprint::default();
        crate::load(&file).unwrap().add_to_fingerprint(&plan, &mut fingerprint);
        fingerprint
    }

    /// Appends a line to a file, creating it if necessary, and returns whether the fingerprint changed.
    fn notices(&self, name: &str) -> bool {
        let before = self.fingerprint();
        let text = fs::read_to_string(self.0.path().join(name)).unwrap_or_default();
        self.write(name, &format!("{text}\n"));
        self.fingerprint().check(&before).is_err()
    }

    fn assert_notices(&self, noticed: &[&str], ignored: &[&str]) {
        for name in noticed {
            assert!(self.notices(name), "{name} belongs to the system");
        }
        for name in ignored {
            assert!(!self.notices(name), "{name} does not belong to the system");
        }
    }
}

#[test]
fn the_files_that_commands_and_options_name_count() {
    let target = r#"options.mode = { default = "@mode.txt" }
        node.command = "python3 {directory}/server.py {listen} {mode} --conf=conf/{id}.json"
        checkers.order.command = ["python3", "my checker.py"]"#;
    let named = ["system.toml", "server.py", "mode.txt", "conf/n2.json", "client.py", "my checker.py"];
    Project::new(target, &[]).assert_notices(&named, &["other.py", "other.txt"]);
}

#[test]
fn what_a_script_imports_reads_or_starts_counts() {
    let files = [
        ("run.sh", "exec python3 \"$(dirname \"$0\")/app/server.py\""),
        ("app/server.py", "import storage\nfrom raft.log import Log\nsettings = open('settings.json')"),
        ("app/storage.py", "from codec import encode"),
    ];
    let reached = ["app/storage.py", "app/codec.py", "app/raft/log.py", "settings.json"];
    Project::new("node.command = 'sh run.sh {listen}'", &files).assert_notices(&reached, &["unrelated.py"]);
}

#[test]
fn a_file_that_a_compiled_program_names_counts() {
    let project =
        Project::new("node.command = './server {listen}'", &[("server", "\0listeningserver.confinvalid")]);
    project.assert_notices(&["server", "server.conf"], &["other.conf"]);
}

#[test]
fn what_a_test_writes_does_not_count() {
    let target = r#"node.command = "go run . {listen} --log server.log --dir {data}"
        node.data = "state/{id}""#;
    let project = Project::new(target, &[("state/n1/wal", ""), ("ci-results/kv/1/run.json", "")]);
    let written =
        ["server.log", "state/n1/nodes.conf", "baseline.json", "ci.toml", "ci-results/kv/1/n1.conf"];
    project.assert_notices(&["internal/raft.go"], &written);
}

#[test]
fn the_sources_of_a_build_count_in_place_of_its_product() {
    let target = "build = 'cc -o server main.c'\nnode.command = './server {listen}'";
    Project::new(target, &[("server", "\0")]).assert_notices(&["main.c", "include/log.h"], &["server"]);
}

#[test]
fn an_installed_program_counts_only_on_this_machine() {
    let fingerprint = Project::new("node.command = 'sleep {port}'", &[]).fingerprint();
    assert!(serde_json::to_string(&fingerprint).unwrap().contains("/sleep"));
    assert!(fingerprint.portable().keys().all(|name| name.ends_with("system.toml")), "{fingerprint:?}");
}

#[test]
fn the_history_of_a_conda_environment_stands_in_for_its_libraries() {
    let files = [("env/conda-meta/history", ""), ("env/bin/server", "\0../lib"), ("env/lib/libicu.so", "\0")];
    let project = Project::new("node.command = 'env/bin/server {listen}'", &files);
    project.assert_notices(&["env/bin/server", "env/conda-meta/history"], &["env/lib/libicu.so"]);
}

#[test]
fn the_build_context_and_the_mounts_of_a_compose_file_count() {
    let services = "services: {db: {build: ./db, volumes: ['./db.json:/db.json:ro']}}";
    let project = Project::new(
        "port = 1\ncompose = { file = 'compose.yaml', nodes = ['db'] }",
        &[("compose.yaml", services)],
    );
    project.assert_notices(&["compose.yaml", "db/Dockerfile", "db/main.go", "db.json"], &["notes.txt"]);
}

#[test]
fn a_running_system_never_matches_stored_state() {
    let fingerprint = Project::new("running.addresses = ['127.0.0.1:1']", &[]).fingerprint();
    assert!(matches!(fingerprint.check(&fingerprint), Err(StaleReason::Unverifiable(_))));
}

#[test]
fn modules_on_a_search_path_outside_of_the_project_count() {
    let library = Project::new("", &[]);
    let relative = Path::new("..").join(library.0.path().file_name().unwrap()).join(".");
    for path in [library.0.path(), &relative] {
        let target = format!(
            "node.command = 'python3 -m server {{listen}}'\nnode.env.PYTHONPATH = '{}'",
            path.display()
        );
        let module = library.0.path().join("server.py").display().to_string();
        Project::new(&target, &[]).assert_notices(&[&module], &[]);
    }
}

#[test]
fn a_file_counts_if_its_directory_and_its_name_are_separate_words() {
    let files = [("server.py", "open(os.path.join('config', 'settings.json'))")];
    Project::new("node.command = 'python3 server.py {listen}'", &files)
        .assert_notices(&["config/settings.json"], &["config/baseline.json"]);
}

#[test]
fn a_program_counts_even_if_it_keeps_its_data_beside_it() {
    Project::new("node = { count = 1, command = 'python3 server.py {listen}', data = '.' }", &[])
        .assert_notices(&["server.py"], &[]);
}
