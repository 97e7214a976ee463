//! The operations of a finding together with its faults, each in a row of its own.
//!
//! An operation takes a millisecond and a fault takes seconds. So the axis keeps the order of all moments, not their distances.

use std::collections::BTreeSet;

use maud::{Markup, html};
use ordalia_history::{Operation, Outcome};

use super::{Explanation, end};
use crate::bands::text_width;
use crate::palette::{self, ThemeColour};
use crate::plots::frame::{RIGHT, px, svg};
use crate::{Plot, format};

const ROW: f64 = 32.0;
const SIZE: f64 = 11.5;
/// The right edge of the names of the rows, in pixels.
const NAMES: f64 = 118.0;
/// Half of the width of a time on the axis.
const HALF: f64 = 42.0;

struct Row {
    name: String,
    label: String,
    colour: ThemeColour,
    start: u64,
    /// The end of the row's bar; `None` if it lasts beyond the picture.
    end: Option<u64>,
    is_fault: bool,
}

pub(crate) fn render(finding: &Explanation<'_>) -> Plot {
    let rows = rows(finding);
    let moments = Vec::from_iter(
        rows.iter().flat_map(|row| [Some(row.start), row.end]).flatten().collect::<BTreeSet<u64>>(),
    );
    let step = (RIGHT - NAMES - 2.0 * HALF) / (moments.len().max(2) - 1) as f64;
    let x = |ns: u64| NAMES + HALF + moments.partition_point(|moment| *moment < ns) as f64 * step;
    let bottom = rows.len() as f64 * ROW + 6.0;
    let content = html! {
        @for (nth, moment) in moments.iter().enumerate() {
            line x1=(px(x(*moment))) x2=(px(x(*moment))) y1="0" y2=(bottom) stroke=(palette::GRID.hex()) {}
            @if !finding.loaded.lacks_times && nth % (2.0 * HALF / step).ceil() as usize == 0 {
                text x=(px(x(*moment))) y=(bottom + 14.0) text-anchor="middle" font-size="10.5" fill=(palette::MUTED.hex()) { (format::precise_time(*moment)) }
            }
        }
        @for (nth, row) in rows.iter().enumerate() { (bar(row, [x(row.start), row.end.map_or(RIGHT, x)], nth as f64 * ROW, bottom)) }
    };
    let caption =
        "Each bar spans from start to finish, and a kill lasts until the node is observed to be ready. \
         The order is exact, but distances are not to scale."
            .to_owned();
    Plot {
        file: "violation.svg",
        title: "What happened, in order",
        caption,
        svg: svg(bottom + 22.0, &content),
    }
}

fn rows(finding: &Explanation<'_>) -> Vec<Row> {
    let mut faults = finding.faults();
    faults.sort_by_key(|fault| fault.start_ns);
    let faults = faults.into_iter().map(|fault| Row {
        name: "fault".to_owned(),
        label: finding.clause(fault),
        colour: palette::fault(fault),
        start: finding.struck_ns(fault),
        end: fault.end_ns.filter(|end| *end <= finding.end_ns),
        is_fault: true,
    });
    let mut rows: Vec<Row> =
        faults.chain(finding.core.iter().map(|operation| operation_row(finding, operation))).collect();
    if finding.is_evident_later() {
        let name = finding.nodes().iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let label = format!(
            "✕ {} is violated{}",
            finding.checker,
            if finding.is_timed { "" } else { " by the end of the run" }
        );
        rows.push(Row {
            name,
            label,
            colour: palette::BAD,
            start: finding.end_ns,
            end: Some(finding.end_ns),
            is_fault: false,
        });
    }
    rows
}

fn operation_row(finding: &Explanation<'_>, operation: &Operation) -> Row {
    let text = format::operation_within(operation, 64);
    let (label, colour) = match operation.outcome {
        _ if finding.failing().is_some_and(|failing| failing.invoke_index == operation.invoke_index) => {
            let is_proved = finding.checker == crate::violation::CHECKER;
            (format!("✕ {text}{}", if is_proved { ": impossible" } else { "" }), palette::BAD)
        }
        Outcome::Ok => (text, palette::OK),
        Outcome::Fail => (format!("{text}: failed"), palette::FAIL),
        Outcome::Info => (format!("{text}: outcome unknown"), palette::INFO),
    };
    let end = if operation.outcome == Outcome::Info { None } else { Some(end(operation)) };
    Row {
        name: finding.loaded.names().actor(operation),
        label,
        colour,
        start: operation.invoked_ns,
        end,
        is_fault: false,
    }
}

fn bar(row: &Row, [left, right]: [f64; 2], top: f64, bottom: f64) -> Markup {
    let colour = row.colour.hex();
    let width = px((right - left).max(5.0));
    let label = format::shorten(&row.label, 88);
    let fits = left + text_width(&label, SIZE) <= RIGHT;
    html! {
        @if row.is_fault { rect x=(px(left)) y=(top + 21.0) width=(width) height=(bottom - top - 21.0) fill=(colour) fill-opacity="0.1" {} }
        text x=(NAMES) y=(top + 29.0) text-anchor="end" font-size=(SIZE) fill=(palette::MUTED.hex()) { (format::abridge(&row.name, 17)) }
        rect x=(px(left)) y=(top + 21.0) width=(width) height="8" rx="2" fill=(colour) {}
        @if row.end.is_none() { path d=(format!("M{} {}l9 7l-9 7z", RIGHT - 1.0, top + 18.0)) fill=(colour) {} }
        text x=(px(if fits { left } else { RIGHT })) y=(top + 16.0) text-anchor=(if fits { "start" } else { "end" }) font-size=(SIZE)
            fill=(if row.colour == palette::BAD { colour } else { palette::TEXT.hex() }) { (label) }
    }
}
