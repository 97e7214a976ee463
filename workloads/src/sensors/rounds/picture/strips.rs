//! The parts above and across the lanes: the leaders, the releases, and the rounds with violations.

use maud::{Markup, html};
use ordalia_report::drawing::{Frame, LEFT, LegendSymbol, RIGHT, SMALL, px, text_width, with_legend};
use ordalia_report::{format, palette};

use super::Layout;
use crate::sensors::rounds::{Ending, Leadership, Release, Rounds, Scene, View, decimal};

/// The height of a row of leaders.
pub(super) const LEADER_ROW: f64 = 19.0;
/// The height of the row of released rounds.
pub(super) const RELEASED_ROW: f64 = 17.0;
/// The maximum number of leader rows.
const MAX_ROWS: usize = 4;

/// The lanes with their legend.
pub(super) fn with_key(lanes: &Markup) -> Markup {
    let entries = [
        ("measuring", palette::TEAL, LegendSymbol::Block),
        ("waiting", palette::BLUE, LegendSymbol::Block),
        ("passed", palette::OK, LegendSymbol::Block),
        ("leader", palette::LEADER, LegendSymbol::Line),
        ("released", palette::VIOLET, LegendSymbol::Dot),
        ("down", palette::KILL, LegendSymbol::Cross),
        ("session expired", palette::ORANGE, LegendSymbol::Dot),
        ("violation", palette::BAD, LegendSymbol::Block),
    ];
    with_legend(&entries.map(|(text, ink, mark)| (text.to_owned(), ink, mark)), lanes)
}

/// The row of each leadership: the first that is free.
pub(super) struct LeaderRows {
    rows: Vec<usize>,
    pub count: usize,
}

/// Assigns leaderships to rows. Leaders at the same time get different rows.
pub(super) fn leader_rows(scene: &Scene<'_>) -> LeaderRows {
    let mut ends: Vec<u64> = Vec::new();
    let mut rows = Vec::new();
    for leadership in &scene.leaderships {
        let free = ends.iter().position(|end| *end <= leadership.start_ns);
        let row = free.unwrap_or(ends.len()).min(MAX_ROWS - 1);
        match ends.get_mut(row) {
            Some(end) => *end = leadership.end_ns.max(*end),
            None => ends.push(leadership.end_ns),
        }
        rows.push(row);
    }
    LeaderRows { rows, count: ends.len().max(1) }
}

/// The label at the left of a part.
pub(super) fn strip_label(y: f64, text: &str) -> Markup {
    html! {
        text x=(px(LEFT - 10.0)) y=(px(y)) text-anchor="end" font-size=(SMALL) fill=(palette::MUTED.hex()) { (text) }
    }
}

/// The leaderships as blocks, and as a line above the lane of each leader.
pub(super) fn leaders(
    frame: &Frame,
    layout: &Layout,
    rounds: &Rounds,
    scene: &Scene<'_>,
    rows: &LeaderRows,
) -> Markup {
    html! {
        (strip_label(frame.top() + 13.0, "leader"))
        g class="leader" {
            @for (leadership, row) in scene.leaderships.iter().zip(&rows.rows) {
                @let y = frame.top() + 1.0 + *row as f64 * LEADER_ROW;
                @let left = frame.x(leadership.start_ns as f64);
                @let right = frame.x(leadership.end_ns as f64);
                @let width = (right - left).max(1.5);
                rect x=(px(left)) y=(px(y)) width=(px(width)) height=(px(LEADER_ROW - 3.0)) rx="2" fill=(palette::LEADER.hex())
                    stroke=(palette::SURFACE.hex()) {
                    title { (leadership_tooltip(rounds, leadership)) }
                }
                (leadership_text(rounds, leadership, left, width, y))
            }
        }
        g class="leadership" stroke=(palette::LEADER.hex()) stroke-width=(px(leadership_width(layout))) {
            @for leadership in &scene.leaderships {
                @if let Some(position) = scene.position(leadership.sensor) {
                    @let y = leadership_line(frame, layout, position);
                    @let left = frame.x(leadership.start_ns as f64);
                    @let right = frame.x(leadership.end_ns as f64).max(LEFT + 1.0);
                    path d=(format!("M{} {}H{}", px(left), px(y), px(right))) { title { (leadership_tooltip(rounds, leadership)) } }
                }
            }
        }
    }
}

/// The leader's name and epoch, as far as there is room.
fn leadership_text(rounds: &Rounds, leadership: &Leadership, left: f64, width: f64, y: f64) -> Markup {
    let name = format::shorten(rounds.name(leadership.sensor), 12);
    let texts =
        [format!("{name}, epoch {}", leadership.epoch), format!("{name}, {}", leadership.epoch), name];
    let fitting = texts.into_iter().find(|text| text_width(text, SMALL) + 8.0 <= width);
    html! {
        @if let Some(text) = fitting {
            text x=(px(left + 5.0)) y=(px(y + 12.0)) font-size=(SMALL) fill=(palette::ON_DARK.hex()) pointer-events="none" { (text) }
        }
    }
}

/// The tooltip of a leadership.
fn leadership_tooltip(rounds: &Rounds, leadership: &Leadership) -> String {
    let name = format::shorten(rounds.name(leadership.sensor), 40);
    let interval = format::interval(leadership.start_ns, leadership.end_ns);
    format!("{name} is the leader in epoch {}, {interval}", leadership.epoch)
}

/// A vertical line for each release, with the number of the round at the top.
pub(super) fn release_lines(frame: &Frame, layout: &Layout, rounds: &Rounds, scene: &Scene<'_>) -> Markup {
    let top = frame.top() + layout.lanes - 3.0;
    let bottom = frame.top() + layout.lanes_end;
    html! {
        (strip_label(frame.top() + layout.released + 11.0, "released"))
        g class="release" stroke=(palette::VIOLET.hex()) {
            @for release in &scene.releases {
                @let x = px(frame.x(release.start_ns as f64));
                path d=(format!("M{x} {}V{}", px(top), px(bottom)))
                    stroke-dasharray=(if release.ending == Ending::Done { "none" } else { "3 3" }) {
                    title { (release_tooltip(rounds, release)) }
                }
            }
        }
        (round_numbers(frame, layout, rounds, scene))
    }
}

/// A dot for each release, at the leader that made it.
pub(super) fn release_dots(frame: &Frame, layout: &Layout, rounds: &Rounds, scene: &Scene<'_>) -> Markup {
    let r = (layout.lane / 6.0).clamp(1.6, 3.6);
    html! {
        g class="released-by" fill=(palette::VIOLET.hex()) stroke=(palette::SURFACE.hex()) stroke-width="0.8" {
            @for release in &scene.releases {
                @if let Some(position) = scene.position(release.sensor) {
                    circle cx=(px(frame.x(release.start_ns as f64))) cy=(px(leadership_line(frame, layout, position))) r=(px(r)) {
                        title { (release_tooltip(rounds, release)) }
                    }
                }
            }
        }
    }
}

/// The vertical position of the leadership line of a lane.
fn leadership_line(frame: &Frame, layout: &Layout, position: usize) -> f64 {
    frame.top() + layout.lanes + position as f64 * layout.lane + leadership_width(layout) / 2.0 + 0.5
}

/// The width of the leadership line of a lane, in pixels.
fn leadership_width(layout: &Layout) -> f64 {
    match layout.lane {
        lane if lane >= 22.0 => 3.5,
        lane if lane >= 10.0 => 2.0,
        _ => 1.2,
    }
}

/// The numbers of the released rounds, if there is room. Rounds with violations come first.
fn round_numbers(frame: &Frame, layout: &Layout, rounds: &Rounds, scene: &Scene<'_>) -> Markup {
    let named = |release: &Release| rounds.marks.rounds.contains_key(&release.round);
    let mut order: Vec<&Release> = scene.releases.clone();
    order.sort_by_key(|release| !named(release));
    let mut placed: Vec<(f64, f64, &Release)> = Vec::new();
    for release in order {
        let half = text_width(&release.round.to_string(), SMALL) / 2.0 + 1.5;
        let x = frame.x(release.start_ns as f64).clamp(LEFT + half, RIGHT - half);
        if placed.iter().all(|(other, width, _)| (x - other).abs() >= half + width) {
            placed.push((x, half, release));
        }
    }
    let y = px(frame.top() + layout.released + 11.0);
    html! {
        g class="round" font-size=(SMALL) text-anchor="middle" pointer-events="none" {
            @for (x, _, release) in placed {
                @let ink = if named(release) { palette::BAD } else { palette::VIOLET };
                text x=(px(x)) y=(y) fill=(ink.hex()) font-weight=(if named(release) { "700" } else { "400" }) { (release.round) }
            }
        }
    }
}

/// The tooltip of a release.
fn release_tooltip(rounds: &Rounds, release: &Release) -> String {
    let name = format::shorten(rounds.name(release.sensor), 40);
    let how = match (release.ending, release.end_ns) {
        (Ending::Done, Some(end)) => format!("completed at {}", format::time(end)),
        (Ending::Failed, _) => "rejected".to_owned(),
        (Ending::Crashed, _) => "interrupted by a crash".to_owned(),
        _ => "outcome unknown".to_owned(),
    };
    let mean = release.mean().map(|mean| format!(", mean {}", decimal(mean))).unwrap_or_default();
    let round = release.round;
    let epoch = release.epoch;
    let at = format::time(release.start_ns);
    let values = release.values.len();
    let expected = release.expected;
    format!(
        "round {round} released by {name} in epoch {epoch} at {at}, {how}; {values} of {expected} expected values{mean}"
    )
}

/// A band behind each round with a violation.
pub(super) fn marked_rounds(frame: &Frame, layout: &Layout, rounds: &Rounds, view: &View) -> Markup {
    let top = frame.top() + layout.released;
    let bottom = frame.top() + layout.lanes_end;
    html! {
        g class="marked-round" fill=(palette::BAD.hex()) fill-opacity="0.13" {
            @for (round, mark) in &rounds.marks.rounds {
                @if let Some(span) = rounds.spans.get(round).filter(|span| view.holds(span.start_ns, span.end_ns)) {
                    @let left = frame.x(span.start_ns as f64);
                    @let right = frame.x(span.end_ns as f64);
                    rect x=(px(left)) y=(px(top)) width=(px((right - left).max(3.0))) height=(px(bottom - top)) {
                        title { "round " (round) ": " (format::shorten(&mark.properties.iter().map(String::as_str).collect::<Vec<_>>().join(", "), 120)) }
                    }
                }
            }
        }
    }
}
