//! `ordalia search`: many short tests with real processes, until one has a finding.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::time::Duration;

use ordalia::search::{
    AcceptedFindings, FindingGroup, Search, SearchSettings, SearchSummary, SearchTestResult, SearchWatcher,
};
use ordalia::{Catalog, Error};
use ordalia_campaign::shard::Shards;
use ordalia_history::verdict::text::{bytes, duration, many, one_line, shorten};
use ordalia_judge::Exposure;
use ordalia_runner::Section;
use ordalia_runner::placement::Site;
use ordalia_store::plan::{TestPlan, span};
use ordalia_store::record::{RunDirectory, read_fault_records};

use crate::args::{LimitArgs, SearchArgs};
use crate::commands::batch::{self, BatchSize, Outputs, Submitter, print_note};
use crate::commands::run::print_sections;
use crate::commands::table::table;
use crate::commands::{consent, interrupt, shrink};
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout, wrapped};
use crate::view::{CalibrationPrinter, waiting};

/// How many unknown tests are listed at the end.
const LISTED: usize = 3;

/// No experiment is conclusive in less time.
const MIN_EXPERIMENT: Duration = Duration::from_secs(20);

/// Searches for a violation: here, as one shard, or through a scheduler.
pub fn search(catalog: &Catalog, args: &SearchArgs) -> Outcome {
    let plan = args.plan();
    let limits = &args.common.batch.limits;
    let outputs = Outputs::new(&args.common.batch, &args.common.output);
    let budget = limits.budget.unwrap_or(LimitArgs::DEFAULT_REAL_BUDGET);
    let mut search =
        Search::new(catalog, &plan, crate::storage::local(&outputs.results), limits.jobs(), budget)?;
    search.policy.keeps_going = args.common.no_fail_fast;
    search.seeds = args.common.seeds.clone().filter(|seeds| seeds.end < u64::MAX);
    if args.common.dry_run {
        return print_dry_run(catalog, &search);
    }
    let mut accepting = None;
    if let Some(baseline) = &args.baseline {
        accepting =
            args.accept.as_ref().map(|reason| AcceptedFindings::open(baseline, reason)).transpose()?;
        if accepting.is_none() || baseline.exists() {
            search.policy.accept_from(baseline, &plan.target)?.iter().for_each(|notice| print_note(notice));
        }
    }

    // Without --seeds a search has no last test, so any number of shards has work.
    let count = search.seeds.as_ref().map_or(u64::MAX, |seeds| seeds.end - seeds.start);
    let size = BatchSize { count, unit: "test" };
    let assignment = batch::assignment(&args.common.batch, &outputs, size)?;
    if let (None, Some(on)) = (&assignment, args.common.batch.on) {
        let define = |shards| search.definition(shards);
        let submitter = Submitter::new(catalog, &args.common.batch, &outputs, size, &define);
        return Submitter { has_job_for_each_cpu: false, ..submitter }.submit(on);
    }

    consent::ask_about_hazards(&mut search.first, args.processes.yes)?;
    // Only now may there be a second thread: the target may have had to enter a user namespace.
    let interrupted = interrupt::flag("stopping the tests")?;
    note!(
        "searching {} for {}{}, up to {} at a time",
        plan.target_words(),
        span::text(budget),
        if search.seeds.is_some() { format!(" or {}", many(count, "seed")) } else { String::new() },
        many(search.jobs(), "test")
    );
    if let Some(note) = search.first.note() {
        note!("{note}");
    }
    let watcher = SearchWatcher {
        interrupted: &interrupted,
        on_test: &show,
        note: &print_note,
        first_test: &CalibrationPrinter,
    };
    if let Some(assignment) = assignment {
        return batch::conclude_shard(&assignment, &search.run_shard(&assignment, watcher)?, "test");
    }
    let searched = search.run(limits.fresh, limits.resume, watcher)?;
    if let Some(accepting) = accepting {
        accepting.store(&plan.target, &searched.findings)?;
        note!("added {} to the baseline", many(searched.findings.len(), "finding"));
    }
    if let Some(run) = conclude(catalog, &plan, &searched, &outputs)? {
        if let Some(time) = time_for_experiment(args, &search, &searched, &run, budget)? {
            shrink::attribute(catalog, &run, args, time, interrupted.clone())?;
        }
        shrink::follow_finding(catalog, &run, &args.common, &args.processes)?;
    }
    Ok(Some(searched.verdict))
}

/// Returns how long the search may test which faults its finding needs. `None` if there is nothing to learn, or too little time.
fn time_for_experiment(
    args: &SearchArgs,
    search: &Search<'_>,
    searched: &SearchSummary,
    run: &RunDirectory,
    budget: Duration,
) -> Result<Option<Duration>, Error> {
    let has_faults = !read_fault_records(&run.faults())?.is_empty();
    // A system that was already running keeps the damage, so its tests would not be independent.
    let is_running = matches!(search.first.target().info().site, Site::Running(_));
    let is_failure_to_start = searched.finding.as_ref().is_some_and(|found| found.is_failure_to_start);
    if !has_faults || is_running || is_failure_to_start || args.common.shrink || args.accept.is_some() {
        return Ok(None);
    }
    let left = budget.saturating_sub(Duration::from_millis(searched.wall_ms));
    let time = (left / 2).min(args.common.shrink_time());
    Ok((time >= MIN_EXPERIMENT).then_some(time))
}

/// Prints one of the tests and the goals of the search, without running anything.
fn print_dry_run(catalog: &Catalog, search: &Search<'_>) -> Outcome {
    let calibration =
        search.first.needs_calibration(catalog).then(|| search.first.calibration_schedule()).transpose()?;
    let (goals, left_out) = search.goals()?;
    let more = vec![
        Section { heading: "a valid verdict requires tests with".to_owned(), lines: goals },
        Section { heading: "skipped".to_owned(), lines: left_out },
    ];
    note!("each test of a search has its own workload, load and faults; this is an example");
    print_sections(&search.first, calibration.as_ref(), more)?;
    writeln!(stdout(), "Nothing was done. To start the search, omit --dry-run")?;
    Ok(None)
}

/// Merges the shards of a search, and prints what they have found.
pub fn merge(catalog: &Catalog, shards: &Shards, settings: &SearchSettings, outputs: &Outputs) -> Outcome {
    let searched =
        waiting("merging", || ordalia::search::merge(shards, settings, &outputs.results, &print_note))?;
    if let Some(run) = conclude(catalog, &settings.plan, &searched, outputs)? {
        shrink::note_command(catalog, &run);
    }
    Ok(Some(searched.verdict))
}

/// Writes the reports of the runs that were kept, and prints the result. Returns the run of the first finding.
fn conclude(
    catalog: &Catalog,
    plan: &TestPlan,
    searched: &SearchSummary,
    outputs: &Outputs,
) -> Result<Option<RunDirectory>, Error> {
    // A test that could not be completed may have no history.
    let open = |tested: &SearchTestResult| RunDirectory::open(tested.run.as_ref()?).ok();
    for run in searched.unknown.iter().filter_map(open) {
        catalog.render(&run)?;
    }
    for run in searched.findings.iter().skip(1).filter_map(|group| group.run.as_ref()) {
        catalog.render(&RunDirectory::open(run)?)?;
    }
    let mut summary = text(searched);
    let finding = searched.finding.as_ref().and_then(open);
    if let Some(run) = &finding {
        summary += &catalog.reporter(run).render_with_summary(run)?;
    }

    if outputs.json {
        print_json(searched)?;
    } else {
        write!(stdout(), "{}", wrapped(&summary))?;
    }
    outputs.write_junit(|| vec![searched.test_case(&format!("search {}", plan.target_words()))])?;
    if let Some(run) = &finding {
        note!("to reproduce: {}", ordalia::run::info_of(run)?.command);
    }
    Ok(finding)
}

fn after(tested: &SearchTestResult) -> String {
    span::text(Duration::from_secs(tested.after_ms / 1_000))
}

/// `1m12s · test 14 · seed 7 · register · blackouts · valid`
fn show(tests: &[SearchTestResult]) {
    let Some(last) = tests.last() else { return };
    let why = last.why.as_ref().map(|why| format!(" · {}", shorten(why, 160))).unwrap_or_default();
    let outcome = if last.exceeds_limit {
        "too large for the system".to_owned()
    } else if let (Some(accepted), true) = (last.accepted.first(), last.violations.is_empty()) {
        format!("accepted · {}", accepted.title())
    } else if last.is_thin() {
        format!("thin{why}")
    } else {
        format!("{}{why}", last.verdict)
    };
    let cluster = if last.earlier_tests.is_some() { " · kept cluster" } else { "" };
    note!(
        "{} · test {} · seed {} · {}{cluster} · {outcome}",
        after(last),
        tests.len(),
        last.seed,
        last.choice
    );
    if let (true, Some(run)) = (last.is_failure_to_start, &last.run) {
        note!("a node could not start; see {}. The search goes on with the other guarantees", run.display());
    }
}

/// `kill 3, pause 2`
fn counted(counts: &BTreeMap<String, u64>) -> String {
    if counts.is_empty() {
        return "none".to_owned();
    }
    Vec::from_iter(counts.iter().map(|(name, count)| format!("{name} {count}"))).join(", ")
}

/// The matrix of faults against operations, and the largest magnitudes.
fn describe_exposure(exposure: &Exposure) -> Vec<String> {
    let mut lines = Vec::new();
    for (position, row) in coverage_matrix(exposure).lines().enumerate() {
        lines.push(format!("{:12}{row}", if position == 0 { "coverage" } else { "" }));
    }
    if !lines.is_empty() {
        lines.push(format!("{:12}(the number of faults that met each operation)", ""));
    }
    let largest = [
        (exposure.value_bytes, format!("a value of {}", bytes(exposure.value_bytes))),
        (exposure.written_bytes, format!("{} written in one test", bytes(exposure.written_bytes))),
        (exposure.keys, many(exposure.keys, "preloaded key")),
        (exposure.outage_ns, format!("an outage of {}", duration(exposure.outage_ns))),
        (exposure.process_age_ns, format!("a process age of {}", duration(exposure.process_age_ns))),
    ];
    let reached = Vec::from_iter(largest.into_iter().filter(|(size, _)| *size > 0).map(|(_, phrase)| phrase));
    if !reached.is_empty() {
        lines.push(format!("largest     {}", reached.join("; ")));
    }
    lines
}

/// A table of how many faults of each kind each operation met. Empty if no fault took effect.
fn coverage_matrix(exposure: &Exposure) -> String {
    let by_operation = &exposure.faults_by_operation;
    let faults = Vec::from_iter(BTreeSet::from_iter(by_operation.values().flat_map(BTreeMap::keys)));
    if faults.is_empty() {
        return String::new();
    }
    let mut rows =
        vec![Vec::from_iter([String::new()].into_iter().chain(faults.iter().map(|name| (*name).clone())))];
    for (operation, met) in by_operation {
        let counts = faults.iter().map(|fault| met.get(*fault).map_or("-".to_owned(), u64::to_string));
        rows.push([operation.clone()].into_iter().chain(counts).collect());
    }
    // The longer list goes down the page.
    if faults.len() > by_operation.len() {
        rows =
            (0..=faults.len()).map(|column| rows.iter().map(|row| row[column].clone()).collect()).collect();
    }
    let numbers = Vec::from_iter(1..rows[0].len());
    table(rows, &numbers)
}

/// `finding     lost (lost-writes) in 3 tests: results/kv.set/20270101T000000Z-7`
fn describe_group(heading: &str, FindingGroup { violation, seeds, run, .. }: &FindingGroup) -> String {
    let run = run.as_ref().map(|run| format!(": {}", run.display())).unwrap_or_default();
    format!("{heading:12}{} in {}{run}", one_line(&violation.title()), many(seeds.len(), "test"))
}

fn text(searched: &SearchSummary) -> String {
    let tests = many(searched.tests, "test");
    let mut lines = Vec::new();
    if let Some(found) = &searched.finding {
        let SearchTestResult { row: ordalia_campaign::Row { seed, .. }, choice, .. } = found;
        lines.push(format!(
            "search      found a violation after {} and {tests}, with seed {seed} ({choice})",
            after(found)
        ));
        // The summary of the first run follows, and names all of its violations.
        if searched.findings.iter().any(|group| group.seeds != [*seed]) {
            lines[0] = format!(
                "search      found {} in {tests}; the one below after {}",
                many(searched.findings.len(), "distinct violation"),
                after(found)
            );
            lines.extend(searched.findings.iter().map(|group| describe_group("finding", group)));
        }
    } else {
        let verdict = searched.verdict.to_string().to_uppercase();
        let unknown = searched.unknown.len();
        let violation = if searched.accepted.is_empty() { "violation" } else { "new violation" };
        lines.push(format!("search      {verdict}: no {violation} in {tests}; {unknown} unknown"));
        lines.push(format!("led by      {}", counted(&searched.leads)));
        lines.extend(describe_exposure(&searched.exposure));
        lines.extend(batch::describe_coverage(&searched.coverage).lines().map(str::to_owned));
        for what in &searched.left_out {
            lines.push(format!("skipped     {}", one_line(what)));
        }
        for tested in searched.unknown.iter().take(LISTED) {
            let why = shorten(tested.why.as_deref().unwrap_or_default(), 300);
            let run = tested.run.as_ref().map(|run| format!(" ({})", run.display())).unwrap_or_default();
            lines.push(format!("unknown     seed {}: {why}{run}", tested.seed));
        }
        for name in &searched.not_awaited {
            lines.push(format!(
                "note        no fault waited for the {} trigger; use a longer --budget",
                one_line(name)
            ));
        }
    }
    lines.extend(searched.accepted.iter().map(|group| describe_group("accepted", group)));
    for name in &searched.never_fired {
        lines.push(format!("note        the {} trigger never fired", one_line(name)));
    }
    lines.join("\n") + "\n"
}
