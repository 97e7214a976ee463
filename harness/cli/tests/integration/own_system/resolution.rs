//! Every command resolves the same target and settings into the same test.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use ordalia::Catalog;
use ordalia::campaign::{Campaign, read};
use ordalia::catalog::TargetFileSupport;
use ordalia::comparison::{ComparisonRequest, SimEnvironment};
use ordalia::run::RealTest;
use ordalia_campaign::batch::TimeBudget;
use ordalia_campaign::{CampaignObserver, FailFast, Limits};
use ordalia_nemesis::{FaultKind, Schedule};
use ordalia_store::plan::{Engine, TestPlan};
use ordalia_tiers::needs;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::support::{self, command_in, results};

const SEED: u64 = 3;

/// Complete timings, so that nothing is calibrated.
const QUICK: &str = "failover-time = '1s'\nrecovery-time = '1s'\nfirst-write-time = '20ms'\npreload = '40KB'";
const SLOW: &str = "failover-time = '20s'\nrecovery-time = '5s'\nfirst-write-time = '1s'\npreload = 'none'\nsustained-rate = 90";

/// The part of a target file that all tests share. Its nodes are never started.
const SYSTEM: &str = r#"
[lists.peers]
each = "{peer_addr}"

[node]
command = "sh server {listen} {peers} {data}"

[client]
protocol = "http"

[requests]
read = { method = "GET", path = "/{key}" }
write = { method = "PUT", path = "/{key}", body = "{value}" }
"#;

/// Writes a target file that starts with `head`, and returns its path.
fn target(directory: &Path, name: &str, head: &str, defaults: &str) -> String {
    let path = directory.join(format!("{name}.toml"));
    fs::write(&path, format!("{head}\n[defaults]\n{defaults}\n{SYSTEM}")).unwrap();
    path.display().to_string()
}

fn catalog() -> Catalog {
    support::catalog().with_files(TargetFileSupport {
        load: ordalia_external::load,
        template: ordalia_external::TEMPLATE,
        schema: ordalia_external::SCHEMA,
        add_section: ordalia_external::add_section,
    })
}

fn plan(settings: &[(&str, &str)]) -> TestPlan {
    let mut plan = TestPlan { seeds: SEED.into(), ..TestPlan::default() };
    for (name, value) in settings {
        plan.set(name, value).unwrap();
    }
    plan
}

struct Silent;

impl CampaignObserver for Silent {}

fn campaign_test(
    directory: &Path,
    target: &str,
    settings: &[(&str, &str)],
    has_fixed_schedules: bool,
) -> RealTest {
    let mut text = format!("[matrix]\nengine = 'native'\ntarget = '{target}'\nseeds = [{SEED}]\n");
    for (name, value) in settings {
        text += &format!("{name} = '{value}'\n");
    }
    let file = directory.join("campaign.toml");
    fs::write(&file, &text).unwrap();
    let catalog = catalog();
    let (plan, _) = read(&catalog, &file).unwrap();
    let campaign = Campaign {
        catalog: &catalog,
        plan: &plan,
        text: &text,
        order: Vec::new(),
        limits: Limits {
            jobs: 1,
            real_jobs: 1,
            fail_fast: FailFast::Never,
            budget: TimeBudget::new(None),
            reserve: Duration::ZERO,
        },
        results: directory.to_owned(),
        check_time: None,
        check_memory: None,
        shrink: None,
        is_unchanged: false,
        fresh: true,
        timings: Default::default(),
        has_fixed_schedules,
        stores_simulated: false,
        allows_hazards: false,
        rounds: None,
    };
    campaign.resolve(&plan.cells[0], SEED, &Silent, &watch::channel(false).1).unwrap()
}

/// Returns a comparison's shared plan, its schedule and its notes.
fn comparison(sides: &[String], settings: &[(&str, &str)]) -> (TestPlan, Schedule, String) {
    comparison_with(sides, plan(settings))
}

fn comparison_with(sides: &[String], plan: TestPlan) -> (TestPlan, Schedule, String) {
    let request = ComparisonRequest {
        catalog: &catalog(),
        sides,
        plan,
        by: &[],
        warm_up: None,
        is_unchanged: false,
        allows_hazards: false,
        environment: SimEnvironment::default(),
        results: Path::new("results"),
        jobs: 1,
        budget: TimeBudget::new(None),
        is_sequential: false,
        fresh: true,
    };
    let (plan, schedule, notes) = request.resolve().unwrap();
    (plan, schedule, notes.join("\n"))
}

#[test]
fn all_commands_resolve_the_same_test() {
    let directory = results();
    let directory = directory.path();
    let targets = [
        "raft-kv".to_owned(),
        target(directory, "durable", "durable = true", QUICK),
        target(directory, "slow", "", SLOW),
        target(directory, "disks", "[disk]", QUICK),
        target(directory, "tuned", "", &format!("{QUICK}\nfaults = 'pause'\nrate = 30\ntimeouts = '15s'")),
    ];
    let variations: [&[(&str, &str)]; 4] = [
        &[],
        &[("time-limit", "5m"), ("concurrency", "2n")],
        &[("faults", "all")],
        &[("workload", "set"), ("failover-time", "none")],
    ];
    for target in &targets {
        for settings in variations {
            let case = format!("{target} with {settings:?}");
            let run =
                RealTest::new(&catalog(), &plan(settings).with_target(target).unwrap(), directory).unwrap();
            let expected = run.settings();
            // Without a tail, a schedule is never extended.
            let fixed = Schedule { tail_ms: None, ..expected.schedule.clone() };

            for (is_fixed, schedule) in [(false, &expected.schedule), (true, &fixed)] {
                let test = campaign_test(directory, target, settings, is_fixed);
                assert_eq!(test.settings().plan, expected.plan, "campaign: {case}");
                assert_eq!(test.settings().schedule, *schedule, "campaign: {case}");
                assert_eq!(test.requirements(), run.requirements(), "campaign: {case}");
            }

            let (shared, schedule, _) = comparison(&[target.clone(), target.clone()], settings);
            assert_eq!(shared.with_target(target).unwrap(), expected.plan, "comparison: {case}");
            assert_eq!(schedule, fixed, "comparison: {case}");
        }
    }
}

#[test]
fn a_time_limit_leaves_no_randomized_test_without_faults() {
    let directory = results();
    let target = target(directory.path(), "durable", "durable = true", QUICK);
    let catalog = catalog();
    let test = |limit, seed| {
        let given = TestPlan { target: target.clone(), randomize: true, ..plan(&[("time-limit", limit)]) };
        RealTest::new(&catalog, &given.with_seed(seed), directory.path())
    };
    // Consecutive seeds take turns with the nine leads, three of which have variants that `all` does not include.
    for limit in ["10s", "2s"] {
        for seed in 0..9 {
            let test = test(limit, seed).unwrap();
            assert!(!test.settings().schedule.faults.is_empty(), "seed {seed} in {limit}");
        }
    }
    let too_short = test("100ms", 0).unwrap();
    assert!(too_short.settings().schedule.faults.is_empty());
    let required = Vec::from_iter(too_short.requirements().iter().map(|entry| entry.requirement.to_string()));
    assert!(required.iter().any(|name| name == "kill with acknowledged data at risk"), "{required:?}");
    let too_long = test("1000h", 0).err().expect("the schedule would be too large").to_string();
    assert!(too_long.contains("use a shorter time limit"), "{too_long}");
}

#[test]
fn a_comparison_samples_the_faults_that_both_sides_tolerate() {
    let sides = ["raft-kv", "raft-kv --reads lease"].map(str::to_owned);
    let real = plan(&[("time-limit", "30s")]);
    for given in
        [TestPlan { randomize: true, ..real.clone() }, TestPlan { engine: Some(Engine::Sim), ..real }]
    {
        let mut kinds = BTreeSet::new();
        for seed in 0..20 {
            let (shared, schedule, _) = comparison_with(&sides, given.with_seed(seed));
            assert!(!shared.randomize);
            kinds.extend(schedule.faults.iter().map(|timed| timed.fault.kind()));
        }
        assert!(kinds.contains(&FaultKind::Pause) && !kinds.contains(&FaultKind::Clock), "{kinds:?}");
    }
}

/// Resolves a comparison of two target files, each given by its head and its defaults. Returns the plan and the notes.
fn compare_files(first: (&str, &str), second: (&str, &str)) -> (TestPlan, String) {
    let directory = results();
    let sides = [("a", first), ("b", second)]
        .map(|(name, (head, defaults))| target(directory.path(), name, head, defaults));
    let (plan, _, notes) = comparison(&sides, &[]);
    (plan, notes.replace(&format!("{}/", directory.path().display()), ""))
}

#[test]
fn a_comparison_names_the_fault_that_only_one_side_tolerates() {
    let (plan, notes) = compare_files(("", QUICK), ("durable = true", QUICK));
    assert_eq!(plan.faults.unwrap(), "crash,kill,partition");
    assert!(notes.contains("omitted for all sides: power-loss (not declared by a.toml)."), "{notes}");
}

#[test]
fn a_comparison_keeps_the_disk_faults_that_both_sides_tolerate() {
    let (plan, notes) = compare_files(("[disk]", QUICK), ("", "faults = 'kill,disk:slow'"));
    assert_eq!(plan.faults.unwrap(), "kill,disk:slow");
    assert!(notes.contains("disk:flip (not declared by b.toml)"), "{notes}");
}

#[test]
fn a_comparison_uses_the_slower_timing_even_if_the_second_side_declares_it() {
    let (plan, notes) = compare_files(("", QUICK), ("", SLOW));
    assert_eq!(plan.failover_time.unwrap().time(), Some(Duration::from_secs(20)));
    assert!(notes.contains("The preload is omitted"), "{notes}");
}

#[test]
fn a_comparison_uses_the_lower_default_rate_and_says_so() {
    let (_, notes) = compare_files(("", "rate = 500"), ("", "rate = 20"));
    assert!(notes.contains("all of them use rate = 20."), "{notes}");
}

#[test]
fn a_comparison_says_if_a_custom_checker_makes_the_loads_differ() {
    let (plan, notes) = compare_files(("", QUICK), ("checkers.own.command = 'sh checker'", QUICK));
    assert_eq!(plan.write_once, Some(0));
    assert!(notes.contains("The loads differ"), "{notes}");
}

/// The load, the faults and the requirements of a stored run.
fn recorded_test(run: &Path) -> Value {
    let mut plan = support::json(&run.join("run.json"))["plan"].take();
    // A comparison passes its faults as a file.
    for key in ["faults", "fault-interval", "schedule"] {
        plan.as_object_mut().unwrap().remove(key);
    }
    let verdict = support::json(&run.join("verdict.json"));
    let entries = verdict["checkers"]["coverage"]["requirements"].as_array().unwrap();
    let requirements = Vec::from_iter(entries.iter().map(|entry| [&entry["requirement"], &entry["scope"]]));
    json!({"plan": plan, "schedule": support::json(&run.join("schedule.json")), "requirements": requirements})
}

#[needs("python3")]
#[test]
fn all_commands_record_the_same_test() {
    let directory = results();
    let directory = directory.path();
    let defaults = "durable = true\n[defaults]\ntime-limit = '2s'\nfailover-time = 'none'\npreload = '8KB'";
    fs::write(directory.join("store.toml"), include_str!("log_store.toml").replace("[defaults]", defaults))
        .unwrap();
    fs::write(directory.join("store.py"), include_str!("log_store.py")).unwrap();
    fs::write(directory.join("ci.toml"), "[matrix]\nengine = 'native'\ntarget = 'store.toml'\nseeds = [1]")
        .unwrap();

    let record = |command: &str| {
        let name = command.split(' ').next().unwrap();
        let (status, said) = command_in(directory, &format!("{command} --results {name}"));
        assert!((0..=2).contains(&status), "{said}");
        recorded_test(&directory.join(name).join("latest"))
    };
    let expected = record("run store.toml --seed 1 --no-fail-fast");
    for command in ["campaign ci.toml", "compare store.toml store.toml --seeds 1..2"] {
        assert_eq!(record(command), expected, "{command}");
    }

    // The gate gets its timing from the baseline, whereas an update measures it.
    let update = "gate --baseline ci.json --update --repetitions 3 --accept test";
    assert_eq!(record(update), expected, "{update}");
    assert!(directory.join("ci.json").exists(), "the baseline was refused");
    fs::remove_dir_all(directory.join("gate")).unwrap();
    assert_eq!(record("gate --baseline ci.json --budget 20s"), expected, "gate");
}
