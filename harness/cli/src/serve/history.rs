//! A history, a page at a time. The lines before the page are skipped without being parsed or kept.

use std::io::{self, BufRead, Read};

use maud::{Markup, html};
use ordalia_history::{Event, Process};
use ordalia_report::format::{abridge, count, precise_time, value};
use ordalia_store::record::plain_or_compressed;

use super::layout::{encoded, frame, pages, table};
use super::{Page, QueryParameters, Site};

const ROWS: usize = 200;
/// The maximum number of lines searched per request, and of bytes read per line.
const SEARCHED: usize = 2_000_000;
const LINE_BYTES: u64 = 1 << 16;

pub(super) fn page(site: &Site, query: &QueryParameters) -> Page {
    let run = site.run(query.text("name"))?;
    let from = query.from()?;
    let words = query.text("q");
    let file = ordalia_history::decompress(plain_or_compressed(run.file("history.jsonl")).open()?)?;
    let (lines, next) = find(file, from, words)?;
    let content = html! {
        p { a href={ "/run?name=" (encoded(&run.name)) } { (run.name) } }
        form.filters role="search" {
            input type="hidden" name="name" value=(run.name);
            label { "From event " input type="number" name="from" min="0" value=(from); }
            label { "Containing " input type="search" name="q" value=(words) placeholder="k7 ok n3"; }
            button { "Show" }
        }
        (pages(query, (from > 0 && words.is_empty()).then(|| from.saturating_sub(ROWS)), next))
        (rows(&lines))
    };
    Ok(frame("History", &content))
}

/// Whether the word is there as a whole: k7 is not in k71.
fn has(line: &str, word: &str) -> bool {
    line.contains(word)
        && line.match_indices(word).any(|(at, _)| {
            !line[..at].ends_with(char::is_alphanumeric)
                && !line[at + word.len()..].starts_with(char::is_alphanumeric)
        })
}

/// The lines of a page, and where the next page begins.
fn find(mut file: impl BufRead, from: usize, words: &str) -> io::Result<(Vec<String>, Option<usize>)> {
    let mut lines = Vec::new();
    let mut line = Vec::new();
    for at in 0..from + SEARCHED {
        if file.fill_buf()?.is_empty() {
            return Ok((lines, None));
        } else if lines.len() == ROWS {
            return Ok((lines, Some(at)));
        }
        line.clear();
        if at >= from {
            file.by_ref().take(LINE_BYTES).read_until(b'\n', &mut line)?;
            let text = String::from_utf8_lossy(&line);
            lines.extend(words.split_whitespace().all(|word| has(&text, word)).then(|| text.to_string()));
        }
        if !line.ends_with(b"\n") {
            file.skip_until(b'\n')?;
        }
    }
    Ok((lines, Some(from + SEARCHED)))
}

pub(super) fn rows(lines: &[String]) -> Markup {
    let row = |line: &String| match serde_json::from_str(line) {
        Ok(event) => cells(&event),
        Err(_) => {
            html! { td.no colspan="6" { "corrupt, incomplete or too long: " code { (abridge(line, 200)) } } }
        }
    };
    table("events", &["event", "time", "process", "node", "type", "operation"], lines.iter().map(row))
}

fn cells(event: &Event) -> Markup {
    let what = match event.value.get("label") {
        Some(label) if event.process == Process::Nemesis => {
            format!("{}: {}", value(&event.value["phase"]), value(label))
        }
        _ => format!(
            "{} {} {}",
            event.f,
            event.key.as_ref().map(value).unwrap_or_default(),
            value(&event.value)
        ),
    };
    html! {
        td { (count(event.index)) }
        td.number { (precise_time(event.time)) }
        td { (event.process) }
        td { (event.node.as_deref().unwrap_or_default()) }
        td { (format!("{:?}", event.kind).to_lowercase()) }
        td { code { (abridge(&what, 200)) } @if let Some(error) = &event.error { div.quiet { (abridge(&error.to_string(), 200)) } } }
    }
}
