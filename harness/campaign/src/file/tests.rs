//! Tests of valid and invalid files.

use std::path::Path;
use std::time::Duration;

use super::parse_plan;
use crate::{Cell, FailFast, Plan, PlanCatalog};
use ordalia_store::plan::{Engine, PlanError, TestPlan, unknown};

/// A catalog with two targets.
struct FakeCatalog;

impl PlanCatalog for FakeCatalog {
    fn defaults(&self, plan: &TestPlan) -> TestPlan {
        let workload = if plan.target == "kv" { "register" } else { "rounds" };
        TestPlan { workload: Some(workload.to_owned()), ..TestPlan::default() }
    }

    fn check(&self, plan: &TestPlan) -> Result<(), PlanError> {
        let named = |setting, what, name: &str, known: &[&'static str]| match known.contains(&name) {
            true => Ok(()),
            false => Err(PlanError::new(setting, unknown(what, name, known.iter().copied()))),
        };
        if !TestPlan::is_file(&plan.target) {
            named("target", "target", &plan.target, &["kv", "barrier"])?;
        }
        for name in plan.options.keys() {
            named("options", "option of kv", name, &["reads", "snapshot-every"])?;
        }
        named(
            "workload",
            "workload",
            plan.workload.as_deref().unwrap_or_default(),
            &["register", "append", "rounds"],
        )?;
        match plan.nodes {
            Some(99) => Err(PlanError::together("too many nodes")),
            _ => Ok(()),
        }
    }

    fn checkers(&self, _: &TestPlan) -> Vec<String> {
        vec!["linearizable".to_owned(), "order".to_owned()]
    }
}

fn plan(text: &str) -> Plan {
    parse_plan(text, Path::new("nightly.toml"), &FakeCatalog).unwrap()
}

fn cell_names(plan: &Plan) -> Vec<&str> {
    plan.cells.iter().map(|cell| cell.name.as_str()).collect()
}

#[test]
fn a_matrix_is_the_product_of_its_lists_without_excluded_cells() {
    let plan = plan(
        r#"
jobs = 2
[defaults]
time-limit = "10s"
[matrix]
target = ["kv", "kv --reads lease --bug ack-early"]
faults = ["kill, partition", "none"]
nodes = [3, 5]
seeds = "0..3"
[[exclude]]
target = "kv"
nodes = 3
[[exclude]]
faults = "none"
seeds = [1]
[[include]]
engine = "native"
target = "barrier"
seeds = [7, "1..3"]
time-limit = "20s"
"#,
    );
    assert_eq!(plan.name, "nightly");
    let bugged = "sim kv --reads lease --bug ack-early · register";
    let expected = [
        "sim kv · register · kill,partition · n5".to_owned(),
        "sim kv · register · none · n5".to_owned(),
        format!("{bugged} · kill,partition · n3"),
        format!("{bugged} · none · n3"),
        format!("{bugged} · kill,partition · n5"),
        format!("{bugged} · none · n5"),
        "native barrier · rounds · t20s".to_owned(),
    ];
    assert_eq!(cell_names(&plan), expected);
    let seeds: Vec<Vec<u64>> = plan.cells.iter().map(|cell| cell.plan.seeds.iter().collect()).collect();
    assert_eq!(seeds, [&[0, 1, 2][..], &[0, 2], &[0, 1, 2], &[0, 2], &[0, 1, 2], &[0, 2], &[1, 2, 7]]);
    assert_eq!(plan.cells[0].plan.time_limit, Some(Duration::from_secs(10)));
    let last = plan.jobs_in_order().into_iter().rev().take(3).map(|job| job.seed);
    assert_eq!(last.collect::<Vec<_>>(), [7, 2, 1]);
}

#[test]
fn options_are_added_to_the_target() {
    let plan = plan(
        "[matrix]\ntarget = \"kv\"\noptions = [{reads = \"local\"}, {snapshot-every = 7}, {}]\nseeds = 1",
    );
    let expected =
        ["sim kv --reads local · register", "sim kv --snapshot-every 7 · register", "sim kv · register"];
    assert_eq!(cell_names(&plan), expected);
    assert_eq!(plan.cells[0].plan.engine(), Engine::Sim);
}

#[test]
fn real_tests_can_be_randomized_within_a_budget() {
    let plan = plan(
        "budget = \"5m\"\nfail-fast = \"cell\"\n[matrix]\nengine = \"native\"\ntarget = \"kv\"\nrandomize = [true, false]\nseeds = 1",
    );
    assert_eq!((plan.budget, plan.fail_fast), (Some(Duration::from_secs(300)), FailFast::Cell));
    assert_eq!(cell_names(&plan), ["native kv · register · randomize", "native kv · register"]);
    assert_eq!(plan.cells.iter().map(|cell| cell.plan.randomize).collect::<Vec<_>>(), [true, false]);
}

#[test]
fn the_checksum_depends_only_on_the_tests() {
    let one = plan("[matrix]\ntarget = [\"kv\"]\nseeds = \"0..2\"");
    let other =
        plan("jobs = 7\nname = \"other\"\n# why\n[defaults]\nseeds = [1, 0]\n[matrix]\ntarget = \"kv\"");
    assert_eq!(one.checksum(), other.checksum());
    assert_ne!(one.checksum(), plan("[matrix]\ntarget = \"kv\"\nseeds = \"0..3\"").checksum());
}

#[test]
fn names_and_the_portable_checksum_do_not_depend_on_the_working_directory() {
    let text = "[matrix]\ntarget = [\"store.toml\", \"../other.toml\"]\nseeds = 1";
    let read = |file: &str| {
        let plan = parse_plan(text, Path::new(file), &FakeCatalog).unwrap();
        (cell_names(&plan).join(", "), plan.portable_checksum(Path::new(file)))
    };
    for file in ["ci/gate.toml", "./ci/gate.toml", "./gate.toml", "/home/a b/gate.toml"] {
        assert_eq!(read(file), read("gate.toml"), "{file}");
    }
}

/// Baselines contain the checksum. So the format of a cell must not change.
#[test]
fn the_format_of_a_cell_does_not_change() {
    let text =
        "[matrix]\ntarget = \"kv --reads lease\"\nseeds = \"0..2\"\nfaults = \"kill\"\nnodes = 3\nrate = 100";
    let cells = serde_json::to_string(&plan(text).cells).unwrap();
    let expected = r#"[{"name":"sim kv --reads lease · register · kill · n3 · r100","target":"kv","options":{"reads":"lease"},"engine":"sim","workload":"register","nodes":3,"rate":100,"time-limit":"30s","faults":"kill","seeds":[0,1]}]"#;
    assert_eq!(cells, expected);
}

#[test]
fn a_cell_reads_back_as_written() {
    let plan = plan(
        "[matrix]\ntarget = \"kv --reads lease\"\nseeds = 1\nfault-interval = \"3s\"\nrate = 100\nnodes = 5",
    );
    let text = serde_json::to_string(&plan.cells).unwrap();
    assert!(text.contains(r#""fault-interval":"3s""#) && text.contains(r#""rate":100"#), "{text}");
    assert_eq!(serde_json::from_str::<Vec<Cell>>(&text).unwrap(), plan.cells);
}

/// Checks that the file is refused at this line, and that the error has all of these words.
fn refused(text: &str, line: usize, words: &[&str]) {
    let error = parse_plan(text, Path::new("x.toml"), &FakeCatalog).unwrap_err().to_string();
    assert!(error.starts_with(&format!("x.toml:{line}: ")), "{error}");
    for word in words {
        assert!(error.contains(word), "expected {word:?} in: {error}");
    }
}

#[test]
fn unknown_names_are_refused_with_the_line_and_a_similar_name() {
    let good = "[matrix]\nseeds = \"0..2\"\n";
    let with = |line: &str| format!("{good}target = \"kv\"\n{line}\n");
    refused("jbos = 2\n", 1, &["unknown key \"jbos\"", "did you mean \"jobs\"?"]);
    refused("\n\ntarget = [\"kv\"]\n", 3, &["belongs in [matrix]"]);
    refused(&format!("{good}tagret = [\"kv\"]"), 3, &["[matrix]", "\"tagret\"", "did you mean \"target\"?"]);
    refused(&format!("{good}target = [\"kv\",\n \"kw\"]"), 4, &["unknown target \"kw\"", "mean \"kv\"?"]);
    refused(
        &format!("{good}target = \"kv --raeds lease\""),
        3,
        &["option of kv \"raeds\"", "mean \"reads\"?"],
    );
    refused(&format!("{good}target = \"kv --reads\""), 3, &["expected a value after --reads"]);
    refused(&with("workload = \"appned\""), 4, &["unknown workload", "mean \"append\"?"]);
    refused(&with("engine = \"simulated\""), 4, &["unknown engine", "did you mean \"sim\"?"]);
    refused(&with("options = {raeds = \"x\"}"), 4, &["unknown option of kv \"raeds\""]);
    refused(&with("[[include]]\nseed = 3"), 5, &["[include]", "did you mean \"seeds\"?"]);
    refused(
        "fail-fast = \"invald\"\n[matrix]\ntarget = \"kv\"\nseeds = 1",
        1,
        &["did you mean \"invalid\"?"],
    );
}

#[test]
fn invalid_values_are_refused_with_what_is_expected() {
    let with = |line: &str| format!("[matrix]\nseeds = \"0..2\"\ntarget = \"kv\"\n{line}\n");
    refused(&with("nodes = [3, 0]"), 4, &["nodes: expected 1 to 1000, found 0"]);
    refused(&with("nodes = \"three\""), 4, &["nodes: expected", "three"]);
    refused(&with("nodes = 99"), 3, &["sim kv · register · n99", "too many nodes"]);
    refused(&with("time-limit = 10"), 4, &["time-limit: expected a duration", "10"]);
    refused(&with("time-limit = \"10\""), 4, &["time-limit: expected a duration such as", "found \"10\""]);
    refused(&with("concurrency = 0"), 4, &["concurrency: expected 1 to 10000 clients"]);
    refused(&with("schedule = \"/no/such.json\""), 4, &["/no/such.json"]);
    refused(&with("randomize = \"yes\""), 4, &["randomize: expected true or false", "found \"yes\""]);
    refused("jobs = 0\n[matrix]", 1, &["expected"]);
    refused("budget = \"5\"\n[matrix]", 1, &["budget: expected a duration", "found \"5\""]);
    refused("name = \"Night ly\"\n[matrix]\ntarget = \"kv\"\nseeds = 1", 1, &["name: expected", "Night ly"]);
    refused(
        "[matrix]\ntarget = \"kv\"\nseeds = \"5\"",
        3,
        &["seeds: expected a half-open range", "found \"5\""],
    );
    refused("[matrix]\ntarget = \"kv\"\nseeds = \"0..18446744073709551615\"", 3, &["at most 1000000"]);
    refused("[matrix]\ntarget = \"kv\"\nseeds = -1", 3, &["found -1"]);
    refused("[matrix\n", 1, &["invalid TOML"]);
    refused("[defaults]\nnodes = [3, 5]\n", 2, &["[defaults] nodes: expected one value"]);
}

#[test]
fn settings_that_exclude_each_other_are_refused() {
    let text = "[matrix]\ntarget = \"kv\"\nseeds = 1\ninvariant = \"one-leader\"\nno-invariants = true";
    refused(text, 1, &["invariant cannot be combined with no-invariants"]);
}

#[test]
fn a_file_of_another_version_is_refused_first() {
    let good = "[matrix]\ntarget = \"kv\"\nseeds = 1\n";
    assert_eq!(plan(&format!("version = 1\n{good}")), plan(good));
    refused(&format!("new = true\nversion = 2\n{good}"), 2, &["version: expected 1, found 2"]);
    refused("version = \"0.9\"\n[cells]\n", 1, &["version: expected 1, found \"0.9\""]);
}

#[test]
fn an_empty_matrix_is_refused() {
    refused("name = \"x\"\n", 1, &["the matrix is empty"]);
    refused("[matrix]\n", 1, &["the matrix table is empty"]);
    refused("[matrix]\ntarget = [\"kv\"]\n", 1, &["expected seeds"]);
    refused("[matrix]\nseeds = 1\n", 1, &["expected a target"]);
    refused("[matrix]\ntarget = \"kv\"\nseeds = []\n", 3, &["the matrix is empty"]);
    refused("[matrix]\ntarget = \"kv\"\nnodes = []\nseeds = 1", 3, &["nodes is an empty list"]);
    let excluded = "[matrix]\ntarget = \"kv\"\nseeds = 1\n[[exclude]]\n";
    refused(&format!("{excluded}target = \"kv\""), 1, &["every cell is excluded"]);
    refused(&format!("{excluded}target = \"barrier\""), 4, &["does not match any cell"]);
    refused("[matrix]\ntarget = [\"kv\", \"kv\"]\nseeds = 1\n", 2, &["is defined twice, first at line 2"]);
}

#[test]
fn the_tables_of_schedulers_are_checked_and_change_no_test() {
    let good = "[matrix]\ntarget = \"kv\"\nseeds = 1\n";
    let tables = "[slurm]\nshards = 8\nmemory = \"2GiB\"\noptions = [\"--qos=low\"]\n\
                  [kubernetes]\nshards = 4\ncpus = 2\nimage = \"kv:1\"\nsecret = \"s3\"\n";
    let both = plan(&format!("{good}{tables}"));
    assert_eq!(both.checksum(), plan(good).checksum());
    let slurm = both.schedulers.slurm.unwrap();
    let kubernetes = both.schedulers.kubernetes.unwrap();
    assert_eq!((slurm.workers.shards, slurm.workers.cpus, slurm.workers.memory_bytes), (8, 1, Some(2 << 30)));
    assert_eq!((&*slurm.options[0], kubernetes.workers.cpus, &*kubernetes.image), ("--qos=low", 2, "kv:1"));
    for (table, line, expected) in [
        ("[slurm]\ncpus = 1", 4, "[slurm]: missing required key shards"),
        ("[slurm]\nshard = 1", 5, "did you mean \"shards\"?"),
        ("[slurm]\nshards = 0", 5, "expected a number from 1 to 10000, found 0"),
        ("[slurm]\nshards = 1\nmemory = \"much\"", 6, "memory: expected a size"),
        ("[slurm]\nshards = 1\noptions = [\"--qos=low\\nreboot\"]", 6, "a list of sbatch options"),
        ("[kubernetes]\nshards = 1\nsecret = \"s3\"", 4, "missing required key image"),
    ] {
        refused(&format!("{good}{table}\n"), line, &[expected]);
    }
}

#[test]
fn an_unknown_expected_checker_is_an_error_at_its_line() {
    let text = "[matrix]\ntarget = 'kv'\nseeds = 1\nexpect = 'invalid'\nexpect-checker = 'linearisable'";
    let error = parse_plan(text, Path::new("nightly.toml"), &FakeCatalog).unwrap_err().to_string();
    assert!(error.starts_with("nightly.toml:5:") && error.contains("linearizable"), "{error}");
}

#[test]
fn any_file_name_gives_a_valid_campaign_name() {
    let long = "x".repeat(100);
    for (file, name) in [
        ("ci/night-2.toml", "night-2"),
        ("nightly_run.toml", "nightly-run"),
        ("CI.TOML", "ci"),
        (".my tests.v2.toml", "my-tests-v2"),
        ("ночь.toml", "campaign"),
        (&long, &long[..64]),
    ] {
        assert_eq!(super::default_name(Path::new(file)), name);
        Plan::check_name(name).unwrap();
    }
}
