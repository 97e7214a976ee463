//! Line figures for print. Each has its own axis titles and legend, and its lines differ in their dashes and markers as well as in
//! their colours.

mod axis;

pub(crate) use axis::Axis;
use maud::{Markup, html};
use ordalia_history::verdict::MetricUnit;

use super::comparison::colour;
use super::frame::px;
use super::picture::svg;
use crate::bands::text_width;
use crate::{format, palette};

const PANEL_HEIGHT: f64 = 220.0;
const MAX_COLUMNS: usize = 3;
/// The space for the vertical axis, between two panels, and for a line of text.
const LEFT: f64 = 84.0;
const GAP: f64 = 18.0;
const LINE: f64 = 19.0;
/// A line has at most about this many markers.
const MAX_MARKERS: usize = 24;
const MAX_LABEL: usize = 70;

/// The dashes and the marker of each style. A marker is a path relative to its centre.
const STYLES: [(&str, &str); 6] = [
    ("none", "m-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0"),
    ("7 3", "m-4-4h8v8h-8z"),
    ("2 3", "m0-5l4.5 8h-9z"),
    ("9 3 2 3", "m0-5l5 5-5 5-5-5z"),
    ("4 4", "m0 5l4.5-8h-9z"),
    ("12 4", "m-4-4l8 8m0-8l-8 8"),
];

/// The number of lines that differ in both their dashes and their markers.
pub(crate) const DISTINCT_LINES: usize = STYLES.len();

/// Panels with the same axes.
pub(crate) struct Figure {
    pub x: Axis,
    pub y_title: String,
    pub unit: MetricUnit,
    pub panels: Vec<Panel>,
}

#[derive(Default)]
pub(crate) struct Panel {
    pub title: String,
    pub lines: Vec<Line>,
    /// Labelled ranges of the horizontal axis, such as faults.
    pub spans: Vec<(f64, f64, String)>,
}

pub(crate) struct Line {
    pub label: String,
    /// The position of the line's colour, dashes and marker.
    pub style: usize,
    /// Whether the line is predicted. It is then thin, and has no markers.
    pub is_theory: bool,
    /// `None` interrupts the line.
    pub points: Vec<Option<Point>>,
}

#[derive(Default)]
pub(crate) struct Point {
    pub x: f64,
    pub y: f64,
    /// The confidence interval of `y`.
    pub interval: Option<(f64, f64)>,
    /// A text beside the point.
    pub label: Option<String>,
}

/// Where a panel is drawn.
struct Area<'a> {
    left: f64,
    top: f64,
    width: f64,
    x: &'a Axis,
    y: &'a Axis,
}

fn plain(text: &str) -> String {
    format::shorten(&format::one_line(text), MAX_LABEL)
}

impl Figure {
    /// Returns the `<svg>` element, or `None` if there are no points.
    pub fn render(&self) -> Option<String> {
        let points =
            self.panels.iter().flat_map(|panel| &panel.lines).flat_map(|line| line.points.iter().flatten());
        points.clone().next()?;
        let y = Axis::around(
            &self.y_title,
            points.flat_map(|point| point.interval.map_or([point.y; 2], Into::into)),
            self.unit,
        );

        let columns = {
            // Panels whose titles begin alike, such as `rate 10, nodes 3`, share a row if they fit.
            let start = |panel: &Panel| panel.title.split_once(", ").map(|(start, _)| start.to_owned());
            match self
                .panels
                .iter()
                .take_while(|panel| start(panel).is_some() && start(panel) == start(&self.panels[0]))
                .count()
            {
                alike @ 2..=MAX_COLUMNS => alike,
                _ if self.panels.len() == 4 => 2,
                _ => self.panels.len().min(MAX_COLUMNS),
            }
        };
        let width = [560.0, 380.0, 310.0][columns - 1];
        let total_width = LEFT + columns as f64 * (width + GAP);
        let (legend, legend_height) = self.legend(total_width);
        let widest_tick =
            self.x.ticks.iter().map(|tick| text_width(&plain(&tick.1), 12.0)).fold(0.0, f64::max);
        let is_slanted = self.x.is_categorical && widest_tick + 6.0 > width / self.x.ticks.len() as f64;
        let heading = if self.panels.iter().any(|panel| !panel.title.is_empty()) { LINE } else { 0.0 };
        let row_height =
            heading + PANEL_HEIGHT + 2.6 * LINE + if is_slanted { widest_tick * 0.6 } else { 0.0 };

        let drawing = html! {
            (legend)
            @for (position, panel) in self.panels.iter().enumerate() {
                @let left = LEFT + (position % columns) as f64 * (width + GAP);
                @let top = legend_height + heading + (position / columns) as f64 * row_height;
                @let area = Area { left, top, width, x: &self.x, y: &y };
                text x=(px(left + width / 2.0)) y=(px(top - 6.0)) text-anchor="middle" font-weight="600" { (plain(&panel.title)) }
                (area.spans(&panel.spans))
                (area.vertical_axis(position % columns == 0))
                (area.horizontal_axis(is_slanted))
                text x=(px(left + width / 2.0)) y=(px(top - heading + row_height - 12.0)) text-anchor="middle" { (plain(&self.x.title)) }
                (area.lines(&panel.lines))
            }
        };
        let height = legend_height + self.panels.len().div_ceil(columns) as f64 * row_height;
        Some(svg(total_width, height, &self.y_title, &drawing))
    }

    /// Returns the legend and its height.
    fn legend(&self, width: f64) -> (Markup, f64) {
        let mut entries: Vec<(&Line, f64, f64)> = Vec::new();
        let (mut x, mut y) = (LEFT, 16.0);
        for line in self.panels.iter().flat_map(|panel| &panel.lines) {
            if line.label.is_empty() || entries.iter().any(|(other, ..)| other.label == line.label) {
                continue;
            }
            let length = 58.0 + text_width(&plain(&line.label), 12.0);
            if x > LEFT && x + length > width {
                (x, y) = (LEFT, y + LINE);
            }
            entries.push((line, x, y));
            x += length;
        }
        let legend = html! {
            @for &(line, x, y) in &entries {
                @if !self.x.is_categorical || line.is_theory { (stroke(line, &format!("M{} {}h34", px(x), px(y)))) }
                (marker(line, x + 17.0, y))
                text x=(px(x + 40.0)) y=(px(y + 4.0)) { (plain(&line.label)) }
            }
        };
        (legend, if entries.is_empty() { 10.0 } else { y + 16.0 })
    }
}

fn stroke(line: &Line, path: &str) -> Markup {
    let dashes = STYLES[line.style % STYLES.len()].0;
    let width = if line.is_theory { "0.9" } else { "2" };
    html! { path d=(path) fill="none" stroke=(colour(line.style).hex()) stroke-width=(width) stroke-dasharray=(dashes) {} }
}

fn marker(line: &Line, x: f64, y: f64) -> Markup {
    let colour = colour(line.style).hex();
    // Hollow markers leave an identical point of another line visible.
    let is_filled = line.style.is_multiple_of(2) != (line.style >= STYLES.len());
    html! {
        @if !line.is_theory {
            path d={ "M" (px(x)) " " (px(y)) (STYLES[line.style % STYLES.len()].1) }
                fill=(if is_filled { &colour } else { "none" }) stroke=(colour) stroke-width="1.4" {}
        }
    }
}

/// The path through some positions.
fn path(positions: impl Iterator<Item = (f64, f64)>) -> String {
    format!("M{}", Vec::from_iter(positions.map(|(x, y)| format!("{} {}", px(x), px(y)))).join("L"))
}

impl Area<'_> {
    fn x(&self, value: f64) -> f64 {
        self.left + self.x.position(value) * self.width
    }

    fn y(&self, value: f64) -> f64 {
        self.top + (1.0 - self.y.position(value)) * PANEL_HEIGHT
    }

    fn vertical_axis(&self, has_labels: bool) -> Markup {
        html! {
            @for (value, label) in &self.y.ticks {
                path d={ "M" (px(self.left)) " " (px(self.y(*value))) "h" (self.width) } stroke=(palette::GRID.hex()) {}
                @if has_labels { text x=(px(self.left - 6.0)) y=(px(self.y(*value) + 4.0)) text-anchor="end" { (label) } }
            }
            rect x=(px(self.left)) y=(px(self.top)) width=(self.width) height=(PANEL_HEIGHT) fill="none" stroke=(palette::MUTED.hex()) {}
            @if has_labels {
                @let title = plain(&self.y.title);
                @let size = (12.0 * (PANEL_HEIGHT + 30.0) / text_width(&title, 12.0)).clamp(8.0, 12.0);
                text transform={ "translate(16 " (px(self.top + PANEL_HEIGHT / 2.0)) ") rotate(-90)" } text-anchor="middle"
                    font-size=(px(size)) { (title) }
            }
        }
    }

    fn horizontal_axis(&self, is_slanted: bool) -> Markup {
        let bottom = self.top + PANEL_HEIGHT;
        // A label that would overlap the previous one is left out.
        let mut free_from = f64::MIN;
        let mut has_room = |x: f64, label: &str| {
            let half = if is_slanted { 7.0 } else { text_width(label, 12.0) / 2.0 + 3.0 };
            (x - half >= free_from).then(|| free_from = x + half).is_some()
        };
        html! {
            @for (value, label) in &self.x.ticks {
                @let (x, label) = (self.x(*value), plain(label));
                path d={ "M" (px(x)) " " (px(bottom)) "v4" } stroke=(palette::MUTED.hex()) {}
                @if has_room(x, &label) {
                    text transform={ "translate(" (px(x)) " " (px(bottom + 17.0)) ")" @if is_slanted { " rotate(-35)" } }
                        text-anchor=(if is_slanted { "end" } else { "middle" }) { (label) }
                }
            }
        }
    }

    fn spans(&self, spans: &[(f64, f64, String)]) -> Markup {
        html! {
            @for (start, end, label) in spans {
                @let (left, label) = (self.x(*start), format::shorten(&plain(label), 36));
                rect x=(px(left)) y=(px(self.top)) width=(px((self.x(*end) - left).max(1.0))) height=(PANEL_HEIGHT)
                    fill=(palette::MUTED.hex()) fill-opacity="0.13" { title { (label) } }
                @if spans.len() <= MAX_MARKERS {
                    text transform={ "translate(" (px((self.x(*end) - 4.0).max(left + 10.0))) " " (px(self.top + 4.0)) ") rotate(-90)" } text-anchor="end"
                        font-size="10" fill=(palette::MUTED.hex()) { (label) }
                }
            }
        }
    }

    fn lines(&self, lines: &[Line]) -> Markup {
        let measured = Vec::from_iter(lines.iter().filter(|line| !line.is_theory).map(|line| line.style));
        // Within a category, the lines stand side by side.
        let spacing = (0.6 * self.width / (self.x.ticks.len() * measured.len()).max(1) as f64).min(14.0);
        let shift = |line: &Line| match measured.iter().position(|style| *style == line.style) {
            Some(position) if self.x.is_categorical => {
                spacing * (position as f64 - (measured.len() - 1) as f64 / 2.0)
            }
            _ => 0.0,
        };
        html! { @for line in lines { (self.line(line, shift(line))) } }
    }

    fn line(&self, line: &Line, shift: f64) -> Markup {
        let colour = colour(line.style).hex();
        let x = |point: &Point| self.x(point.x) + shift;
        let segments =
            line.points.split(Option::is_none).map(|segment| Vec::from_iter(segment.iter().flatten()));
        let marker_step =
            if self.x.is_categorical { 1 } else { line.points.len().div_ceil(MAX_MARKERS).max(1) };
        html! {
            @for segment in segments.filter(|segment| !segment.is_empty()) {
                @let has_band = !self.x.is_categorical && segment.len() > 1 && segment.is_sorted_by(|one, next| one.x < next.x);
                @let intervals = Vec::from_iter(segment.iter().filter_map(|point| Some((x(point), point.interval?))));
                @if has_band && !intervals.is_empty() {
                    @let lower = intervals.iter().map(|(x, (low, _))| (*x, self.y(*low)));
                    @let upper = intervals.iter().rev().map(|(x, (_, high))| (*x, self.y(*high)));
                    path d={ (path(lower.chain(upper))) "z" } fill=(colour) fill-opacity="0.12" stroke=(colour)
                        stroke-width="0.5" stroke-opacity="0.7" stroke-dasharray=(STYLES[line.style % STYLES.len()].0) {}
                } @else {
                    @for (x, (low, high)) in intervals {
                        path d={ "M" (px(x - 3.0)) " " (px(self.y(low))) "h6m-3 0V" (px(self.y(high))) "m-3 0h6" } fill="none" stroke=(colour) {}
                    }
                }
                @if !self.x.is_categorical || line.is_theory { (stroke(line, &path(segment.iter().map(|point| (x(point), self.y(point.y)))))) }
                @for point in segment.iter().step_by(marker_step) {
                    (marker(line, x(point), self.y(point.y)))
                    @if let Some(label) = &point.label {
                        text x=(px(x(point) + 6.0)) y=(px(self.y(point.y) - 6.0)) font-size="10" { (plain(label)) }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_differ_without_colour_and_labels_stay_text() {
        let point = |x| Some(Point { x, y: x, interval: Some((0.5, 3.0)), label: None });
        let line = |style| Line {
            label: format!("<b>{style}"),
            style,
            is_theory: false,
            points: vec![point(1.0), point(2.0)],
        };
        let x = Axis::at("nodes", vec![(1.0, "1".to_owned()), (2.0, "2".to_owned())]);
        let panels = vec![Panel { lines: vec![line(0), line(1)], ..Panel::default() }];
        let svg =
            Figure { x, y_title: "elections".to_owned(), unit: MetricUnit::Count, panels }.render().unwrap();
        assert!(svg.contains("dasharray=\"none\"") && svg.contains("dasharray=\"7 3\""), "{svg}");
        assert_eq!((svg.matches("fill-opacity").count(), svg.matches("&lt;b&gt;").count()), (2, 2), "{svg}");
    }
}
