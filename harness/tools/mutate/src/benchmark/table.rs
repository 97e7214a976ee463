//! The results of the benchmark as Markdown.

use std::time::Duration;

use super::bugs::{Bug, Half};
use crate::sweep::Detection;

/// The sweep results for one bug.
#[derive(Debug)]
pub struct Row<'a> {
    /// The bug.
    pub bug: &'a Bug,
    /// The directed test's finding.
    pub directed: Option<Detection>,
    /// The blind sweep's finding.
    pub blind: Option<Detection>,
}

impl Row<'_> {
    /// Formats the row as a single line for the terminal.
    pub fn line(&self) -> String {
        format!(
            "{}: directed {}, blind {}",
            self.bug.name,
            cell(self.directed.as_ref()),
            cell(self.blind.as_ref())
        )
    }
}

/// `4.2 (linearizable)`, or a dash.
fn cell(detection: Option<&Detection>) -> String {
    match detection {
        Some(Detection { finding, cpu_time }) => format!("{:.1} ({})", cpu_time.as_secs_f64(), finding.by),
        None => "–".to_owned(),
    }
}

/// Renders a table for each non-empty half. `limit` is the CPU time limit per sweep.
pub fn tables(rows: &[Row<'_>], limit: Duration) -> String {
    let mut text = String::new();
    for (half, title) in [(Half::Reported, "The reported half"), (Half::Tuning, "The tuning half")] {
        let of_half = Vec::from_iter(rows.iter().filter(|row| row.bug.half == half));
        if of_half.is_empty() {
            continue;
        }
        let found = of_half.iter().filter(|row| row.blind.is_some()).count();
        text += &format!("### {title}\n\n");
        text += &format!(
            "A blind sweep finds {found} of {} bugs within {} CPU seconds each.\n\n",
            of_half.len(),
            limit.as_secs()
        );
        text += "| area | bug | what is wrong | directed, CPU s | blind, CPU s |\n|---|---|---|---|---|\n";
        for Row { bug, directed, blind } in of_half {
            let name = match &bug.model {
                Some(address) => format!("[`{}`]({address})", bug.name),
                None => format!("`{}`", bug.name),
            };
            let directed = cell(directed.as_ref());
            let blind = cell(blind.as_ref());
            text += &format!("| {} | {name} | {} | {directed} | {blind} |\n", bug.area, bug.about);
        }
        text += "\n";
    }
    text
}
