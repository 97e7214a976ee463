//! The space–time diagram of a run: the events of each process, and the causal past of each event.
//!
//! The trace of a run (`trace.jsonl`, or see [`native`]) becomes events on the lanes of nodes and clients, arrows between them and
//! operations ([`diagram`]), the states of nodes ([`states`]), and clocks ([`causality`]). The page is one file that
//! loads nothing. Its data are compressed columns of numbers ([`data`]), which its script (`lanes.js`, `diagram.js`,
//! `view.js`, with `picture.js`) draws on a canvas. Of a long run only the part around the failure is drawn
//! ([`window`]), and the page says so. A second file holds the events for ShiViz ([`shiviz`]).

mod causality;
mod data;
mod diagram;
mod native;
mod page;
mod shiviz;
mod states;
mod window;

use causality::Clocks;
use data::Data;
use diagram::Diagram;
use ordalia_store::record::{RunDirectory, TrafficExcerpt};
pub(crate) use page::PAGE;
use page::SHIVIZ;
use window::{cut, focus};

use crate::format::many;
use crate::load::LoadedRun;
use crate::packing::packed;
use crate::page::merged_log;
use crate::{ReportError, write};

/// The maximum number of events per page, and of entries in their vector clocks.
const MAX_EVENTS: usize = 40_000;
const MAX_CLOCKS: usize = 1_500_000;

/// The maximum number of vector clock entries for a whole run (half a gigabyte of memory).
const MAX_CLOCKS_OF_RUN: usize = 1 << 27;

/// The maximum size of the packed data, in bytes. Above this, fewer events are rendered.
const MAX_BYTES: usize = 3_600_000;

/// The maximum number of events exported to ShiViz, which is slow with more.
const MAX_FOR_SHIVIZ: usize = 3_000;

/// Writes the diagram into the report's directory if the run has a trace or traffic, and returns whether it did. A trace that
/// cannot be read is noted in `loaded.missing`.
pub(crate) fn render_run(
    run: &RunDirectory,
    loaded: &mut LoadedRun,
    reporter: &crate::Reporter<'_>,
) -> Result<bool, ReportError> {
    let (diagram, note) = if run.trace().exists() {
        loaded.trace = loaded.lines(&run.trace(), "a trace event");
        crate::debug_text::simplify(&mut loaded.trace);
        if loaded.trace.is_empty() {
            return Ok(false);
        }
        let merged = merged_log::lines(loaded);
        if !merged.is_empty() {
            write(&run.report().join(merged_log::FILE), &merged_log::text(&merged))?;
        }
        (Diagram::new(&loaded.trace, &loaded.nodes(), loaded.load_start()), "Times are virtual.".to_owned())
    } else {
        let excerpt = TrafficExcerpt::read(run).unwrap_or_else(|error| {
            loaded.missing.push(format!("There is no space–time diagram: {error}"));
            None
        });
        let Some(excerpt) = excerpt else { return Ok(false) };
        (Diagram::new(&native::trace(loaded, &excerpt), &loaded.nodes(), 0), native::note(loaded, &excerpt))
    };
    let events = diagram.events.len();
    let processes = diagram.lanes.count();
    if events.saturating_mul(processes) > MAX_CLOCKS_OF_RUN {
        let size = format!("{} of {processes} nodes and clients", many(events, "event"));
        loaded.missing.push(format!("There is no space–time diagram, because the run is too large: {size}."));
        return Ok(false);
    }
    let (page, log) = render(loaded, reporter, &diagram, &note);
    write(&run.report().join(PAGE), &page)?;
    write(&run.report().join(SHIVIZ), &log)?;
    Ok(true)
}

/// The page, and the file for ShiViz.
fn render(
    loaded: &LoadedRun,
    reporter: &crate::Reporter<'_>,
    diagram: &Diagram,
    note: &str,
) -> (String, String) {
    let clocks = Clocks::new(diagram.lanes.count(), &diagram.steps);
    let focus = focus(loaded);
    let times: Vec<i64> = diagram.events.iter().map(|event| event.at).collect();
    let mut max_events = MAX_EVENTS.min(MAX_CLOCKS / diagram.lanes.count().max(1)).max(1);
    let (shown, data) = loop {
        let shown = cut(&times, focus.start, focus.end, max_events);
        let data = packed(&Data::new(diagram, &clocks, loaded, &focus, shown.clone()));
        if data.len() <= MAX_BYTES || max_events < 100 {
            break (shown, data);
        }
        max_events /= 2;
    };
    let page = page::render(loaded, reporter, diagram, &focus, &shown, note, &data).into_string();
    let for_shiviz = cut(&times, focus.start, focus.end, MAX_FOR_SHIVIZ);
    (page, shiviz::log(diagram, for_shiviz))
}
