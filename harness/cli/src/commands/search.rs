//! `ordalia search`: many short tests with real processes, until one has a finding.

use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

use ordalia::Catalog;
use ordalia::search::{Search, Searched, Tested};
use ordalia_history::verdict::text::{count, many, one_line, shorten};
use ordalia_store::plan::span;
use ordalia_store::record::RunDirectory;

use crate::args::SearchArgs;
use crate::commands::run::note_shrink;
use crate::commands::{consent, interrupt};
use crate::exit::Outcome;
use crate::streams::{note, print_json, stdout, wrapped};

/// How many unknown tests are listed at the end.
const LISTED: usize = 3;

/// Searches for a violation.
pub fn search(catalog: &Catalog, args: &SearchArgs) -> Outcome {
    let plan = args.plan();
    let time = args.many.time;
    let mut search = Search::new(catalog, &plan, &args.output.results, args.many.jobs(), args.many.fresh)?;
    consent::ask_about_hazards(&mut search.first, args.many.yes)?;
    // Only now may there be a second thread: the target may have had to enter a user namespace.
    let interrupted = interrupt::flag("stopping the tests")?;
    note!(
        "searching {} for {}, {} at a time",
        plan.target_words(),
        span::text(time),
        many(search.jobs(), "test")
    );
    search.first.note().inspect(|note| note!("{note}"));
    if let Some(last) = search.resumed().last() {
        note!(
            "resuming after {} in {}; if the system has changed, use --fresh",
            many(search.resumed().len(), "test"),
            after(last)
        );
    }
    let searched = search.run(time, &interrupted, &show)?;
    let mut finding = None;
    for tested in searched.unknown.iter().chain(&searched.finding) {
        // A test that could not be completed may have no history.
        if let Some(run) = tested.run.as_ref().and_then(|run| RunDirectory::open(run).ok()) {
            let summary = catalog.reporter(&run).draw_with_summary(&run)?;
            finding = searched.finding.is_some().then_some((run, summary));
        }
    }
    match args.output.display.json {
        true => print_json(&searched)?,
        false => write!(
            stdout(),
            "{}",
            wrapped(&(text(&searched) + finding.as_ref().map_or("", |(_, summary)| summary)))
        )?,
    }
    if let Some((run, _)) = finding {
        note_shrink(catalog, run.root());
    }
    Ok(Some(searched.verdict))
}

fn after(tested: &Tested) -> String {
    span::text(Duration::from_secs(tested.after_ms / 1_000))
}

/// `1m12s · test 14 · seed 7 · leader-cut · valid · 3 new in logs and status`
fn show(tests: &[Tested]) {
    let Some(last @ Tested { seed, profile, verdict, why, new, .. }) = tests.last() else { return };
    let more = why.as_ref().map_or_else(
        || format!("{} new in logs and status", count(new.len() as u64)),
        |why| shorten(why, 160),
    );
    note!("{} · test {} · seed {seed} · {profile} · {verdict} · {more}", after(last), tests.len());
}

fn text(searched: &Searched) -> String {
    let Searched {
        verdict,
        tests,
        finding,
        unknown,
        not_tested,
        profiles,
        effective,
        never_fired,
        not_awaited,
        features,
        is_interrupted,
    } = searched;
    let counted = |counts: &BTreeMap<String, u64>| {
        Vec::from_iter(counts.iter().map(|(name, count)| format!("{name} {count}"))).join(", ")
    };
    let mut lines = vec![match finding {
        Some(found) => format!(
            "search      found a violation after {} and {}, with seed {} ({})",
            after(found),
            many(*tests, "test"),
            found.seed,
            found.profile
        ),
        None => format!(
            "search      {}: no violation in {}; {} unknown",
            verdict.to_string().to_uppercase(),
            many(*tests, "test"),
            unknown.len()
        ),
    }];
    if finding.is_none() {
        lines.push(format!("profiles    {}", counted(profiles)));
        lines.push(format!(
            "faults      with an effect: {}",
            if effective.is_empty() { "none".to_owned() } else { counted(effective) }
        ));
        lines
            .push(format!("seen        {} of log lines and changes of the cluster", many(*features, "kind")));
        lines.extend(not_tested.iter().map(|what| format!("unknown     {}", one_line(what))));
        lines.extend(unknown.iter().take(LISTED).map(|Tested { seed, why, run, .. }| {
            let run = run.as_ref().map(|run| format!(" ({})", run.display())).unwrap_or_default();
            format!("unknown     seed {seed}: {}{run}", shorten(why.as_deref().unwrap_or_default(), 300))
        }));
    }
    lines.extend(
        never_fired.iter().map(|name| format!("note        the trigger {} never fired", one_line(name))),
    );
    let not_awaited = not_awaited.iter().filter(|_| finding.is_none());
    lines.extend(
        not_awaited.map(|name| format!("note        no fault has waited for the trigger {}", one_line(name))),
    );
    lines.extend(
        is_interrupted.then(|| "unfinished  it was interrupted; the same command goes on".to_owned()),
    );
    lines.join("\n") + "\n"
}
