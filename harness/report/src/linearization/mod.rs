//! A page that shows a linearization of a history, or the operation that cannot be linearized: the timeline of
//! concurrent operations, the order in which they took effect, and the state after each.
//!
//! The page is one file and loads nothing. Its data are compressed columns of numbers ([`data`]), which its script
//! (`timeline.js`, `view.js`, with `picture.js`) draws on a canvas. The texts, and a table of the operations around the
//! failure, are plain HTML and need no script. Text from the history reaches the page only through maud, which escapes
//! it, and inside the compressed data, in base64.

mod data;
mod page;
mod rows;
mod selection;

pub(crate) use data::Fault;
use ordalia_history::verdict::{Finding, LinearizabilityVisualization, text};
use ordalia_history::{EventNumbering, FaultWindow, Operation};

use crate::format;
use crate::names::Names;

/// The file of the page on linearizability.
pub(crate) const LINEARIZATION: &str = "linearization.html";

/// The data needed to render a linearization page.
#[derive(Clone, Copy, Debug)]
pub struct LinearizationPage<'a> {
    /// The name of the history, for the heading.
    pub title: &'a str,
    /// The result of the linearizability checker.
    pub visualization: &'a LinearizabilityVisualization,
    /// The operations of the history. The visualization refers to them by position.
    pub operations: &'a [Operation],
    /// The faults with their times; empty if the history has none.
    pub faults: &'a [FaultWindow],
    /// The number of clients, if it is known. Process `p` is then the client `p % clients`.
    pub clients: Option<usize>,
    /// How the checked file names its events and processes. `None` for the history of a run.
    pub numbering: Option<&'a EventNumbering>,
    /// The address of the report that this page belongs to.
    pub back: Option<&'a str>,
    /// Hints about flags that would make the history valid.
    pub hints: &'a [String],
}

impl LinearizationPage<'_> {
    fn names(&self) -> Names {
        Names { concurrency: self.clients.map(|clients| clients as u64) }
    }

    fn has_times(&self) -> bool {
        self.numbering.is_none_or(|numbering| !numbering.lacks_times)
    }

    fn reason(&self, finding: &Finding) -> String {
        let mut finding = Finding { concurrency: self.names().concurrency, ..finding.clone() };
        if let Some(numbering) = self.numbering {
            finding.renumber(numbering);
        }
        format::abridge(&finding.sentence(), 600)
    }

    /// The number by which the reader finds the event with this index.
    fn number(&self, index: u64) -> u64 {
        self.numbering.map_or(index, |numbering| numbering.number(index))
    }

    /// Names the performer of an operation: `client 3`, or in a file `process 3` or `process alice`.
    fn client(&self, operation: &Operation) -> String {
        let name = self.numbering.and_then(|numbering| numbering.name(operation.process));
        name.map_or_else(|| self.names().client(operation.process), text::named_process)
    }
}
