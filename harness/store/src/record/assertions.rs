//! The assertions of the processes of a real run, in files that Antithesis's SDK writes.

use std::io::{self, BufRead, BufReader, Read};

use ordalia_history::verdict::{Message, wording};
use ordalia_node::assertion::{AssertionLine, FILES};
use ordalia_node::{Assertions, NodeId};

use crate::record::{ConfinedPath, Finding, RecordError, RunDirectory};

/// The property that the assertions of nodes hold. Only runs whose nodes assert something have its judgement.
pub const ASSERTIONS: &str = "assertions";

/// How much of a file is read, in bytes. The SDK writes a few lines for each assertion.
const MAX_BYTES: u64 = 64 << 20;

/// Merges the assertions of all processes of a run. Those that were violated are findings, the earliest first. `now_ns` is the
/// present time of the run. The finding of a line without a time has none, and comes last. Other lines, and lines that were
/// cut off by a kill, are skipped.
///
/// # Errors
/// Fails if a file cannot be read.
pub fn read_assertions(
    directory: &RunDirectory,
    nodes: u16,
    now_ns: u64,
) -> Result<(Assertions, Vec<Finding>), RecordError> {
    let mut assertions = Assertions::default();
    let mut findings = Vec::new();
    for node in NodeId::all(nodes) {
        let path = directory.node(node);
        let asserted = read_directory(&path).map_err(RecordError::at(&path))?;
        for AssertionLine { antithesis_assert: report, time } in asserted {
            let ago = time.map(|time| time.elapsed().unwrap_or_default());
            let when = ago.map(|ago| wording::at(now_ns.saturating_sub(ago.as_nanos() as u64)));
            let located =
                |text: &str| Message::from(text).with([wording::node(&node.to_string())]).with(when);
            if let Some((facts, rule)) = report.violation() {
                let finding = Finding::violation(&report.message, "broken", located(facts));
                findings.push(Finding { rule: rule.map(str::to_owned), ..finding });
                continue;
            }
            assertions.add(&report.message, report.assertion());
            if report.assertion().is_violated() {
                findings.push(Finding::violation(
                    ASSERTIONS,
                    &report.message,
                    located(&report.describe(node)),
                ));
            }
        }
    }
    findings.sort_by_key(|finding| finding.time_ns().unwrap_or(u64::MAX));
    Ok((assertions, findings))
}

fn read_directory(directory: &ConfinedPath) -> io::Result<Vec<AssertionLine>> {
    let mut asserted = Vec::new();
    for (name, _) in directory.entries()? {
        if name.starts_with(FILES) {
            let reader = BufReader::new(directory.join(name).open()?.take(MAX_BYTES));
            for line in reader.split(b'\n') {
                let parsed = serde_json::from_slice::<AssertionLine>(&line?);
                asserted.extend(parsed.ok());
            }
        }
    }
    Ok(asserted)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn line(kind: &str, message: &str, hit: bool, condition: bool) -> String {
        let must_hit = message != "no vote is lost";
        format!(
            r#"{{"antithesis_assert":{{"assert_type":"{kind}","hit":{hit},"must_hit":{must_hit},"condition":{condition},"message":"{message}","details":{{"term":7}}}}}}"#
        )
    }

    #[test]
    fn all_processes_of_all_nodes_are_merged() {
        let results = tempfile::tempdir().unwrap();
        let directory = RunDirectory::create(results.path(), "t.w", "20260102T030405", 7).unwrap();
        let write = |node: u16, file: &str, lines: &[String]| {
            let path = directory.node(NodeId::new(node));
            fs::create_dir_all(&path).unwrap();
            fs::write(path.join(file), lines.join("\n")).unwrap();
        };
        let declared = line("reachability", "elected", false, false);
        let long = |condition| line("sometimes", "the log is long", true, condition);
        let sdk = r#"{"antithesis_sdk":{"protocol_version":"1.1.0"}}"#.to_owned();
        write(
            1,
            "assertions-1.jsonl",
            &[sdk, declared.clone(), long(false), r#"{"antithesis_as"#.to_owned()],
        );
        write(1, "assertions-2.jsonl", &[declared, long(true)]);
        write(2, "assertions-1.jsonl", &[line("reachability", "no vote is lost", true, false)]);
        write(2, "log", &["no JSON".to_owned()]);
        let (all, findings) = read_assertions(&directory, 3, 9).unwrap();
        assert_eq!(all.missing().collect::<Vec<_>>(), [("elected", "never reached")]);
        assert_eq!(all.iter().len(), 3);
        let [finding] = &findings[..] else { panic!("{findings:?}") };
        assert_eq!((finding.property.as_str(), finding.time_ns()), (ASSERTIONS, None));
        assert_eq!(finding.facts.nodes, ["n2"]);
        assert!(
            finding.sentence().starts_with(r#"on n2 "no vote is lost" was reached"#),
            "{}",
            finding.sentence()
        );
        assert!(finding.sentence().ends_with(r#"{"term":7}"#), "{}", finding.sentence());
    }
}
