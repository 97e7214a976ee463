//! The assertions of the processes of a real run, in files that Antithesis's SDK writes.

use ordalia_history::verdict::{Message, Verdict, wording};
use ordalia_node::assertion::{AssertionLine, FILES};
use ordalia_node::{Assertions, NodeId};

use crate::record::{Finding, RecordError, Redactor, RunDirectory, each_line};

/// The name of the check that node assertions hold. It is reported only for runs whose nodes make assertions.
pub const ASSERTIONS: &str = "assertions";

/// The file in a node's directory that gets the standard error of its client programs. Their assertion files are named after it.
pub const CLIENT_LOG: &str = "clients.log";

/// The extension of a file whose existence shows that several processes have written to the assertion file of the same name.
pub const SHARED_ASSERTIONS_EXTENSION: &str = "shared.jsonl";
/// The maximum number of violations that are kept per file.
const MAX_FINDINGS: usize = 100;

/// Merges the assertions from all of a run's processes. Violated assertions become findings, earliest first.
/// `now_ns` is the run's current time. Findings without a timestamp come last.
///
/// A corrupt file may hide a violation, so it produces a finding with an unknown verdict. Unrelated lines are
/// skipped, as is a last line truncated by a kill.
///
/// # Errors
/// Fails if a file cannot be read.
pub fn read_assertions(
    directory: &RunDirectory,
    nodes: u16,
    now_ns: u64,
    redactor: &Redactor,
) -> Result<(Assertions, Vec<Finding>), RecordError> {
    let mut assertions = Assertions::default();
    let mut findings = Vec::new();
    for node in NodeId::all(nodes) {
        let path = directory.node(node);
        for (name, _) in path.entries().map_err(RecordError::at(&path))? {
            if !name.starts_with(FILES) {
                continue;
            }
            if let Some(stem) = name.strip_suffix(SHARED_ASSERTIONS_EXTENSION) {
                findings
                    .push(may_be_incomplete(&format!("several processes wrote to nodes/{node}/{stem}jsonl")));
                continue;
            }
            let mut file =
                AssertionFile { node, name: &name, now_ns, violations: Vec::new(), damaged_line: None };
            each_line(&path.join(&name), |number, line| {
                let mut line = line.to_vec();
                redactor.mask(&mut line);
                file.add_line(number, &line, &mut assertions);
                Ok(())
            })?;
            findings.extend(file.damage());
            findings.extend(file.violations);
        }
    }
    findings.sort_by_key(|finding| finding.time_ns().unwrap_or(u64::MAX));
    Ok((assertions, findings))
}

/// What has been read of one file.
struct AssertionFile<'a> {
    node: NodeId,
    name: &'a str,
    now_ns: u64,
    violations: Vec<Finding>,
    /// The number of the first line that was overwritten or is malformed.
    damaged_line: Option<usize>,
}

impl AssertionFile<'_> {
    fn add_line(&mut self, number: usize, line: &[u8], assertions: &mut Assertions) {
        // If another process truncates the file, the first one continues at its old offset, and leaves a hole of zeros.
        let text = String::from_utf8_lossy(line);
        let text = match text.rsplit_once('\0') {
            Some((_, after_hole)) => {
                self.damaged_line.get_or_insert(number);
                after_hole
            }
            None => &text,
        };
        match serde_json::from_str::<AssertionLine>(text) {
            Ok(asserted) => self.add(&asserted, assertions),
            Err(_) if !text.ends_with('\n') || text.trim().is_empty() => {}
            Err(_) if text.starts_with('{') && !text.contains("\"antithesis_assert\"") => {}
            Err(_) => _ = self.damaged_line.get_or_insert(number),
        }
    }

    fn add(&mut self, line: &AssertionLine, assertions: &mut Assertions) {
        let report = &line.antithesis_assert;
        let invariant = report.violation();
        if invariant.is_none() {
            assertions.add(&report.message, report.assertion());
        }
        if !report.assertion().is_violated() || self.violations.len() == MAX_FINDINGS {
            return;
        }

        let ago = line.time.map(|time| time.elapsed().unwrap_or_default());
        let when = ago.map(|ago| wording::at(self.now_ns.saturating_sub(ago.as_nanos() as u64)));
        let located =
            |text: &str| Message::from(text).with([wording::node(&self.node.to_string())]).with(when);
        let finding = match invariant {
            Some((facts, rule)) => Finding {
                rule: rule.map(str::to_owned),
                ..Finding::violation(&report.message, Finding::GENERIC_KIND, located(facts))
            },
            None => {
                let origin = if self.is_of_client() { " (in a client program)" } else { "" };
                Finding::violation(
                    ASSERTIONS,
                    &report.message,
                    located(&(report.describe(self.node) + origin)),
                )
            }
        };
        self.violations.push(finding);
    }

    fn is_of_client(&self) -> bool {
        self.name.starts_with(&format!("{FILES}{}-", CLIENT_LOG.trim_end_matches(".log")))
    }

    fn damage(&self) -> Option<Finding> {
        let Self { node, name, .. } = self;
        Some(may_be_incomplete(&format!("line {} of nodes/{node}/{name} is damaged", self.damaged_line?)))
    }
}

fn may_be_incomplete(cause: &str) -> Finding {
    let why = format!(
        "{cause}, so a failed assertion may be missing; if the program runs several processes concurrently, \
         have it append a per-process suffix to the path in ANTITHESIS_SDK_LOCAL_OUTPUT"
    );
    Finding { valid: Verdict::Unknown, ..Finding::violation(ASSERTIONS, "damaged-file", why) }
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

    /// The findings of a run whose only node has this file.
    fn findings_of(name: &str, text: &str) -> Vec<Finding> {
        let results = tempfile::tempdir().unwrap();
        let directory = RunDirectory::create(results.path(), "t.w", "20260102T030405", 7).unwrap();
        let path = directory.node(NodeId::new(1));
        fs::create_dir_all(&path).unwrap();
        fs::write(path.join(name), text).unwrap();
        read_assertions(&directory, 1, 9, &Redactor::default()).unwrap().1
    }

    #[test]
    fn a_truncated_or_overwritten_file_is_not_a_pass() {
        let passed = line("always", "the books balance", true, true);
        for text in [
            format!("\0\0\0{passed}\n"),
            format!("{passed}\n{}\n", &passed[40..]),
            format!("{}\n", &passed[..40]),
        ] {
            let findings = findings_of("assertions-log-7-1.1.jsonl", &text);
            assert_eq!(
                Vec::from_iter(findings.iter().map(|finding| finding.valid)),
                [Verdict::Unknown],
                "{text}"
            );
        }
    }

    #[test]
    fn a_violation_after_a_hole_is_still_found() {
        let text = format!("\0\0\0{}\n", line("always", "the books balance", true, false));
        assert!(
            findings_of("assertions-log-7-1.1.jsonl", &text)
                .iter()
                .any(|found| found.valid == Verdict::Invalid)
        );
    }

    #[test]
    fn a_violation_in_a_client_program_says_so() {
        let findings =
            findings_of("assertions-clients-7-1.1.jsonl", &line("always", "the books balance", true, false));
        assert!(findings[0].sentence().ends_with("(in a client program)"), "{findings:?}");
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
        let (all, findings) = read_assertions(&directory, 3, 9, &Redactor::default()).unwrap();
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
