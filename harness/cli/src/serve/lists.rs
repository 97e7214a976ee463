//! The lists of runs, campaigns and comparisons. Only the files of the rows on one page are read.

use maud::{Markup, html};
use ordalia::results::{self, StoredRun};
use ordalia_campaign::format::SUMMARY;
use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::{many, shorten};
use ordalia_store::format::{COMPARISON, Format};
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, RecordError, TargetSettings, directories, read_versioned,
};
use serde::Deserialize;

use super::layout::{encoded, frame, pages, pill, table};
use super::run::{STATES, state, story};
use super::{Page, QueryParameters, Site};

const ROWS: usize = 50;

/// The items of the page, and the links to the others.
fn paged<T>(query: &QueryParameters, from: usize, items: impl Iterator<Item = T>) -> (Vec<T>, Markup) {
    let mut items = items.skip(from);
    let shown = items.by_ref().take(ROWS).collect();
    (shown, pages(query, (from > 0).then(|| from.saturating_sub(ROWS)), items.next().map(|_| from + ROWS)))
}

pub(super) fn runs(site: &Site, query: &QueryParameters) -> Page {
    let stored_runs = results::runs(&site.results)?;
    let [words, verdict, mode] = ["q", "verdict", "mode"].map(|name| query.text(name));
    let row_of = |run: &StoredRun| if site.is_safe(&run.root) { run.row() } else { None };
    let lowercase_words = words.to_lowercase();
    let fitting = stored_runs
        .iter()
        .filter(|run| mode.is_empty() || run.test.ends_with(".sim") == (mode == "simulated"))
        .filter(|run| {
            lowercase_words.split_whitespace().all(|word| {
                let has_word = |text: &str| text.to_lowercase().contains(word);
                has_word(&run.name) || row_of(run).is_some_and(|row| has_word(&row.target))
            })
        })
        .filter(|run| verdict.is_empty() || state(site, run) == verdict);
    let fitting = Vec::from_iter(fitting);
    let total = many(stored_runs.len(), "run");
    let count =
        if fitting.len() < stored_runs.len() { format!("{} of {total}", fitting.len()) } else { total };
    let (shown, links) = paged(query, query.from()?, fitting.into_iter());
    let rows = shown.into_iter().map(|run| row(site, run, row_of(run)));
    let content = html! {
        form.filters role="search" {
            label { "Target, workload or bug " input type="search" name="q" value=(words); }
            (choice("Verdict", "verdict", verdict, &STATES))
            (choice("Mode", "mode", mode, &["native", "simulated"]))
            button { "Filter" }
        }
        form #live action="/side-by-side" {
            p.links { span.quiet { (count) } button { "Show A and B side by side" } }
            (table("runs", &["verdict", "run", "seed", "started (UTC)", "A", "B"], rows))
            (links)
        }
    };
    Ok(frame("Runs", &content))
}

fn choice(label: &str, name: &str, chosen: &str, values: &[&str]) -> Markup {
    html! {
        label { (label) " " select name=(name) {
            option value="" { "all" }
            @for value in values { option selected[*value == chosen] { (value) } }
        } }
    }
}

fn row(site: &Site, run: &StoredRun, row: Option<results::RunListEntry>) -> Markup {
    let link = |text: &str| html! { a href={ "/run?name=" (encoded(&run.name)) } { (shorten(text, 90)) } };
    html! {
        td { (pill(state(site, run))) }
        @if let Some(row) = row {
            td {
                (link(&bugs_first(&row.settings)))
                div.quiet { (row.workload) ", " (many(row.nodes, "node")) @if row.simulated { ", simulated" } }
                @if let Some(story) = story(site, run) { div { (shorten(&story.happened, 140)) } div.quiet { "Fault: " (shorten(&story.fault, 120)) } }
            }
            td { (row.seed) }
            td { (row.started.replace(['T', 'Z'], " ")) }
        } @else {
            td colspan="3" { (link(&run.name)) div.quiet { "Its settings cannot be read." } }
        }
        @for side in ["a", "b"] {
            td { input type="radio" required name=(side) value=(run.name) aria-label={ (run.name) " as " (side) }; }
        }
    }
}

/// A target with its planted bugs before its options, because long titles are cut and the bugs matter more.
fn bugs_first(target: &TargetSettings) -> String {
    let bugs = target.bugs.iter().map(|bug| format!(" --bug {bug}"));
    let options = target.options.iter().map(|(name, value)| format!(" --{name} {value}"));
    std::iter::once(target.name.clone()).chain(bugs).chain(options).collect()
}

pub(super) fn campaigns(site: &Site, query: &QueryParameters) -> Page {
    let names = directories(&ConfinedPath::new(&site.results).join("campaigns"))?
        .into_iter()
        .map(|name| format!("campaigns/{name}"));
    groups(site, query, "Campaigns", &names.collect::<Vec<_>>(), &SUMMARY)
}

pub(super) fn comparisons(site: &Site, query: &QueryParameters) -> Page {
    groups(site, query, "Comparisons", &["comparisons".to_owned()], &COMPARISON)
}

/// What the summaries of campaigns and of comparisons have in common.
#[derive(Deserialize)]
struct Summary {
    verdict: Verdict,
    #[serde(alias = "command")]
    name: String,
}

fn groups(site: &Site, query: &QueryParameters, title: &str, parents: &[String], format: &Format) -> Page {
    let mut entries = Vec::new();
    let results = ConfinedPath::new(&site.results);
    for parent in parents {
        entries.extend(directories(&results.join(parent))?.into_iter().map(|stamp| (stamp, parent)));
    }
    entries.sort_unstable();
    let (shown, links) = paged(query, query.from()?, entries.into_iter().rev());
    let rows = shown.into_iter().map(|(stamp, parent)| {
        let directory = format!("{parent}/{stamp}");
        let page = format!("{parent}/{stamp}/index.html");
        let (state, name) = match Some(results.join(&directory).join(format.file)).filter(ConfinedPath::exists).map(|file| read_versioned(format, &file, "a summary")) {
            _ if DirectoryLock::is_held(&site.results.join(&directory)) => ("running".to_owned(), directory),
            Some(Ok(Summary { verdict, name })) => (verdict.to_string(), shorten(&name, 160)),
            Some(Err(RecordError::Version(why))) => ("unsupported".to_owned(), why.to_string()),
            Some(Err(_)) => ("damaged".to_owned(), directory),
            None => ("unfinished".to_owned(), directory),
        };
        html! {
            td { (pill(&state)) }
            td { @if site.file(&page).is_some() { a href={ "/files/" (encoded(&page)) } { (name) } } @else { (name) } }
            td { (stamp) }
        }
    });
    Ok(frame(
        title,
        &html! { div #live { (table(&title.to_lowercase(), &["verdict", "name", "started (UTC)"], rows)) (links) } },
    ))
}
