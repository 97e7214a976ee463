//! A plot of lines whose horizontal axis is not the time.

use ordalia_history::verdict::MetricUnit;
use plotters::prelude::*;

use super::frame::{Axis, Chart, DrawResult, Frame, SMALL};
use crate::ReportError;
use crate::palette::{self, ThemeColour};

const HEIGHT: f64 = 260.0;
/// An axis is logarithmic if its greatest value is this many times its least.
const WIDE: f64 = 30.0;

/// A line with its points.
pub(crate) struct Series {
    pub colour: ThemeColour,
    /// Whether the line is predicted, not measured. A predicted line is dashed and has no dots.
    pub is_theory: bool,
    pub points: Vec<Point>,
}

/// A point of a line.
pub(crate) struct Point {
    pub x: f64,
    pub y: f64,
    /// The ends of a vertical bar through the point, if it has one.
    pub range: Option<(f64, f64)>,
    /// A text beside the point, if it has one.
    pub label: Option<String>,
}

/// The mapping of values to an axis.
pub(crate) struct Scale {
    axis: Axis,
    is_logarithmic: bool,
}

impl Scale {
    /// A scale with a tick at each of these values.
    pub fn at(values: &[f64]) -> Self {
        let (smallest, largest) = ends(values);
        let is_logarithmic = smallest > 0.0 && largest >= WIDE * smallest;
        let ticks: Vec<f64> =
            values.iter().map(|value| if is_logarithmic { value.log10() } else { *value }).collect();
        let (low, high) = ends(&ticks);
        let margin = (high - low).max(1.0) * 0.03;
        let label =
            move |at: f64| MetricUnit::Count.text(if is_logarithmic { 10_f64.powf(at).round() } else { at });
        Self { axis: Axis::new(low - margin, high + margin, ticks, label), is_logarithmic }
    }

    /// A scale with round ticks that includes these values. If it is linear, it begins at 0.
    pub fn around(values: &[f64], unit: MetricUnit) -> Self {
        let (smallest, largest) = ends(values);
        let is_logarithmic = smallest > 0.0 && largest >= WIDE * smallest;
        let axis = if is_logarithmic {
            let low = smallest.log10().floor();
            let high = largest.log10().ceil();
            let ticks = (low as i32..=high as i32).map(f64::from).collect();
            Axis::new(low, high, ticks, move |at| unit.text(10_f64.powi(at as i32)))
        } else {
            Axis::round(0.0, if largest > 0.0 { largest * 1.08 } else { 1.0 }, 5.0, move |at| unit.text(at))
        };
        Self { axis, is_logarithmic }
    }

    fn position(&self, value: f64) -> f64 {
        if self.is_logarithmic { value.log10() } else { value }
    }
}

/// The least and the greatest value.
fn ends(values: &[f64]) -> (f64, f64) {
    let numbers = || values.iter().copied();
    (numbers().reduce(f64::min).unwrap_or(0.0), numbers().reduce(f64::max).unwrap_or(1.0))
}

/// The SVG element of the plot, in the colours of the page.
pub(crate) fn render(all_series: &[Series], x: &Scale, unit: MetricUnit) -> Result<String, ReportError> {
    let points = all_series.iter().flat_map(|series| &series.points);
    let heights: Vec<f64> = points.flat_map(|point| point.range.map_or([point.y; 2], Into::into)).collect();
    let y = Scale::around(&heights, unit);
    let lines = |chart: &mut Chart<'_>| all_series.iter().try_for_each(|series| line(chart, series, x, &y));
    let svg = Frame::over(x.axis.clone(), HEIGHT).compose("curve", y.axis.clone(), lines, &maud::html! {})?;
    Ok(palette::with_variables(&svg))
}

fn line(chart: &mut Chart<'_>, series: &Series, x: &Scale, y: &Scale) -> DrawResult {
    let colour = series.colour.rgb();
    let positions: Vec<(f64, f64)> =
        series.points.iter().map(|point| (x.position(point.x), y.position(point.y))).collect();
    if series.is_theory {
        return chart.draw_series(DashedLineSeries::new(positions, 6, 5, colour.stroke_width(1))).map(drop);
    }
    chart.draw_series(LineSeries::new(positions.clone(), colour.filled().stroke_width(2)).point_size(3))?;
    for (point, at) in series.points.iter().zip(positions) {
        let bar = |(low, high)| {
            PathElement::new([(at.0, y.position(low)), (at.0, y.position(high))], colour.mix(0.5))
        };
        chart.draw_series(point.range.map(bar))?;
        let font = ("sans-serif", SMALL * 1.24).into_font().color(&colour);
        chart.draw_series(
            point.label.clone().map(|label| EmptyElement::at(at) + Text::new(label, (5, -14), font)),
        )?;
    }
    Ok(())
}
