//! The lanes of the sensors: their activities, passes and absences.

use std::fmt::Write as _;

use maud::{Markup, html};
use ordalia_report::drawing::{Frame, LEFT, RIGHT, SMALL, cross, px, text_width};
use ordalia_report::format;
use ordalia_report::palette::{self, ThemeColour};

use super::Layout;
use crate::sensors::rounds::{
    Absence, AbsenceKind, Activity, Bar, Ending, Lane, Pass, Rounds, Scene, decimal,
};

/// Round numbers are drawn if rounds are at least this many pixels apart.
const NUMBER_SPACING: f64 = 34.0;

/// The average distance between rounds, in pixels.
fn spacing(frame: &Frame, scene: &Scene<'_>) -> f64 {
    let max_passes = scene.lanes.iter().map(|lane| lane.passes.len()).max().unwrap_or(0);
    (RIGHT - frame.x(frame.start_ns)) / max_passes.max(1) as f64
}

/// The positions within a lane, in pixels.
struct Track {
    top: f64,
    height: f64,
    /// The top and the height of a high bar.
    bar: f64,
    bar_height: f64,
}

impl Track {
    fn new(frame: &Frame, layout: &Layout, position: usize) -> Self {
        let top = frame.top() + layout.lanes + position as f64 * layout.lane;
        let height = layout.lane;
        let (above, beneath) = match height {
            h if h >= 22.0 => (6.0, 3.0),
            h if h >= 10.0 => (3.0, 1.5),
            _ => (1.0, 0.5),
        };
        Self { top, height, bar: top + above, bar_height: height - above - beneath }
    }

    /// The top and the height of an activity's bar. The bar of waiting is low, so that a number fits above it.
    fn band(&self, activity: Activity) -> (f64, f64) {
        match activity {
            Activity::Measuring => (self.bar, self.bar_height),
            Activity::Waiting => (self.bar + self.bar_height * 0.6, self.bar_height * 0.4),
        }
    }

    fn middle(&self) -> f64 {
        self.bar + self.bar_height / 2.0
    }
}

/// All lanes, layer by layer. Without tooltips each layer of a lane is a single path.
pub(super) fn render(
    frame: &Frame,
    layout: &Layout,
    rounds: &Rounds,
    scene: &Scene<'_>,
    titled: bool,
) -> Markup {
    let tracks = || {
        let positions = scene.lanes.iter().enumerate();
        positions.map(|(position, lane)| (lane, Track::new(frame, layout, position)))
    };

    // If the lanes are lower than the font, only some of them get a label, so that the labels do not overlap.
    let label_step = (SMALL / layout.lane).ceil().max(1.0) as usize;
    let layer = |class: &str,
                 colour: ThemeColour,
                 opacity: &str,
                 activity: Activity,
                 wanted: &dyn Fn(Ending) -> bool| {
        html! {
            g class=(class) fill=(colour.hex()) fill-opacity=(opacity) {
                @for (lane, track) in tracks() { (bars(frame, lane, &track, activity, wanted, titled)) }
            }
        }
    };
    html! {
        @for (position, (lane, track)) in tracks().enumerate() {
            @if position % label_step == 0 { (label(lane, &track)) }
            @if layout.lane >= 10.0 {
                path d=(format!("M{LEFT} {}H{RIGHT}", px(track.top + track.height))) stroke=(palette::GRID.hex()) {}
            }
        }
        g class="absent" { @for (lane, track) in tracks() { (absences(frame, lane, &track)) } }
        // Activities that did not end successfully are paler than the others.
        (layer("measuring", palette::TEAL, "0.72", Activity::Measuring, &|ending| ending == Ending::Done))
        (layer("waiting", palette::BLUE, "0.45", Activity::Waiting, &|ending| ending == Ending::Done))
        (layer("measuring-undone", palette::TEAL, "0.3", Activity::Measuring, &|ending| ending != Ending::Done))
        (layer("waiting-undone", palette::BLUE, "0.25", Activity::Waiting, &|ending| ending != Ending::Done))
        g class="cut-short" stroke-width="1.8" fill="none" {
            @for (lane, track) in tracks() { (ends(frame, lane, &track)) }
        }
        g class="passed" fill=(palette::OK.hex()) {
            @for (lane, track) in tracks() { (passes(frame, lane, &track, spacing(frame, scene), titled)) }
        }
        // The numbers of the rounds are drawn only if there is room for them.
        @if layout.lane >= 13.0 && spacing(frame, scene) >= NUMBER_SPACING {
            g class="number" font-size=(SMALL - 1.0) text-anchor="end" font-weight="600" pointer-events="none" {
                @for (lane, track) in tracks() { (numbers(frame, lane, &track)) }
            }
        }
        g class="marked" fill="none" stroke=(palette::BAD.hex()) stroke-width="2" {
            @for (lane, track) in tracks() { (marked(frame, rounds, lane, &track)) }
        }
    }
}

/// The sensor's name at the left.
fn label(lane: &Lane<'_>, track: &Track) -> Markup {
    html! {
        text x=(px(LEFT - 10.0)) y=(px(track.middle() + 4.0)) text-anchor="end" font-size=(if track.height < 14.0 { 10 } else { 12 })
            font-weight="600" fill=(palette::TEXT.hex()) { (format::shorten(lane.name, 9)) }
    }
}

/// The bars of one activity with the given endings.
fn bars(
    frame: &Frame,
    lane: &Lane<'_>,
    track: &Track,
    activity: Activity,
    wanted: &dyn Fn(Ending) -> bool,
    titled: bool,
) -> Markup {
    let (y, height) = track.band(activity);
    let own = || lane.bars.iter().filter(|bar| bar.activity == activity && wanted(bar.ending));
    let extent = |bar: &Bar| {
        let left = frame.x(bar.start_ns as f64);
        let right = frame.x(bar.end_ns as f64);
        (left, (right - left).max(0.6))
    };
    if titled {
        return html! {
            @for bar in own() {
                @let (left, width) = extent(bar);
                rect x=(px(left)) y=(px(y)) width=(px(width)) height=(px(height)) { title { (tooltip(lane, bar)) } }
            }
        };
    }
    let mut path = String::new();
    for bar in own() {
        let (left, width) = extent(bar);
        // Writing to a text cannot fail.
        let _ = write!(path, "M{} {}h{}v{}h-{}z", px(left), px(y), px(width), px(height), px(width));
    }
    html! { @if !path.is_empty() { path d=(path) { title { (lane_tooltip(lane)) } } } }
}

/// The tooltip of a bar.
fn tooltip(lane: &Lane<'_>, bar: &Bar) -> String {
    let name = format::shorten(lane.name, 40);
    let interval = format::interval(bar.start_ns, bar.end_ns);
    let round = bar.round;
    let value = bar.value.map(|value| format!(" {}", decimal(value))).unwrap_or_default();
    let what = match (bar.activity, bar.ending) {
        (Activity::Measuring, Ending::Done) => format!("measured{value}"),
        (Activity::Measuring, Ending::Failed) => "failed to measure".to_owned(),
        (Activity::Measuring, Ending::Unknown) => "measured, outcome unknown".to_owned(),
        (Activity::Measuring, Ending::Crashed) => "measured until it crashed".to_owned(),
        (Activity::Waiting, Ending::Done) => "waited and passed".to_owned(),
        (Activity::Waiting, Ending::Failed) => "waited and did not pass".to_owned(),
        (Activity::Waiting, Ending::Unknown) => "waited, outcome unknown".to_owned(),
        (Activity::Waiting, Ending::Crashed) => "waited until it crashed".to_owned(),
    };
    format!("{name}, round {round}: {what}, {interval}")
}

/// The tooltip of a lane whose bars have none.
fn lane_tooltip(lane: &Lane<'_>) -> String {
    let first = lane.passes.first();
    let last = lane.passes.last();
    let span = match (first, last) {
        (Some(first), Some(last)) => format!(", from {} to {}", first.round, last.round),
        _ => String::new(),
    };
    format!("{}: passed {}{span}", format::shorten(lane.name, 40), format::many(lane.passes.len(), "round"))
}

/// A cross at the end of each failed activity.
fn ends(frame: &Frame, lane: &Lane<'_>, track: &Track) -> Markup {
    let r = (track.bar_height / 3.0).clamp(1.2, 4.0);
    let cut = lane.bars.iter().filter(|bar| matches!(bar.ending, Ending::Failed | Ending::Crashed));
    html! {
        @for bar in cut {
            @let ink = if bar.ending == Ending::Crashed { palette::KILL } else { palette::FAIL };
            path d=(cross(frame.x(bar.end_ns as f64), track.middle(), r)) stroke=(ink.hex()) { title { (tooltip(lane, bar)) } }
        }
    }
}

/// A mark for each pass.
fn passes(frame: &Frame, lane: &Lane<'_>, track: &Track, spacing: f64, titled: bool) -> Markup {
    let (top, height) = match track.height {
        h if h >= 10.0 => (track.bar - 1.5, track.bar_height + 3.0),
        _ => (track.bar, track.bar_height),
    };
    if titled {
        let width = if spacing >= NUMBER_SPACING { 2.2 } else { 1.2 };
        return html! {
            @for pass in &lane.passes {
                rect x=(px(frame.x(pass.at_ns as f64) - width / 2.0)) y=(px(top)) width=(width) height=(px(height)) {
                    title { (pass_tooltip(lane, pass)) }
                }
            }
        };
    }
    let mut path = String::new();
    for pass in &lane.passes {
        // Writing to a text cannot fail.
        let _ = write!(path, "M{} {}h.8v{}h-.8z", px(frame.x(pass.at_ns as f64) - 0.4), px(top), px(height));
    }
    html! { @if !path.is_empty() { path d=(path) { title { (lane_tooltip(lane)) } } } }
}

/// The tooltip of a pass.
fn pass_tooltip(lane: &Lane<'_>, pass: &Pass) -> String {
    let total = pass.total.map(|total| format!(", counter {total}")).unwrap_or_default();
    format!(
        "{} passed round {} at {}{total}",
        format::shorten(lane.name, 40),
        pass.round,
        format::time(pass.at_ns)
    )
}

/// The number of the round before each pass: above the low bar, or on the high bar if the low one is too short.
fn numbers(frame: &Frame, lane: &Lane<'_>, track: &Track) -> Markup {
    let size = SMALL - 1.0;
    let mut at = 0;
    let mut taken = LEFT;
    let mut placed = Vec::new();
    for pass in &lane.passes {
        let x = frame.x(pass.at_ns as f64);
        let number = pass.round.to_string();
        let need = text_width(&number, size) + 3.0;
        let bar = |activity: Activity, from: usize| {
            let found = lane
                .bars
                .iter()
                .skip(from)
                .position(|bar| bar.activity == activity && bar.round == pass.round);
            found.map(|found| found + from)
        };
        let waiting = bar(Activity::Waiting, at);
        let edge = |bar: usize| lane.bars.get(bar).map_or(x, |bar| frame.x(bar.start_ns as f64));
        let begun = waiting.map_or(x, edge);
        let room = begun.max(taken);
        if x - need >= room {
            placed.push((x - 3.0, palette::TEXT, number));
        } else if begun - need >= taken {
            placed.push((begun - 3.0, palette::ON_DARK, number));
        }
        at = waiting.unwrap_or(at);
        taken = x + 2.0;
    }
    let y = |colour: ThemeColour| match colour == palette::TEXT && track.height >= 22.0 {
        true => track.bar + 9.5,
        false => track.middle() + 3.5,
    };
    html! {
        @for (x, colour, number) in placed {
            text x=(px(x)) y=(px(y(colour))) fill=(colour.hex()) { (number) }
        }
    }
}

/// The times in which the sensor did not take part, and the ends of its sessions.
fn absences(frame: &Frame, lane: &Lane<'_>, track: &Track) -> Markup {
    let y = px(track.middle());
    let width = if track.height >= 10.0 { 2.0 } else { 1.2 };
    html! {
        @for absence in &lane.absences {
            @let left = px(frame.x(absence.start_ns as f64));
            @let right = px(frame.x(absence.end_ns as f64));
            @let (ink, dashes) = match absence.kind {
                AbsenceKind::Down => (palette::KILL, "1.5 3"),
                AbsenceKind::NoSession => (palette::ORANGE, "5 3"),
            };
            path d=(format!("M{left} {y}H{right}")) stroke=(ink.hex()) stroke-width=(width) stroke-dasharray=(dashes) {
                title { (absence_tooltip(lane, absence)) }
            }
        }
        @for expiry in &lane.expiries {
            @let r = (track.bar_height / 2.5).clamp(1.5, 5.0);
            circle cx=(px(frame.x(*expiry as f64))) cy=(y) r=(px(r)) fill=(palette::SURFACE.hex())
                stroke=(palette::ORANGE.hex()) stroke-width="2" {
                title { (format::shorten(lane.name, 40)) ": its session expired at " (format::time(*expiry)) }
            }
        }
    }
}

/// The tooltip of an absence.
fn absence_tooltip(lane: &Lane<'_>, absence: &Absence) -> String {
    let why = match absence.kind {
        AbsenceKind::Down => "down",
        AbsenceKind::NoSession => "without a session",
    };
    let interval = format::interval(absence.start_ns, absence.end_ns);
    format!("{}: {why}, {interval}", format::shorten(lane.name, 40))
}

/// A frame around the activities with a violation.
fn marked(frame: &Frame, rounds: &Rounds, lane: &Lane<'_>, track: &Track) -> Markup {
    html! {
        @for bar in lane.bars.iter().filter(|bar| rounds.marks.names(bar.round, lane.name)) {
            @let left = frame.x(bar.start_ns as f64);
            @let right = frame.x(bar.end_ns as f64);
            rect x=(px(left)) y=(px(track.bar - 1.0)) width=(px((right - left).max(2.0))) height=(px(track.bar_height + 2.0)) rx="2" {}
        }
    }
}
