//! The report in JUnit's XML format, which most continuous integration servers can display.
//!
//! It has one test suite, with a test case for each cell: passed, or failed with all concerns. A cell without a run is
//! skipped.

use std::collections::BTreeMap;
use std::fmt::Write;

use crate::gate::compare::{Concern, GateReport};
use crate::gate::words::Words;

/// Formats the report as a JUnit XML document.
pub fn junit(report: &GateReport) -> String {
    let mut cells: BTreeMap<&str, Vec<&Concern>> =
        report.cells.iter().map(|cell| (cell.as_str(), Vec::new())).collect();
    for concern in &report.concerns {
        cells.entry(concern.cell()).or_default().push(concern);
    }
    let is_skipped = |concerns: &Vec<&Concern>| {
        !concerns.is_empty() && concerns.iter().all(|concern| matches!(concern, Concern::NotRun { .. }))
    };
    let skipped = cells.values().filter(|concerns| is_skipped(concerns)).count();
    let failed = cells.values().filter(|concerns| !concerns.is_empty()).count() - skipped;
    let mut xml = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    let totals = format!(
        "tests=\"{}\" failures=\"{failed}\" skipped=\"{skipped}\" time=\"{:.3}\"",
        cells.len(),
        report.seconds(None)
    );
    let _ = writeln!(xml, "<testsuites {totals}>\n  <testsuite name=\"ordalia\" {totals}>");
    for (cell, concerns) in cells {
        case(&mut xml, report, cell, &concerns);
    }
    xml.push_str("  </testsuite>\n</testsuites>\n");
    xml
}

fn case(xml: &mut String, report: &GateReport, cell: &str, concerns: &[&Concern]) {
    let _ = write!(
        xml,
        "    <testcase classname=\"ordalia\" name=\"{}\" time=\"{:.3}\"",
        escaped(cell),
        report.seconds(Some(cell))
    );
    if concerns.is_empty() {
        xml.push_str("/>\n");
        return;
    }
    xml.push_str(">\n");
    for concern in concerns {
        let words = Words::new(concern);
        let title = escaped(&words.title);
        let why = escaped(&words.why);
        if let Concern::NotRun { .. } = concern {
            let _ = writeln!(xml, "      <skipped message=\"{why}\"/>");
            continue;
        }
        let repeat = words.repeat.map(|command| format!("\nto repeat: {command}")).unwrap_or_default();
        let repeat =
            repeat + &report.link(concern).map(|link| format!("\nreport: {link}")).unwrap_or_default();
        let _ = writeln!(xml, "      <failure message=\"{title}\">{why}{}</failure>", escaped(&repeat));
    }
    xml.push_str("    </testcase>\n");
}

/// Escapes text for XML. Characters that XML 1.0 does not allow are removed.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\t' | '\n' => escaped.push(c),
            '\u{0}'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => {}
            _ => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::fixtures::new_violation;

    #[test]
    fn each_cell_is_a_case() {
        let mut found = GateReport { cells: vec!["a & b".into(), "good".into()], ..GateReport::default() };
        found.concerns.push(new_violation("a & b", "linearizable", "1 < 2\u{1}"));
        found.concerns.push(Concern::NotRun { cell: "late".into() });
        let xml = junit(&found);
        assert!(
            xml.contains("<testsuites tests=\"3\" failures=\"1\" skipped=\"1\" time=\"0.000\">"),
            "{xml}"
        );
        assert!(xml.contains("<testcase classname=\"ordalia\" name=\"good\" time=\"0.000\"/>"), "{xml}");
        assert!(xml.contains("name=\"a &amp; b\" time=\"0.000\">\n      <failure message=\"linearizable found a violation\">1 &lt; 2 (seed 7"), "{xml}");
        assert!(xml.contains("<skipped message=\"no run was completed within the time limit\"/>"), "{xml}");
    }
}
