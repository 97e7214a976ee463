//! Strip plots: labelled rows of dots on a shared horizontal axis, each with its median.

use maud::{Markup, PreEscaped, html};
use ordalia_history::verdict::MetricUnit;

use super::frame::px;
use crate::bands::text_width;
use crate::format;
use crate::palette::{self, ThemeColour};
use crate::quantiles::round_step;

const WIDTH: f64 = 1080.0;
/// The right edge of the dots. The medians are printed to the right of it.
const RIGHT: f64 = WIDTH - 150.0;
/// The heights of a row, of a group's heading, and of the axis.
const ROW: f64 = 20.0;
const HEADING: f64 = 28.0;
const AXIS: f64 = 30.0;
/// The maximum length of a row's label, in characters.
const MAX_LABEL: usize = 80;
/// Smaller values are drawn at this position of a logarithmic axis.
const MIN_LOGARITHMIC: f64 = 0.01;

/// One row of a plot.
pub(crate) struct Strip {
    pub label: String,
    pub colour: ThemeColour,
    /// The values in the plot's unit, with their tooltips.
    pub dots: Vec<(f64, String)>,
    /// The median of all values, including any that are not drawn.
    pub median: Option<f64>,
    /// The number of measurements without a value.
    pub missing: usize,
}

/// The rows under one heading.
pub(crate) struct Group {
    pub title: String,
    pub strips: Vec<Strip>,
}

/// Draws the groups below each other, or returns `None` if they have no values. Fractions get a linear axis that ends at
/// 100 %, and other units a logarithmic one.
pub(crate) fn render(groups: &[Group], unit: MetricUnit) -> Option<Markup> {
    let scale = Scale::new(groups, unit)?;
    let mut bottom = 0.0;
    let mut rendered = Vec::new();
    for group in groups {
        rendered.push(render_group(group, bottom, &scale));
        bottom += HEADING + ROW * group.strips.len() as f64;
    }
    let drawing = html! {
        svg xmlns="http://www.w3.org/2000/svg" viewBox=(format!("0 0 {WIDTH} {}", bottom + AXIS)) role="img" font-size="12" {
            @for &tick in &scale.ticks {
                @let x = scale.x(tick);
                line x1=(x) x2=(x) y1=(HEADING - 4.0) y2=(bottom + 4.0) stroke=(palette::GRID.hex()) {}
                text x=(x) y=(bottom + 20.0) text-anchor="middle" fill=(palette::MUTED.hex()) { (unit.text(tick)) }
            }
            @for group in rendered { (group) }
        }
    };
    Some(PreEscaped(palette::with_variables(&drawing.into_string())))
}

/// The horizontal axis.
struct Scale {
    unit: MetricUnit,
    /// The left edge of the dots, in pixels.
    left: f64,
    /// At least two ascending values. The first and the last are the ends of the axis.
    ticks: Vec<f64>,
}

impl Scale {
    fn new(groups: &[Group], unit: MetricUnit) -> Option<Self> {
        let strips = groups.iter().flat_map(|group| &group.strips);
        let values = strips.clone().flat_map(|strip| strip.dots.iter().map(|dot| dot.0).chain(strip.median));
        let values = values.filter(|value| value.is_finite());
        let smallest = values.clone().reduce(f64::min)?;
        let ticks = if unit == MetricUnit::Fraction {
            let range = (1.0 - smallest).clamp(0.01, 1.0);
            let step = round_step(range / 6.0);
            (0..=(range / step).ceil() as i32).rev().map(|steps| 1.0 - f64::from(steps) * step).collect()
        } else {
            let low = smallest.max(MIN_LOGARITHMIC).log10().floor() as i32;
            let high = values.fold(MIN_LOGARITHMIC, f64::max).log10().ceil() as i32;
            (low..=high.max(low + 1)).map(|power| 10_f64.powi(power)).collect()
        };
        let widths = strips.map(|strip| text_width(&format::shorten(&strip.label, MAX_LABEL), 12.0));
        Some(Self { unit, left: widths.fold(120.0, f64::max) + 30.0, ticks })
    }

    fn x(&self, value: f64) -> String {
        let position = |value: f64| {
            if self.unit == MetricUnit::Fraction { value } else { value.max(MIN_LOGARITHMIC).log10() }
        };
        let low = position(self.ticks[0]);
        let high = position(self.ticks[self.ticks.len() - 1]);
        px(self.left + ((position(value) - low) / (high - low)).clamp(0.0, 1.0) * (RIGHT - self.left))
    }
}

fn render_group(group: &Group, top: f64, scale: &Scale) -> Markup {
    html! {
        text x="0" y=(top + 19.0) font-weight="600" fill=(palette::TEXT.hex()) { (group.title) }
        @for (row, strip) in group.strips.iter().enumerate() {
            @let y = top + HEADING + ROW * row as f64 + ROW / 2.0;
            @let colour = strip.colour.hex();
            text x="14" y=(y + 4.0) fill=(palette::MUTED.hex()) {
                title { (strip.label) }
                (format::shorten(&strip.label, MAX_LABEL))
            }
            line x1=(px(scale.left)) x2=(RIGHT) y1=(y) y2=(y) stroke=(palette::GRID.hex()) {}
            @for (value, hint) in &strip.dots {
                circle cx=(scale.x(*value)) cy=(y) r="4" fill=(colour) fill-opacity="0.45" { title { (hint) } }
            }
            @if let Some(median) = strip.median {
                @let x = scale.x(median);
                line x1=(x) x2=(x) y1=(y - 8.0) y2=(y + 8.0) stroke=(colour) stroke-width="3" {}
                text x=(RIGHT + 12.0) y=(y + 4.0) fill=(palette::TEXT.hex()) {
                    (scale.unit.text(median))
                    @if strip.missing > 0 { " (" (strip.missing) " missing)" }
                }
            }
        }
    }
}
