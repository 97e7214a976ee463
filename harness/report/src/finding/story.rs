//! A finding in a few sentences.

use std::fmt;

use maud::{Markup, Render, html};
use serde::{Deserialize, Serialize};

use super::Explanation;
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
    /// The faults at the time of the violation, in words.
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
    /// The strongest weaker claims that hold, in words. Absent unless the finding violates a claim that has weaker ones.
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
        let [promised, happened, fault] =
            [&self.promised, &self.happened, &self.fault].map(|text| format::one_line(text));
        writeln!(out, "expected    {promised}\nobserved    {happened}\nfault       {fault}")?;
        for (heading, lines) in
            [("discarded", &self.discarded), ("rounds", &self.rounds), ("logs", &self.logs)]
        {
            for (position, line) in lines.iter().enumerate() {
                writeln!(out, "{:12}{}", if position == 0 { heading } else { "" }, format::one_line(line))?;
            }
        }
        match &self.weaker {
            Some(weaker) => writeln!(out, "weaker      {}", format::one_line(weaker)),
            None => Ok(()),
        }
    }
}
