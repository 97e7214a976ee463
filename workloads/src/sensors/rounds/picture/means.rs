//! The panel of the means: the recorded means compared with the means of the released values.

use std::collections::BTreeMap;

use maud::{Markup, html};
use ordalia_report::drawing::{
    Axis, Frame, LEFT, LegendSymbol, RIGHT, SMALL, cross, legend, px, text_width, triangle,
};
use ordalia_report::format;
use ordalia_report::palette::{self, ThemeColour};

use super::strips::strip_label;
use crate::sensors::rounds::{Agreement, Attempt, ComparedMean, Ending, Release, Rounds, Scene, decimal};

/// The height of the panel, with its legend.
pub(super) const HEIGHT: f64 = 190.0;

/// The height of the legend, in pixels.
const LEGEND: f64 = 26.0;

/// The data of the panel.
pub(super) struct Panel<'a> {
    counted: Vec<(&'a Release, f64)>,
    low: f64,
    high: f64,
}

impl<'a> Panel<'a> {
    /// The panel, if there are means to draw.
    pub(super) fn new(rounds: &'a Rounds, scene: &Scene<'a>) -> Option<Self> {
        let counted: BTreeMap<u64, &Release> = rounds.counted();
        let shown = scene.releases.iter().filter(|release| {
            counted.get(&release.round).is_some_and(|counted| std::ptr::eq(*counted, **release))
        });
        let counted: Vec<(&Release, f64)> =
            shown.filter_map(|release| Some((*release, release.mean()?))).collect();
        let recorded = scene.means.iter().map(|compared| compared.record.mean);
        let attempted = scene.attempts.iter().map(|attempt| attempt.mean);
        let metrics: Vec<f64> =
            counted.iter().map(|(_, mean)| *mean).chain(recorded).chain(attempted).collect();
        let low = metrics.iter().copied().fold(f64::INFINITY, f64::min);
        let high = metrics.iter().copied().fold(f64::NEG_INFINITY, f64::max);
        let margin = ((high - low) * 0.12).max(high.abs().max(low.abs()) * 0.002).max(1e-3);
        (!metrics.is_empty()).then_some(Self { counted, low: low - margin, high: high + margin })
    }

    /// The height of the area with the means.
    fn depth() -> f64 {
        HEIGHT - LEGEND
    }

    /// An axis over the whole height of the plot, with ticks only in the panel.
    pub(super) fn axis(&self, height: f64) -> Axis {
        let span = self.high - self.low;
        let label: fn(f64) -> String = match span {
            s if s < 0.05 => |number| format!("{number:.4}"),
            s if s < 5.0 => |number| format!("{number:.2}"),
            s if s < 50.0 => |number| format!("{number:.1}"),
            _ => |number| format!("{number:.0}"),
        };
        Axis::round(self.low, self.high, 5.0, label).stretched(self.low + span * height / Self::depth())
    }

    fn y(&self, frame: &Frame, number: f64) -> f64 {
        frame.bottom() - (number - self.low) / (self.high - self.low) * Self::depth()
    }

    /// Draws the panel.
    pub(super) fn render(&self, frame: &Frame, rounds: &Rounds, scene: &Scene<'_>) -> Markup {
        let entries = [
            ("mean of released values", palette::VIOLET, LegendSymbol::Line),
            ("recorded", palette::BLUE, LegendSymbol::Dot),
            ("recorded incorrectly", palette::BAD, LegendSymbol::Dot),
            ("no release", palette::INFO, LegendSymbol::Dot),
            ("duplicate", palette::FAIL, LegendSymbol::Dot),
            ("call failed", palette::FAIL, LegendSymbol::Cross),
            ("outcome unknown", palette::INFO, LegendSymbol::Triangle),
        ];
        let entries = entries.map(|(text, ink, mark)| (text.to_owned(), ink, mark));
        let top = frame.bottom() - HEIGHT;
        html! {
            path d=(format!("M{LEFT} {}H{RIGHT}", px(top - 2.0))) stroke=(palette::GRID.hex()) {}
            g transform=(format!("translate(10 {})", px(top))) { (legend(&entries)) }
            (strip_label(top + 14.0, "mean"))
            g class="true-mean" fill="none" stroke=(palette::VIOLET.hex()) stroke-width="1.6" {
                @for (release, mean) in &self.counted {
                    @let x = frame.x(release.start_ns as f64);
                    @let y = self.y(frame, *mean);
                    path d=(format!("M{} {}h12", px(x - 6.0), px(y))) {
                        title { "round " (release.round) ": the mean of " (release.values.len()) " released values is " (decimal(*mean)) }
                    }
                }
            }
            (self.attempts(frame, rounds, scene))
            g class="recorded-mean" { @for compared in &scene.means { (self.record(frame, compared)) } }
            (self.labels(frame, scene))
        }
    }

    /// A recorded mean. If it is wrong, a line connects it to the correct one.
    fn record(&self, frame: &Frame, compared: &ComparedMean<'_>) -> Markup {
        let x = frame.x(compared.record.at_ns as f64);
        let y = self.y(frame, compared.record.mean);
        let (ink, r) = appearance(compared.agreement);
        html! {
            @if let Agreement::Differs(mean) = compared.agreement {
                path d=(format!("M{} {}V{}", px(x), px(y), px(self.y(frame, mean)))) stroke=(palette::BAD.hex()) stroke-dasharray="2 2" {}
            }
            circle class=(class(compared.agreement)) cx=(px(x)) cy=(px(y)) r=(px(r)) fill=(ink.hex()) { title { (tooltip(compared)) } }
        }
    }

    /// The failed and unknown posts, at their means.
    fn attempts(&self, frame: &Frame, rounds: &Rounds, scene: &Scene<'_>) -> Markup {
        html! {
            g class="attempt" fill="none" stroke-width="1.5" {
                @for attempt in &scene.attempts {
                    @let x = frame.x(attempt.end_ns as f64);
                    @let y = self.y(frame, attempt.mean);
                    @let failed = attempt.ending == Ending::Failed;
                    @let (path, ink) = if failed { (cross(x, y, 3.5), palette::FAIL) } else { (triangle(x, y, 4.5), palette::INFO) };
                    path d=(path) stroke=(ink.hex()) { title { (attempt_tooltip(rounds, attempt)) } }
                }
            }
        }
    }

    /// Labels of the wrong means, if there is room.
    fn labels(&self, frame: &Frame, scene: &Scene<'_>) -> Markup {
        let mut taken = f64::MIN;
        let mut placed = Vec::new();
        for compared in &scene.means {
            let Agreement::Differs(mean) = compared.agreement else { continue };
            let text = format!(
                "round {}: {} instead of {}",
                compared.record.round,
                decimal(compared.record.mean),
                decimal(mean)
            );
            let width = text_width(&text, SMALL);
            let x = (frame.x(compared.record.at_ns as f64) + 7.0).min(RIGHT - width);
            if x >= taken {
                taken = x + width + 10.0;
                placed.push((x, self.y(frame, compared.record.mean), text));
            }
        }
        html! {
            g font-size=(SMALL) font-weight="600" fill=(palette::BAD.hex()) pointer-events="none" {
                @for (x, y, text) in placed { text x=(px(x)) y=(px(y + 4.0)) { (text) } }
            }
        }
    }
}

/// The colour and size of a recorded mean.
fn appearance(agreement: Agreement) -> (ThemeColour, f64) {
    match agreement {
        Agreement::Same => (palette::BLUE, 3.2),
        Agreement::Differs(_) => (palette::BAD, 4.2),
        Agreement::NothingReleased => (palette::INFO, 3.6),
        Agreement::Repetition => (palette::FAIL, 2.4),
    }
}

/// The CSS class of a recorded mean.
fn class(agreement: Agreement) -> &'static str {
    match agreement {
        Agreement::Same => "same",
        Agreement::Differs(_) => "differs",
        Agreement::NothingReleased => "unreleased",
        Agreement::Repetition => "repeated",
    }
}

/// The tooltip of a recorded mean.
fn tooltip(compared: &ComparedMean<'_>) -> String {
    let record = compared.record;
    let epoch = record.epoch.map(|epoch| format!(" in epoch {epoch}")).unwrap_or_default();
    let sender = format::shorten(&record.sensor, 40);
    let how = match compared.agreement {
        Agreement::Same => "the mean of the released values".to_owned(),
        Agreement::Differs(mean) => format!("the mean of the released values is {}", decimal(mean)),
        Agreement::NothingReleased => "this round has no release".to_owned(),
        Agreement::Repetition => "a duplicate, which was not recorded again".to_owned(),
    };
    let round = record.round;
    let mean = decimal(record.mean);
    let at = format::time(record.at_ns);
    format!("round {round}: {sender}{epoch} posted {mean} at {at}; {how}")
}

/// The tooltip of a failed or unknown post.
fn attempt_tooltip(rounds: &Rounds, attempt: &Attempt) -> String {
    let how = if attempt.ending == Ending::Failed { "failed" } else { "has an unknown outcome" };
    let name = format::shorten(rounds.name(attempt.sensor), 40);
    let interval = format::interval(attempt.start_ns, attempt.end_ns);
    let error = format::shorten(&attempt.error, 120);
    format!(
        "round {}: the post of {} by {name} {interval} {how}: {error}",
        attempt.round,
        decimal(attempt.mean)
    )
}
