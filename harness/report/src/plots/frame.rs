//! The frame that all plots share: the time axis, the bands of the faults with their labels, and the legend.

use std::collections::HashSet;
use std::rc::Rc;

use maud::{Markup, PreEscaped, html};
use ordalia_history::FaultWindow;
use plotters::chart::{ChartBuilder, ChartContext};
use plotters::coord::Shift;
use plotters::coord::ranged1d::{KeyPointHint, NoDefaultFormatting, ValueFormatter};
use plotters::coord::types::RangedCoordf64;
use plotters::prelude::*;

use super::plot::Plot;
use crate::bands::{Rows, Span, stagger, text_width};
use crate::palette::{self, ThemeColour};
use crate::quantiles::round_step;
use crate::{ReportError, format};

/// The width of every plot, in pixels. A file has twice this size, so its text can be read at half size.
const WIDTH: f64 = 840.0;
/// The left edge of the plotting area. The labels of the vertical axis are to the left of it.
pub const LEFT: f64 = 76.0;
/// The right edge of the plotting area.
pub const RIGHT: f64 = WIDTH - 30.0;
/// The height of the labels of the time axis.
const BOTTOM: f64 = 34.0;
/// The height of the legend, in pixels.
const LEGEND: f64 = 36.0;
/// The height of a row of fault labels: a text with a bar below.
const ROW: f64 = 20.0;
/// The font size of small text.
pub const SMALL: f64 = 11.0;

/// A chart with both axes from [`Axis`].
pub(super) type Chart<'a> = ChartContext<'a, SVGBackend<'a>, Cartesian2d<Axis, Axis>>;
/// The result of drawing with plotters.
pub(super) type DrawResult = Result<(), DrawingAreaErrorKind<std::io::Error>>;

/// A linear axis with given ticks. A logarithmic scale is a linear axis over logarithms.
#[derive(Clone)]
pub struct Axis {
    range: RangedCoordf64,
    low: f64,
    high: f64,
    ticks: Vec<f64>,
    label: Rc<dyn Fn(f64) -> String>,
}

impl Axis {
    /// Creates an axis from `low` to `high`, which must differ.
    pub fn new(low: f64, high: f64, ticks: Vec<f64>, label: impl Fn(f64) -> String + 'static) -> Self {
        Self { range: (low..high).into(), low, high, ticks, label: Rc::new(label) }
    }

    /// Creates an axis with about `count` ticks at round values.
    pub fn round(low: f64, high: f64, count: f64, label: impl Fn(f64) -> String + 'static) -> Self {
        let step = round_step((high - low) / count);
        let first = (low / step).ceil();
        let ticks = (0..64).map(|at| (first + f64::from(at)) * step).take_while(|tick| *tick <= high);
        Self::new(low, high, ticks.collect(), label)
    }
}

impl Axis {
    /// Extends the axis to `high`, and keeps its ticks.
    pub fn stretched(self, high: f64) -> Self {
        Self { range: (self.low..high).into(), high, ..self }
    }
}

impl Ranged for Axis {
    type FormatOption = NoDefaultFormatting;
    type ValueType = f64;

    fn map(&self, value: &f64, limit: (i32, i32)) -> i32 {
        self.range.map(value, limit)
    }

    fn key_points<Hint: KeyPointHint>(&self, _: Hint) -> Vec<f64> {
        self.ticks.clone()
    }

    fn range(&self) -> std::ops::Range<f64> {
        self.low..self.high
    }
}

impl ValueFormatter<f64> for Axis {
    fn format_ext(&self, value: &f64) -> String {
        (self.label)(*value)
    }
}

/// The symbol of a legend entry.
#[derive(Clone, Copy)]
pub enum LegendSymbol {
    /// A filled square.
    Block,
    /// A line.
    Line,
    /// A dot, for an ok operation.
    Dot,
    /// A cross, for a failed operation.
    Cross,
    /// A triangle, for an operation of unknown outcome.
    Triangle,
}

/// The maximum number of faults shaded on a plot. More would obscure it, so they appear only as bars above
/// it.
const MAX_SHADING: usize = 150;

/// The geometry of one plot over time.
pub struct Frame {
    /// The first time shown, in nanoseconds.
    pub start_ns: f64,
    /// The last time shown, in nanoseconds.
    pub end_ns: f64,
    height: f64,
    rows: Rows,
    bands: Vec<Band>,
    /// Whether there are too many faults to shade the plot.
    is_crowded: bool,
}

/// The visible part of a fault.
struct Band {
    left: f64,
    right: f64,
    colour: ThemeColour,
    hint: String,
}

impl Frame {
    /// Creates a frame with a plotting area `height` pixels tall, showing the faults that overlap its time
    /// range.
    pub fn new(start_ns: u64, end_ns: u64, height: f64, faults: &[FaultWindow]) -> Self {
        let start_ns = start_ns as f64;
        let end_ns = (end_ns as f64).max(start_ns + 1.0);
        let end_of = |fault: &FaultWindow| fault.end_ns.map_or(f64::MAX, |end| end as f64);
        let shown =
            faults.iter().filter(|fault| fault.start_ns as f64 <= end_ns && end_of(fault) >= start_ns);
        let is_crowded = shown.clone().count() > MAX_SHADING;
        let rows = Rows::default();
        let mut frame = Self { start_ns, end_ns, height, rows, bands: Vec::new(), is_crowded };
        let mut spans = Vec::new();
        let mut pixels = HashSet::new();
        for fault in shown {
            let left = frame.x(fault.start_ns as f64);
            let right = frame.x(end_of(fault));
            if is_crowded && !pixels.insert((&fault.kind, left as u32, right as u32)) {
                continue;
            }
            let interval = match fault.end_ns {
                Some(end_ns) => format::interval(fault.start_ns, end_ns),
                None => format!("from {}, never healed", format::time(fault.start_ns)),
            };
            let hint = format!("#{} {} {interval}", fault.fault, fault.label);
            let label = format::shorten(&fault.label, 40);
            spans.push(Span { left, right, label, short: format!("#{}", fault.fault) });
            frame.bands.push(Band {
                left,
                right,
                colour: palette::fault(fault),
                hint: format::shorten(&hint, 200),
            });
        }
        frame.rows = stagger(&spans, RIGHT, SMALL);
        frame
    }

    /// Converts a time to a horizontal position in pixels, clamped to the plot's edges.
    pub fn x(&self, ns: f64) -> f64 {
        let part = (ns - self.start_ns) / (self.end_ns - self.start_ns);
        LEFT + part.clamp(0.0, 1.0) * (RIGHT - LEFT)
    }

    /// Returns the top of the plotting area.
    pub fn top(&self) -> f64 {
        LEGEND + self.rows.count as f64 * ROW + 8.0
    }

    /// Returns the bottom of the plotting area.
    pub fn bottom(&self) -> f64 {
        self.top() + self.height
    }

    /// The time axis, in nanoseconds.
    fn time_axis(&self) -> Axis {
        let fine = self.end_ns - self.start_ns < 1.5e9;
        let label: fn(f64) -> String = match fine {
            true if self.end_ns - self.start_ns < 1e7 => |ns| format::precise_time(ns as u64),
            true => |ns| format!("{:.3} s", ns / 1e9),
            false => |ns| format!("{} s", (ns / 1e8).round() / 10.0),
        };
        Axis::round(self.start_ns, self.end_ns, if fine { 6.0 } else { 11.0 }, label)
    }

    /// Draws the axes and what `draw` adds with plotters; returns the SVG elements without the root element.
    fn chart(&self, y: Axis, draw: impl FnOnce(&mut Chart<'_>) -> DrawResult) -> Result<String, String> {
        let mut text = String::new();
        let size = (WIDTH as u32, (self.bottom() + BOTTOM) as u32);
        let drawn = {
            let root = SVGBackend::with_string(&mut text, size).into_drawing_area();
            self.axes(&root, y, draw).and_then(|()| root.present())
        };
        drawn.map_err(|error| error.to_string())?;
        let from = text.find('>').map_or(0, |at| at + 1);
        let to = text.rfind("</svg>").unwrap_or(text.len());
        Ok(text.get(from..to).unwrap_or_default().trim().to_owned())
    }

    /// The axes with grid and labels.
    fn axes<'a>(
        &self,
        root: &DrawingArea<SVGBackend<'a>, Shift>,
        y: Axis,
        draw: impl FnOnce(&mut Chart<'a>) -> DrawResult,
    ) -> DrawResult {
        let mut chart = ChartBuilder::on(root)
            .margin_top(self.top() as i32)
            .margin_right((WIDTH - RIGHT) as i32)
            .set_label_area_size(LabelAreaPosition::Left, LEFT as i32)
            .set_label_area_size(LabelAreaPosition::Bottom, BOTTOM as i32)
            .build_cartesian_2d(self.time_axis(), y)?;
        chart
            .configure_mesh()
            .bold_line_style(palette::GRID.rgb())
            .light_line_style(TRANSPARENT)
            .axis_style(palette::MUTED.rgb())
            .label_style(("sans-serif", SMALL * 1.24 + 1.0).into_font().color(&palette::MUTED.rgb()))
            .draw()?;
        draw(&mut chart)
    }

    /// Creates a plot with `above` drawn on top of the axes, to be saved as `file`.
    ///
    /// # Errors
    /// Fails if the axes cannot be drawn.
    pub fn plot(
        &self,
        file: &'static str,
        title: &'static str,
        caption: String,
        y: Axis,
        above: &Markup,
    ) -> Result<Plot, ReportError> {
        let svg = self.compose(file, y, |_| Ok(()), above)?;
        Ok(Plot { file, title, caption, svg })
    }

    /// The whole plot: the bands, over them the chart, over it `above`.
    pub(super) fn compose(
        &self,
        plot: &'static str,
        y: Axis,
        draw: impl FnOnce(&mut Chart<'_>) -> DrawResult,
        above: &Markup,
    ) -> Result<String, ReportError> {
        let chart = self.chart(y, draw).map_err(|message| ReportError::Plot { plot, message })?;
        // plotters wrote the chart, and it escapes all text.
        Ok(svg(self.bottom() + BOTTOM, &html! { (self.bands()) (PreEscaped(chart)) (above) }))
    }

    /// The bands of the faults, each with a label and a bar above the plot.
    fn bands(&self) -> Markup {
        html! {
            @for (band, label) in self.bands.iter().zip(&self.rows.positions) {
                @let colour = band.colour.hex();
                @let width = px((band.right - band.left).max(1.5));
                @let row = LEGEND + label.row as f64 * ROW;
                g {
                    title { (band.hint) }
                    @if !self.is_crowded {
                        rect x=(px(band.left)) y=(px(self.top())) width=(width) height=(px(self.height))
                            fill=(colour) fill-opacity="0.11" {}
                        line x1=(px(band.left)) x2=(px(band.left)) y1=(px(row + 16.0)) y2=(px(self.bottom()))
                            stroke=(colour) stroke-opacity="0.35" stroke-width="1" {}
                    }
                    rect x=(px(band.left)) y=(px(row + 14.0)) width=(width) height="4" rx="1.5" fill=(colour) {}
                    text x=(px(label.text_left)) y=(px(row + 10.5)) font-size=(SMALL) fill=(colour)
                        font-weight="600" { (label.text) }
                }
            }
        }
    }
}

/// Renders the legend in one or two rows at the top.
pub fn legend(entries: &[(String, ThemeColour, LegendSymbol)]) -> Markup {
    let mut x = LEFT;
    let mut y = 10.0;
    let mut placed = Vec::new();
    for (text, colour, mark) in entries {
        if x + 15.0 + text_width(text, 12.0) > WIDTH {
            x = LEFT;
            y += 16.0;
        }
        placed.push((x, y, text, colour, *mark));
        x += 16.0 + text_width(text, 12.0) + 6.0;
    }
    html! {
        @for (x, y, text, colour, mark) in placed {
            (sign(mark, x + 5.0, y, *colour))
            text x=(px(x + 15.0)) y=(y + 4.0) font-size="12" fill=(palette::TEXT.hex()) { (text) }
        }
    }
}

/// The symbol of a legend entry, centred at a point.
fn sign(mark: LegendSymbol, x: f64, y: f64, colour: ThemeColour) -> Markup {
    let colour = colour.hex();
    let stroke = |path: String| html! { path d=(path) stroke=(colour) stroke-width="1.6" fill="none" {} };
    match mark {
        LegendSymbol::Block => {
            html! { rect x=(px(x - 5.0)) y=(px(y - 5.0)) width="10" height="10" rx="2" fill=(colour) {} }
        }
        LegendSymbol::Line => {
            html! { path d=(format!("M{} {}h12", px(x - 6.0), px(y))) stroke=(colour) stroke-width="2.5" {} }
        }
        LegendSymbol::Dot => html! { circle cx=(px(x)) cy=(px(y)) r="3.2" fill=(colour) {} },
        LegendSymbol::Cross => stroke(cross(x, y, 3.5)),
        LegendSymbol::Triangle => stroke(triangle(x, y, 4.5)),
    }
}

/// Returns the SVG path for a cross.
pub fn cross(x: f64, y: f64, r: f64) -> String {
    let d = 2.0 * r;
    format!("M{} {}l{d} {d}m0-{d}l-{d} {d}", px(x - r), px(y - r))
}

/// Returns the SVG path for an upward-pointing triangle.
pub fn triangle(x: f64, y: f64, r: f64) -> String {
    format!("M{} {}l{r} {}h-{}z", px(x), px(y - r), 1.7 * r, 2.0 * r)
}

/// Formats a length in pixels with at most one decimal place.
pub fn px(at: f64) -> String {
    let text = format!("{at:.1}");
    text.strip_suffix(".0").map_or(text.clone(), str::to_owned)
}

/// The root element of a plot.
pub(crate) fn svg(height: f64, content: &Markup) -> String {
    let drawing = html! {
        svg xmlns="http://www.w3.org/2000/svg" width=(2.0 * WIDTH) height=(2.0 * height) font-family="sans-serif"
            viewBox=(format!("0 0 {WIDTH} {height}")) role="img" {
            rect width=(WIDTH) height=(height) fill=(palette::SURFACE.hex()) {}
            (content)
        }
    };
    drawing.into_string()
}

/// Adds a legend to a drawing, listing only the entries whose colours appear in it.
pub fn with_legend(entries: &[(String, ThemeColour, LegendSymbol)], drawing: &Markup) -> Markup {
    let used: Vec<_> =
        entries.iter().filter(|(_, colour, _)| drawing.0.contains(&colour.hex())).cloned().collect();
    html! { (legend(&used)) (drawing) }
}
