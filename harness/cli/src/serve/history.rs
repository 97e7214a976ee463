//! A history, a page at a time. Without a search, the lines before the page are skipped without being parsed or kept.

use std::collections::VecDeque;
use std::io::{self, BufRead, Read};

use maud::{Markup, html};
use ordalia::results::StoredRun;
use ordalia::run::info_of;
use ordalia_history::verdict::text::actor;
use ordalia_history::{Event, Process};
use ordalia_report::format::{abridge, count, precise_time, value};
use ordalia_store::record::{RunDirectory, plain_or_compressed};

use super::layout::{encoded, frame, pages, table};
use super::{Page, QueryParameters, Site};

const ROWS: usize = 200;
/// The maximum number of lines searched on each side of a page's start, and of bytes read per line.
const SEARCHED: usize = 500_000;
const LINE_BYTES: u64 = 1 << 16;

pub(super) fn page(site: &Site, query: &QueryParameters) -> Page {
    let run = site.run(query.text("name"))?;
    let words = query.text("q");
    let clients = clients(&run);
    let file = ordalia_history::decompress(plain_or_compressed(run.file("history.jsonl")).open()?)?;
    let found = find(file, query.from()?, words, clients)?;
    let content = html! {
        p { a href={ "/run?name=" (encoded(&run.name)) } { (run.name) } }
        form.filters role="search" {
            input type="hidden" name="name" value=(run.name);
            label { "From event " input type="number" name="from" min="0" placeholder="0"; }
            label { "Containing " input type="search" name="q" value=(words) placeholder="k7 ok n3"; }
            button { "Show" }
        }
        (pages(query, found.previous, found.next))
        (rows(&found.lines, clients))
    };
    Ok(frame("History", &content))
}

/// The number of a run's clients, by which findings name its processes.
pub(super) fn clients(run: &StoredRun) -> Option<u64> {
    Some(info_of(&RunDirectory::open(&run.root).ok()?).ok()?.concurrency() as u64)
}

/// Whether the word is there as a whole: k7 is not in k71.
fn has(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + word.len()..].starts_with(char::is_alphanumeric)
    })
}

/// The lines of a page, and where its neighbours begin.
#[derive(Default)]
struct Found {
    lines: Vec<String>,
    previous: Option<usize>,
    next: Option<usize>,
}

fn find(mut file: impl BufRead, from: usize, words: &str, clients: Option<u64>) -> io::Result<Found> {
    let words = words.to_lowercase();
    let matches = |line: &str| {
        let shown =
            serde_json::from_str(line).map(|event| describe(&event, clients).join(" ").to_lowercase());
        words.split_whitespace().all(|word| has(shown.as_deref().unwrap_or(line), word))
    };
    let first = from.saturating_sub(if words.is_empty() { ROWS } else { SEARCHED });
    let mut found = Found::default();
    let mut earlier = VecDeque::new();
    let mut line = Vec::new();
    for at in 0.. {
        if file.fill_buf()?.is_empty() {
            break;
        } else if found.lines.len() == ROWS || at == from + SEARCHED {
            found.next = Some(at);
            break;
        }
        line.clear();
        if at >= first {
            file.by_ref().take(LINE_BYTES).read_until(b'\n', &mut line)?;
            let text = String::from_utf8_lossy(&line);
            match (matches(&text), at < from) {
                (false, _) => {}
                (true, false) => found.lines.push(text.into_owned()),
                (true, true) => {
                    earlier.push_front(at);
                    earlier.truncate(ROWS);
                }
            }
        }
        if !line.ends_with(b"\n") {
            file.skip_until(b'\n')?;
        }
    }
    found.previous = earlier.back().copied().or((first > 0).then_some(first));
    Ok(found)
}

pub(super) fn rows(lines: &[String], clients: Option<u64>) -> Markup {
    let row = |line: &String| match serde_json::from_str(line) {
        Ok(event) => cells(&event, clients),
        Err(_) => {
            html! { td.no colspan="6" { "corrupt, incomplete or too long: " code { (abridge(line, 200)) } } }
        }
    };
    table("events", &["event", "time", "by", "node", "type", "operation"], lines.iter().map(row))
}

/// The texts of an event, which a search looks at: who, at which node, its type, the operation and the error.
fn describe(event: &Event, clients: Option<u64>) -> [String; 5] {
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
    [
        if event.process.is_client() {
            actor(event.process, None, clients)
        } else {
            event.process.to_string()
        },
        event.node.as_deref().unwrap_or_default().to_owned(),
        format!("{:?}", event.kind).to_lowercase(),
        what,
        event.error.as_ref().map(ToString::to_string).unwrap_or_default(),
    ]
}

fn cells(event: &Event, clients: Option<u64>) -> Markup {
    let [who, node, kind, what, error] = describe(event, clients);
    html! {
        td { (count(event.index)) }
        td.number { (precise_time(event.time)) }
        td { (who) }
        td { (node) }
        td { (kind) }
        td { code { (abridge(&what, 200)) } @if !error.is_empty() { div.quiet { (abridge(&error, 200)) } } }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_search_finds_the_client_that_a_finding_names_and_pages_both_ways() {
        let event = |index: u64| json!({"index": index, "time": index, "process": 22 + index % 2, "type": "invoke", "f": "read", "key": "k13"});
        let history = String::from_iter((0..1_300).map(|index| format!("{}\n", event(index))));
        let found = find(history.as_bytes(), 600, "K13 8", Some(15)).unwrap();
        assert!(found.lines.len() == ROWS && found.lines.iter().all(|line| line.contains(r#""process":23"#)));
        assert_eq!((found.previous, found.next), (Some(201), Some(1_000)));
    }
}
