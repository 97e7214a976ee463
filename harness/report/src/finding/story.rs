//! A finding in a few sentences.

use std::{fmt, slice};

use maud::{Markup, Render, html};
use serde::{Deserialize, Serialize};

use super::{Explanation, TrailSummary};
use crate::{Reporter, format};

/// The summary of a finding that opens an invalid run's report.
#[derive(Debug, Serialize, Deserialize)]
pub struct FindingSummary {
    /// The name of the checker that reported the finding.
    pub checker: String,
    /// The kind of anomaly, such as `lost-write`.
    #[serde(default)]
    pub kind: String,
    /// A sentence describing the behaviour that the checker expects.
    pub promised: String,
    /// The first violation, as a sentence.
    pub happened: String,
    /// What became of the value that the violation is about. Absent unless the run has a capture.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trail: Option<TrailSummary>,
    /// The suspected faults, in words.
    pub fault: String,
    /// The files and directory entries that the suspected power loss has discarded, with one line for each node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub discarded: Vec<String>,
    /// What happened in each of the rounds that have led to the violation, if the test had rounds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rounds: Vec<String>,
    /// Unusual log lines of the nodes involved, each with its node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<String>,
    /// The strongest weaker claims that hold, in words. Absent unless the finding violates a claim and a weaker one holds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weaker: Option<String>,
}

impl FindingSummary {
    /// The path to this summary's JSON file within a run directory. Reading the file does not require loading
    /// the history.
    pub const FILE: &str = "report/finding.json";

    pub(crate) fn new(finding: &Explanation<'_>, reporter: &Reporter<'_>) -> Self {
        Self {
            checker: finding.checker.to_owned(),
            kind: finding.finding.kind.clone(),
            promised: finding.promise(reporter),
            happened: finding.happened(),
            trail: finding.trail_summary(),
            fault: finding.cause(),
            discarded: finding.discarded(),
            rounds: finding.rounds(),
            logs: finding.quotes(),
            weaker: finding.weaker(),
        }
    }
}

impl Render for FindingSummary {
    fn render(&self) -> Markup {
        html! {
            dl.story {
                dt { "Expected" } dd { (self.promised) }
                dt { "Observed" } dd { strong { (self.happened) } " " code { (self.kind) } }
                @if let Some(trail) = &self.trail { dt { "Trail" } dd { (trail) } }
                dt { "Fault" } dd { (self.fault) }
                @if !self.discarded.is_empty() { dt { "Discarded" } dd { (self.discarded.join(" ")) } }
                @if !self.rounds.is_empty() { dt { "Rounds" } dd { ol { @for round in &self.rounds { li { (round) } } } } }
                @if !self.logs.is_empty() { dt { "Logs" } dd { pre { (self.logs.join("\n")) } } }
                @if let Some(weaker) = &self.weaker { dt { "Weaker" } dd { (weaker) } }
            }
        }
    }
}

impl fmt::Display for FindingSummary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let trail = self.trail.as_ref().map(TrailSummary::plain_lines).unwrap_or_default();
        for (heading, lines) in [
            ("expected", slice::from_ref(&self.promised)),
            ("observed", slice::from_ref(&self.happened)),
            ("trail", &trail),
            ("fault", slice::from_ref(&self.fault)),
            ("discarded", &self.discarded),
            ("rounds", &self.rounds),
            ("logs", &self.logs),
            ("weaker", self.weaker.as_slice()),
        ] {
            for (position, line) in lines.iter().enumerate() {
                writeln!(out, "{:12}{}", if position == 0 { heading } else { "" }, format::one_line(line))?;
            }
        }
        Ok(())
    }
}
