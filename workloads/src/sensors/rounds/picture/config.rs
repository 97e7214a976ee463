//! The configuration strip: one row per setting, with a tick wherever a sensor applied a value.

use std::collections::BTreeSet;

use maud::{Markup, html};
use ordalia_report::drawing::{Frame, RIGHT, SMALL, cross, px, text_width};
use ordalia_report::{format, palette};

use super::Layout;
use super::strips::strip_label;
use crate::sensors::rounds::{Change, Rounds, Scene};

/// The height of a row, in pixels: a line of ticks, and below it a line of labels.
pub(super) const ROW: f64 = 30.0;

/// The baseline of the labels within a row.
const LABEL_Y: f64 = 25.5;

/// The least distance between two labels.
const LABEL_GAP: f64 = 14.0;

/// The maximum length of a value in a label, in characters. The tooltip shows more.
const MAX_VALUE_LENGTH: usize = 18;

/// The maximum number of names shown.
const MAX_NAMES: usize = 6;

/// The names with a row.
pub(super) fn names<'a>(scene: &Scene<'a>) -> Vec<&'a str> {
    let names: BTreeSet<&str> = scene.changes.iter().map(|change| change.name.as_str()).collect();
    names.into_iter().take(MAX_NAMES).collect()
}

/// Draws the rows of all configured names.
pub(super) fn render(
    frame: &Frame,
    layout: &Layout,
    rounds: &Rounds,
    scene: &Scene<'_>,
    names: &[&str],
) -> Markup {
    let y = |row: usize| frame.top() + layout.config + row as f64 * ROW;
    html! {
        @if !names.is_empty() { (strip_label(y(0) + 12.5, "applied")) }
        @for (row, name) in names.iter().enumerate() {
            @let own: Vec<&Change> = scene.changes.iter().copied().filter(|change| change.name == *name).collect();
            g class="change" { @for change in &own { (tick(frame, rounds, change, y(row))) } }
            (labels(frame, &own, y(row)))
        }
    }
}

/// A tick, or a cross if the value was refused.
fn tick(frame: &Frame, rounds: &Rounds, change: &Change, y: f64) -> Markup {
    let x = frame.x(change.at_ns as f64);
    let sensor = format::shorten(rounds.name(change.sensor), 40);
    let at = format::time(change.at_ns);
    html! {
        @if change.accepted {
            path d=(format!("M{} {}v11", px(x), px(y + 3.0))) stroke=(palette::PINK.hex()) stroke-width="1.5" {
                title { (change.name) " = " (change.value) " applied by " (sensor) " from " (at) }
            }
        } @else {
            path d=(cross(x, y + 8.5, 3.5)) stroke=(palette::INFO.hex()) stroke-width="1.8" fill="none" {
                title { (change.name) " = " (change.value) " rejected by " (sensor) " at " (at) }
            }
        }
    }
}

/// The end of a value, which is where addresses differ.
fn abbreviated(value: &str) -> String {
    let excess = value.chars().count().saturating_sub(MAX_VALUE_LENGTH);
    if excess == 0 {
        return value.to_owned();
    }
    let end = String::from_iter(value.chars().skip(excess + 1));
    format!("…{end}")
}

/// The labels of a row: the value below the first tick of each change, if there is room. The first label has the name too.
fn labels(frame: &Frame, changes: &[&Change], y: f64) -> Markup {
    let mut placed: Vec<(f64, String, bool)> = Vec::new();
    let mut free_x = f64::MIN;
    for same in
        changes.chunk_by(|change, next| change.value == next.value && change.accepted == next.accepted)
    {
        let change = same[0];
        let mut text = abbreviated(&change.value);
        if placed.is_empty() {
            text = format!("{} = {text}", change.name);
        }
        if !change.accepted {
            text += " rejected";
        }
        let width = text_width(&text, SMALL);
        let x = frame.x(change.at_ns as f64).min(RIGHT - width);
        if x >= free_x {
            free_x = x + width + LABEL_GAP;
            placed.push((x, text, change.accepted));
        }
    }
    html! {
        g font-size=(SMALL) pointer-events="none" {
            @for (x, text, accepted) in placed {
                text x=(px(x)) y=(px(y + LABEL_Y)) fill=(if accepted { palette::TEXT } else { palette::INFO }.hex()) { (text) }
            }
        }
    }
}
