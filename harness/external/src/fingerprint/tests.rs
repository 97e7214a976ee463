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
    fn includes(&self, name: &str) -> bool {
        let before = self.fingerprint();
        let text = fs::read_to_string(self.0.path().join(name)).unwrap_or_default();
        self.write(name, &format!("{text}\n"));
        self.fingerprint().check(&before).is_err()
    }

    fn assert_includes(&self, included: &[&str], excluded: &[&str]) {
        for name in included {
            assert!(self.includes(name), "{name} belongs to the system");
        }
        for name in excluded {
            assert!(!self.includes(name), "{name} does not belong to the system");
        }
    }
}

#[test]
fn includes_files_named_by_commands_and_options() {
    let target = r#"options.mode = { default = "@mode.txt" }
        node.command = "python3 {directory}/server.py {listen} {mode} --conf=conf/{id}.json"
        checkers.order.command = ["python3", "my checker.py"]"#;
    let named = ["system.toml", "server.py", "mode.txt", "conf/n2.json", "client.py", "my checker.py"];
    Project::new(target, &[]).assert_includes(&named, &["other.py", "other.txt"]);
}

#[test]
fn includes_files_that_scripts_import_read_or_run() {
    let files = [
        ("run.sh", "exec python3 \"$(dirname \"$0\")/app/server.py\""),
        ("app/server.py", "import storage\nfrom raft.log import Log\nsettings = open('settings.json')"),
        ("app/storage.py", "from codec import encode"),
    ];
    let reached = ["app/storage.py", "app/codec.py", "app/raft/log.py", "settings.json"];
    Project::new("node.command = 'sh run.sh {listen}'", &files).assert_includes(&reached, &["unrelated.py"]);
}

#[test]
fn includes_files_named_inside_binaries() {
    let project =
        Project::new("node.command = './server {listen}'", &[("server", "\0listeningserver.confinvalid")]);
    project.assert_includes(&["server", "server.conf"], &["other.conf"]);
}

#[test]
fn excludes_test_output() {
    let target = r#"node.command = "go run . {listen} --log server.log --dir {data}"
        node.data = "state/{id}""#;
    let project = Project::new(target, &[("state/n1/wal", ""), ("ci-results/kv/1/run.json", "")]);
    let written =
        ["server.log", "state/n1/nodes.conf", "baseline.json", "ci.toml", "ci-results/kv/1/n1.conf"];
    project.assert_includes(&["internal/raft.go"], &written);
}

#[test]
fn includes_build_sources_instead_of_build_output() {
    let target = "build = 'cc -o server main.c'\nnode.command = './server {listen}'";
    Project::new(target, &[("server", "\0")]).assert_includes(&["main.c", "include/log.h"], &["server"]);
}

#[test]
fn installed_programs_are_not_portable() {
    let fingerprint = Project::new("node.command = 'sleep {port}'", &[]).fingerprint();
    assert!(serde_json::to_string(&fingerprint).unwrap().contains("/sleep"));
    assert!(fingerprint.portable().keys().all(|name| name.ends_with("system.toml")), "{fingerprint:?}");
}

#[test]
fn includes_conda_history_instead_of_conda_libraries() {
    let files = [("env/conda-meta/history", ""), ("env/bin/server", "\0../lib"), ("env/lib/libicu.so", "\0")];
    let project = Project::new("node.command = 'env/bin/server {listen}'", &files);
    project.assert_includes(&["env/bin/server", "env/conda-meta/history"], &["env/lib/libicu.so"]);
}

#[test]
fn includes_compose_build_context_and_mounts() {
    let services = "services: {db: {build: ./db, volumes: ['./db.json:/db.json:ro']}}";
    let project = Project::new(
        "port = 1\ncompose = { file = 'compose.yaml', nodes = ['db'] }",
        &[("compose.yaml", services)],
    );
    project.assert_includes(&["compose.yaml", "db/Dockerfile", "db/main.go", "db.json"], &["notes.txt"]);
}

#[test]
fn already_running_system_is_unverifiable() {
    let fingerprint = Project::new("running.addresses = ['127.0.0.1:1']", &[]).fingerprint();
    assert!(matches!(fingerprint.check(&fingerprint), Err(StaleReason::Unverifiable(_))));
}

#[test]
fn includes_modules_on_external_search_path() {
    let library = Project::new("", &[]);
    let relative = Path::new("..").join(library.0.path().file_name().unwrap()).join(".");
    for path in [library.0.path(), &relative] {
        let target = format!(
            "node.command = 'python3 -m server {{listen}}'\nnode.env.PYTHONPATH = '{}'",
            path.display()
        );
        let module = library.0.path().join("server.py").display().to_string();
        Project::new(&target, &[]).assert_includes(&[&module], &[]);
    }
}

#[test]
fn includes_file_whose_path_is_built_from_parts() {
    let files = [("server.py", "open(os.path.join('config', 'settings.json'))")];
    Project::new("node.command = 'python3 server.py {listen}'", &files)
        .assert_includes(&["config/settings.json"], &["config/baseline.json"]);
}

#[test]
fn includes_program_inside_its_data_directory() {
    Project::new("node = { count = 1, command = 'python3 server.py {listen}', data = '.' }", &[])
        .assert_includes(&["server.py"], &[]);
}

#[test]
fn paths_with_unusual_characters_are_followed() {
    for (command, script) in
        [("python3 app@v2/server.py", "app@v2/server.py"), ("sh start.sh", "my app/server.py")]
    {
        let files = [("start.sh", "exec python3 \"my app/server.py\""), (script, "old")];
        let project = Project::new(&format!("node.command = '{command}'"), &files);
        let before = project.fingerprint();
        project.write(script, "new");
        assert_ne!(project.fingerprint(), before, "{script}");
    }
}
