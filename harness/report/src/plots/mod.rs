//! The plots. plotters draws axes, grids, lines and areas. maud writes the other SVG elements: bands with labels, many
//! points in one path, and bars with tooltips.

pub(crate) mod comparison;
pub(crate) mod curve;
pub(crate) mod frame;
mod latency_over_time;
mod leaders;
pub(crate) mod png;
mod raw_latency;
mod throughput_over_time;

use maud::{Markup, PreEscaped, html};

use crate::finding::{Explanation, timeline};
use crate::load::Loaded;
use crate::quantiles::Basis;
use crate::{ReportError, palette};

/// A plot, for the page and for its own file.
#[derive(Debug)]
pub struct Plot {
    /// The name of its file.
    pub(crate) file: &'static str,
    /// Its heading.
    pub(crate) title: &'static str,
    /// Its caption, in one or two sentences.
    pub(crate) caption: String,
    pub(crate) svg: String,
}

impl Plot {
    /// The content of the plot's file, in the light colours.
    pub(crate) fn stand_alone(&self) -> String {
        format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", self.svg)
    }

    /// The plot for the page, in the page's colours, with heading, caption and a link to the plot's file.
    pub fn figure(&self) -> Markup {
        let svg = palette::with_variables(&self.svg);
        html! {
            figure {
                h3 { (self.title) a.file href=(self.file) title="open the plot as a file" { "svg" } }
                // The plots wrote this element, and they escape all text.
                div.plot role="region" tabindex="0" aria-label=(self.title) { (PreEscaped(svg)) }
                figcaption { (self.caption) }
            }
        }
    }
}

/// All plots for which the run has data, in the order of the page.
pub(crate) fn all(loaded: &Loaded) -> Result<Vec<Plot>, ReportError> {
    let finding = Explanation::of(loaded);
    let plots = [
        finding.as_ref().map(timeline::draw),
        raw_latency::draw(loaded, finding.as_ref())?,
        latency_over_time::draw(loaded, Basis::Invocation)?,
        latency_over_time::draw(loaded, Basis::Intended)?,
        throughput_over_time::draw(loaded)?,
        leaders::draw(loaded)?,
    ];
    Ok(plots.into_iter().flatten().collect())
}
