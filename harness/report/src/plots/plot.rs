//! A finished plot.

use maud::{Markup, PreEscaped, html};

use crate::palette;

/// A plot that is both embedded in the page and saved as a separate file.
#[derive(Debug)]
pub struct Plot {
    /// The name of the plot's file.
    pub file: &'static str,
    /// The heading of the plot.
    pub(crate) title: &'static str,
    /// The caption of the plot, in one or two sentences.
    pub(crate) caption: String,
    /// The plot as an `<svg>` element, in the light colours.
    pub svg: String,
}

impl Plot {
    /// The content of the plot's file, in the light colours.
    pub(crate) fn stand_alone(&self) -> String {
        format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", self.svg)
    }

    /// Renders the plot for embedding, using the page's colours and adding a heading, a caption and a link to
    /// the plot's file.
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
