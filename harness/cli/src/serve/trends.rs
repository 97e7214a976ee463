//! The page with a campaign's verdicts and metrics over commits.

use maud::html;
use ordalia_campaign::Summary;
use ordalia_campaign::format::SUMMARY;
use ordalia_history::verdict::text::many;
use ordalia_report::{TrendEntry, trends};
use ordalia_store::record::{ConfinedPath, directories, read_versioned};

use super::layout::{Problem, encoded, frame};
use super::{Page, QueryParameters, Site};

/// The page shows this many of the latest results.
const MAX_RESULTS: usize = 60;

pub(super) fn page(site: &Site, query: &QueryParameters) -> Page {
    let campaigns = ConfinedPath::new(&site.results).join("campaigns");
    let names = directories(&campaigns)?;
    let chosen = match query.text("campaign") {
        "" => names.first(),
        chosen => {
            Some(names.iter().find(|name| *name == chosen).ok_or_else(|| Problem::missing("campaign"))?)
        }
    };
    let Some(chosen) = chosen else {
        return Ok(frame("Trends", &html! { p.absent { "There are no campaigns or gates to show." } }));
    };

    let stamps = directories(&campaigns.join(chosen))?;
    let latest = &stamps[stamps.len().saturating_sub(MAX_RESULTS)..];
    let entry = |stamp: &String| {
        let file = campaigns.join(chosen).join(stamp).join(SUMMARY.file);
        let summary: Summary = read_versioned(&SUMMARY, &file, "a campaign summary").ok()?;
        Some(TrendEntry::new(
            summary,
            format!("/files/{}", encoded(&format!("campaigns/{chosen}/{stamp}/index.html"))),
        ))
    };
    let entries = Vec::from_iter(latest.iter().filter_map(entry));
    let content = html! {
        p.links {
            @for name in &names {
                @if name == chosen { b { (name) } } @else { a href={ "/trends?campaign=" (encoded(name)) } { (name) } }
            }
        }
        @if entries.len() < stamps.len() {
            p.note {
                "Not shown: " (many(stamps.len() - entries.len(), "result")) ", which are unfinished, unreadable, or older than the latest "
                (MAX_RESULTS) "."
            }
        }
        (trends(entries))
    };
    Ok(frame("Trends", &content))
}
