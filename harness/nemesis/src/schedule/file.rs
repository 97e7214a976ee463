//! Reads and writes schedules as JSON.

use std::fmt::Write as _;

use ordalia_node::NodeId;
use serde::Deserialize;
use serde_json::value::RawValue;
use thiserror::Error;

use crate::{Schedule, TimedFault, ValidationError};

/// The error returned when a schedule cannot be parsed.
#[derive(Debug, Error)]
pub enum ScheduleError {
    /// The text is not a schedule.
    #[error("{name}:{line}: expected {expected}: {source}")]
    Json {
        /// The file name shown in the message.
        name: String,
        /// The one-based line number.
        line: usize,
        /// What was expected.
        expected: &'static str,
        /// The underlying JSON error.
        source: serde_json::Error,
    },
    /// The schedule is invalid.
    #[error("{name}:{line}: {error}")]
    Invalid {
        /// The file name shown in the message.
        name: String,
        /// The one-based line number.
        line: usize,
        /// The validation failure.
        error: ValidationError,
    },
}

const EXPECTED_SCHEDULE: &str = "a fault schedule such as {\"version\":1,\"nodes\":5,\"faults\":[…]}";
const EXPECTED_FAULT: &str = "a fault such as {\"id\":0,\"at_ms\":500,\"for_ms\":1000,\"kind\":\"kill\",\"targets\":{\"nodes\":[\"n1\"]}}";

/// The top level of a schedule file. Faults stay unparsed at first, so that errors can report each fault's line.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document<'a> {
    version: u32,
    nodes: u16,
    seed: Option<u64>,
    leader: Option<NodeId>,
    tail_ms: Option<u64>,
    request: Option<crate::FaultRequest>,
    #[serde(borrow)]
    faults: Vec<&'a RawValue>,
}

impl Schedule {
    /// Parses and validates a schedule. `name` identifies the file in error messages.
    ///
    /// # Errors
    /// Fails if the text is not a valid schedule. The message names the file, the line and what was expected.
    pub fn from_json(text: &str, name: &str) -> Result<Self, ScheduleError> {
        let input = Input { text, name };
        let document: Document<'_> =
            serde_json::from_str(text).map_err(|source| input.json(1, EXPECTED_SCHEDULE, source))?;
        let Document { version, nodes, seed, leader, tail_ms, request, faults: raw } = document;
        let head = Schedule { version, nodes, seed, leader, tail_ms, request, faults: Vec::new() };
        head.check().map_err(|error| input.invalid(1, error))?;
        let mut faults: Vec<TimedFault> = Vec::with_capacity(raw.len());
        for raw in raw {
            // Counting the lines before every fault would take quadratic time.
            let line = || input.line_of(raw);
            let fault: TimedFault = serde_json::from_str(raw.get())
                .map_err(|source| input.json(line(), EXPECTED_FAULT, source))?;
            let previous_ms = faults.last().map_or(0, |fault| fault.at_ms);
            fault
                .check(faults.len() as u64, previous_ms, nodes)
                .map_err(|error| input.invalid(line(), error))?;
            faults.push(fault);
        }
        Ok(Schedule { faults, ..head })
    }

    /// Serializes the schedule as JSON, with one fault per line and a trailing newline. Equal schedules
    /// produce identical bytes.
    pub fn to_json(&self) -> String {
        let mut text = format!("{{\n  \"version\": {},\n  \"nodes\": {},\n", self.version, self.nodes);
        if let Some(seed) = self.seed {
            // Writing to a string does not fail.
            let _ = writeln!(text, "  \"seed\": {seed},");
        }
        if let Some(leader) = self.leader {
            let _ = writeln!(text, "  \"leader\": \"{leader}\",");
        }
        if let Some(tail_ms) = self.tail_ms {
            let _ = writeln!(text, "  \"tail_ms\": {tail_ms},");
        }
        if let Some(request) = &self.request {
            let _ = writeln!(text, "  \"request\": {},", serde_json::json!(request));
        }
        let lines: Vec<String> = self.faults.iter().map(fault_line).collect();
        match lines.is_empty() {
            true => text.push_str("  \"faults\": []\n}\n"),
            false => {
                let _ = write!(text, "  \"faults\": [\n{}\n  ]\n}}\n", lines.join(",\n"));
            }
        }
        text
    }
}

/// Formats one fault as a line of JSON. A NaN probability becomes `null`, which is rejected when the file is read.
fn fault_line(fault: &TimedFault) -> String {
    format!("    {}", serde_json::to_string(fault).expect("a fault serializes to JSON"))
}

/// The source text and its file name, for error messages.
struct Input<'a> {
    text: &'a str,
    name: &'a str,
}

impl Input<'_> {
    /// Returns the one-based line on which `part` starts. `part` must borrow from the source text.
    fn line_of(&self, part: &RawValue) -> usize {
        let offset = part.get().as_ptr() as usize - self.text.as_ptr() as usize;
        let before = &self.text.as_bytes()[..offset];
        1 + before.iter().filter(|byte| **byte == b'\n').count()
    }

    /// Wraps a JSON error from a fragment that starts on line `first_line`.
    fn json(&self, first_line: usize, expected: &'static str, source: serde_json::Error) -> ScheduleError {
        let line = first_line + source.line().saturating_sub(1);
        ScheduleError::Json { name: self.name.to_owned(), line, expected, source }
    }

    fn invalid(&self, line: usize, error: ValidationError) -> ScheduleError {
        ScheduleError::Invalid { name: self.name.to_owned(), line, error }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_faults(faults: &str) -> String {
        let text = format!("{{\n  \"version\": 1,\n  \"nodes\": 3,\n  \"faults\": [\n{faults}\n  ]\n}}\n");
        Schedule::from_json(&text, "s.json").unwrap_err().to_string()
    }

    fn with_fault(body: &str) -> String {
        with_faults(&format!("    {{\"id\":0,\"at_ms\":5,\"for_ms\":9,{body}}}"))
    }

    #[test]
    fn empty_schedule_round_trips() {
        let empty = Schedule::empty(3);
        assert_eq!(Schedule::from_json(&empty.to_json(), "s.json").unwrap(), empty);
    }

    #[test]
    fn invalid_json_error_reports_the_line() {
        let cut_off = Schedule::from_json("{\n  \"version\": 1,\n", "s.json").unwrap_err().to_string();
        assert!(cut_off.starts_with("s.json:3: expected a fault schedule such as"), "{cut_off}");
        let unknown = Schedule::from_json("{\"version\":1,\"nodes\":3,\"fautls\":[]}", "s.json").unwrap_err();
        assert!(unknown.to_string().contains("unknown field `fautls`"), "{unknown}");
        let kind = with_fault("\"kind\":\"kil\"");
        assert!(kind.starts_with("s.json:5: expected a fault such as"), "{kind}");
        assert!(kind.contains("unknown variant `kil`, expected one of `kill`, `pause`"), "{kind}");
        let node = with_fault("\"kind\":\"kill\",\n\"targets\":{\"nodes\":[\"x1\"]}");
        assert!(node.contains("expected a node name such as n1, found \"x1\""), "{node}");
    }

    #[test]
    fn every_fault_kind_rejects_unknown_fields() {
        for kind in crate::FaultKind::ALL {
            let custom = vec![crate::CustomKind {
                name: "compact".to_owned(),
                selection: crate::NodeSelection::One,
                is_event: true,
            }];
            let selection = crate::FaultSelection { custom, ..crate::FaultSelection::new([*kind]) };
            let generated = crate::generate(1, 5, 30_000, &selection).to_json();
            let typo = generated.replacen("\"kind\":", "\"typo\":1,\"kind\":", 1);
            let error = Schedule::from_json(&typo, "s.json").unwrap_err().to_string();
            assert!(error.contains("unknown field `typo`"), "{kind}: {error}");
        }
    }

    #[test]
    fn invalid_fault_error_reports_id_and_line() {
        let loss = "\"kind\":\"loss\",\"links\":[[\"n1\",\"n2\"]],\"probability\":1.5";
        let cases = [
            (
                "\"kind\":\"kill\",\"targets\":{\"nodes\":[\"n2\",\"n7\"]}",
                "refers to node n7, but the cluster has only n1 to n3",
            ),
            ("\"kind\":\"kill\",\"targets\":{\"nodes\":[]}", "expected at least one node"),
            ("\"kind\":\"pause\",\"targets\":{\"nodes\":[\"n1\",\"n1\"]}", "lists n1 twice"),
            (loss, "expected a probability from 0 to 1, found 1.5"),
            (
                "\"kind\":\"partition\",\"shape\":\"one\",\"links\":[[\"n2\",\"n2\"]]",
                "expected links between different nodes",
            ),
            ("\"kind\":\"partition\",\"shape\":\"one\"", "expected at least one link"),
            (
                "\"kind\":\"clock\",\"targets\":{\"nodes\":[\"n2\"]},\"drift_ppm\":-1000000",
                "drift_ppm from -900000 to 1000000, and not both 0; found jump_ms 0 and drift_ppm -1000000",
            ),
            ("\"kind\":\"clock\",\"targets\":{\"nodes\":[\"n2\"]}", "and not both 0; found jump_ms 0"),
            ("\"kind\":\"clock\",\"targets\":{\"nodes\":[\"n4\"]},\"jump_ms\":1", "refers to node n4"),
            (
                "\"kind\":\"disk\",\"targets\":{\"nodes\":[\"n2\"]},\"fault\":{\"slow\":{\"delay_ms\":0}}",
                "expected delay_ms from 1 to 3600000, found 0",
            ),
            ("\"kind\":\"disk\",\"targets\":{\"nodes\":[]},\"fault\":\"full\"", "expected at least one node"),
            (
                "\"kind\":\"kill\",\"targets\":{\"role\":\"trigger\"}",
                "expected a trigger, because the fault targets the `trigger` role",
            ),
            ("\"kind\":\"bandwidth\",\"links\":[[\"n1\",\"n2\"]],\"bytes_per_s\":0", "at least 1 byte"),
            (
                "\"kind\":\"delay\",\"links\":[[\"n1\",\"n2\"]],\"delay_ms\":5,\"jitter_ms\":3600001",
                "expected delay_ms and jitter_ms up to 3600000, found 3600001",
            ),
            (
                "\"kind\":\"bandwidth\",\"links\":[[\"n1\",\"n2\"]],\"bytes_per_s\":1,\"jam_ms\":3600001",
                "expected jam_ms up to 3600000, found 3600001",
            ),
            (
                "\"kind\":\"hold\",\"links\":[[\"n1\",\"n2\"]],\"nth_type\":16",
                "expected nth_type from 0 to 15, found 16",
            ),
            ("\"kind\":\"replay\",\"links\":[[\"n1\",\"n2\"]],\"probability\":-1", "found -1"),
        ];
        for (body, expected) in cases {
            let error = with_fault(body);
            assert!(error.starts_with("s.json:5: fault 0: "), "{error}");
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn ids_order_and_durations_are_checked() {
        let kill = "\"kind\":\"kill\",\"targets\":{\"role\":\"leader\"}";
        let pair =
            |first: &str, second: &str| with_faults(&format!("{{{first},{kill}}},\n{{{second},{kill}}}"));
        let id = pair("\"id\":0,\"at_ms\":5,\"for_ms\":9", "\"id\":2,\"at_ms\":6,\"for_ms\":9");
        assert!(id.starts_with("s.json:6: fault 2: expected id 1"), "{id}");
        let order = pair("\"id\":0,\"at_ms\":5,\"for_ms\":9", "\"id\":1,\"at_ms\":4,\"for_ms\":9");
        assert!(order.contains("starts at 4 ms, before"), "{order}");
        let duration = pair("\"id\":0,\"at_ms\":5,\"for_ms\":0", "\"id\":1,\"at_ms\":4,\"for_ms\":9");
        assert!(duration.starts_with("s.json:5: fault 0: expected to last"), "{duration}");
        for held in ["\"trigger_delay_ms\":3", "\"trigger\":\"new-leader\",\"trigger_delay_ms\":9"] {
            let delay = with_fault(&format!("{held},{kill}"));
            assert!(delay.starts_with("s.json:5: fault 0: trigger_delay_ms requires a trigger"), "{delay}");
        }
    }

    #[test]
    fn damage_limit_spans_the_whole_schedule() {
        let flip = |id: u64, targets: &str| {
            format!(
                "{{\"id\":{id},\"at_ms\":5,\"for_ms\":9,\"kind\":\"disk\",\"targets\":{targets},\"fault\":\"flip\"}}"
            )
        };
        let leader = "{\"role\":\"leader\"}";
        let second = "{\"nodes\":[\"n2\"]}";
        let checked = |other| {
            let text =
                format!("{{\"version\":1,\"nodes\":3,\"faults\":[{},{}]}}", flip(0, second), flip(1, other));
            Schedule::from_json(&text, "s.json").unwrap().check().map_err(|error| error.to_string())
        };
        assert!(
            checked(leader)
                .unwrap_err()
                .starts_with("fault 1: this would leave corrupt data on up to 2 of 3")
        );
        assert_eq!(checked(second), Ok(()));
    }

    #[test]
    fn the_version_is_checked() {
        let error = Schedule::from_json("{\"version\":2,\"nodes\":3,\"faults\":[]}", "s.json").unwrap_err();
        assert_eq!(error.to_string(), "s.json:1: expected version 1, found 2");
    }
}
