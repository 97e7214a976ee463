//! The faults of Jepsen's nemesis.
//!
//! Jepsen records each operation of its nemesis twice, when it begins and when it ends, and says only by their names which
//! of them belong together: `start` and `stop`, `start-partition` and `stop-partition`, `kill` and `start`, `pause` and
//! `resume`, `bump-clock` and `reset-clock`. An operation with another name is a fault that lasts as long as the operation.

use serde_json::Value;

use crate::verdict::text::{shorten, value};
use crate::{Event, FaultEffect, FaultWindow, Process};

/// The maximum label length, in characters.
const LABEL: usize = 60;

/// The first words of operations that begin a fault, each with the words of those that end it.
const LASTING: [(&str, &[&str]); 8] = [
    ("start", &["stop", "heal"]),
    ("kill", &["start", "restart"]),
    ("crash", &["start", "restart", "recover"]),
    ("pause", &["resume", "unpause"]),
    ("bump", &["reset"]),
    ("strobe", &["reset"]),
    ("partition", &["stop", "heal"]),
    ("isolate", &["stop", "heal"]),
];

/// An operation of the nemesis: its first event, and its last.
struct Step<'a>(&'a Event, &'a Event);

/// A fault that has not been healed yet.
struct OpenFault<'a> {
    at: usize,
    subject: &'a str,
    ended_by: &'static [&'static str],
}

/// The windows of the faults in a history of Jepsen, in order of their start.
pub(crate) fn windows(events: &[Event]) -> Vec<FaultWindow> {
    let steps = steps(events);
    let mut windows = Vec::<FaultWindow>::new();
    let mut open = Vec::<OpenFault<'_>>::new();
    // Where nodes are killed, `start` starts them again, also if they are running.
    let revivals: Vec<&str> = steps
        .iter()
        .map(Step::words)
        .filter(|(verb, _)| *verb == "kill")
        .map(|(_, what)| what)
        .take(64)
        .collect();
    for step in &steps {
        let (verb, subject) = step.words();
        let is_ended = |fault: &mut OpenFault<'_>| {
            fault.ended_by.contains(&verb)
                && (fault.subject == subject || verb == "heal" || fault.subject.is_empty() && verb != "start")
        };
        for fault in open.extract_if(.., is_ended) {
            windows[fault.at].end_ns = Some(step.1.time);
        }
        let is_heal = match verb {
            "start" => revivals.contains(&subject),
            _ => verb == "check" || LASTING.iter().any(|(_, ends)| ends.contains(&verb)),
        };
        if is_heal {
            continue;
        }
        let mut window = step.window(windows.len() as u64);
        if let Some((_, ended_by)) = LASTING.iter().find(|(begin, _)| *begin == verb) {
            // A further partition or change of the clocks replaces the one before.
            let is_replaced =
                |fault: &mut OpenFault<'_>| fault.subject == subject && fault.ended_by == *ended_by;
            if !window.has(FaultEffect::KeepsDown) && !window.has(FaultEffect::Pauses) {
                for fault in open.extract_if(.., is_replaced) {
                    windows[fault.at].end_ns = Some(step.0.time);
                }
            }
            window.end_ns = None;
            open.push(OpenFault { at: windows.len(), subject, ended_by });
        }
        windows.push(window);
    }
    windows
}

fn steps(events: &[Event]) -> Vec<Step<'_>> {
    let mut events = events.iter().filter(|event| event.process == Process::Nemesis).peekable();
    std::iter::from_fn(|| {
        let first = events.next()?;
        Some(Step(first, events.next_if(|next| next.f == first.f).unwrap_or(first)))
    })
    .collect()
}

impl<'a> Step<'a> {
    /// What is done, and to what: `start-partition` gives both, and `kill` only the first.
    fn words(&self) -> (&'a str, &'a str) {
        let name = self.0.f.as_str();
        match name.rsplit_once('-') {
            Some((subject, verb @ ("start" | "stop"))) => (verb, subject),
            _ => name.split_once('-').unwrap_or((name, "")),
        }
    }

    fn kind(&self) -> &'a str {
        let result = &self.1.value;
        let cuts = result[0] == "isolated" || result.as_str().is_some_and(|text| text.starts_with("Cut off"));
        match self.words() {
            _ if cuts => "partition",
            (_, "clock") => "clock",
            ("start", "") => "fault",
            ("start", subject) => subject,
            (verb @ ("kill" | "pause" | "partition"), _) => verb,
            _ => self.0.f.as_str(),
        }
    }

    fn window(&self, fault: u64) -> FaultWindow {
        let kind = self.kind();
        let result = &self.1.value;
        let effects = FaultEffect::for_unrecorded(kind).to_vec();
        // These operations return a result for each node that they have reached.
        let nodes: Vec<String> = match (kind, result) {
            ("kill" | "pause" | "clock", Value::Object(by_node)) => by_node.keys().cloned().collect(),
            _ => Vec::new(),
        };
        let detail = match (&self.0.value, result) {
            _ if !nodes.is_empty() => nodes.join(", "),
            (Value::String(target), _) => target.clone(),
            _ if kind == "partition" => sides(&result[1]),
            (Value::Null, Value::Null) => String::new(),
            (Value::Null, other) | (other, _) => value(other),
        };
        let label = shorten(format!("{kind} {detail}").trim_end(), LABEL);
        // A window without a duration stands for a fault that was skipped.
        let start_ns = self.0.time;
        let end_ns = Some(self.1.time.max(self.0.time.saturating_add(1)));
        FaultWindow { fault, kind: kind.to_owned(), effects, label, nodes, start_ns, end_ns }
    }
}

/// `n1 n2 | n3`, from the nodes that each node cannot hear. Nodes that miss the same others are on one side.
fn sides(grudge: &Value) -> String {
    let mut sides = std::collections::BTreeMap::<Vec<&str>, Vec<&str>>::new();
    for (node, unheard) in grudge.as_object().into_iter().flatten() {
        let mut unheard: Vec<&str> =
            unheard.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        unheard.sort_unstable();
        sides.entry(unheard).or_default().push(node);
    }
    let mut sides: Vec<String> = sides.into_values().map(|side| side.join(" ")).collect();
    sides.sort();
    sides.join(" | ")
}

#[cfg(test)]
mod tests {
    /// The faults of operations `name argument result`, which each take one unit of time and begin every ten.
    fn faults(operations: &[&str]) -> Vec<(String, u64, Option<u64>)> {
        let mut text = String::new();
        for (at, operation) in (0..).step_by(10).zip(operations) {
            for (time, value) in (at..).zip(operation.splitn(3, ' ').skip(1)) {
                let f = operation.split(' ').next().unwrap();
                text += &format!("{{:time {time} :process :nemesis :type :info :f :{f} :value {value}}}\n");
            }
        }
        let windows = crate::fault_windows(&crate::edn::parse(text.as_bytes()).unwrap());
        windows.into_iter().map(|window| (window.label, window.start_ns, window.end_ns)).collect()
    }

    #[test]
    fn a_fault_lasts_until_the_operation_that_heals_it() {
        let cut = r#"start nil [:isolated {"n1" #{"n2" "n3"} "n2" #{"n1"} "n3" #{"n1"}}]"#;
        let label = || "partition n1 | n2 n3".to_owned();
        assert_eq!(
            faults(&["stop nil :network-healed", cut, "stop nil :network-healed", cut, cut]),
            [(label(), 10, Some(21)), (label(), 30, Some(40)), (label(), 40, None)]
        );
    }

    #[test]
    fn faults_of_several_kinds_overlap_and_end_one_by_one() {
        let found = faults(&[
            r#"kill :one {"n2" :killed}"#,
            "start-partition :majority [:isolated {}]",
            r#"pause :all {"n1" :paused "n3" :paused}"#,
            "stop-partition nil :network-healed",
            r#"start :all {"n2" :started}"#,
            r#"bitflip "n1" :done"#,
            "resume :all {}",
            "start :all {}",
        ]);
        let expected = [
            ("kill n2", 0, 41),
            ("partition majority", 10, 31),
            ("pause n1, n3", 20, 61),
            ("bitflip n1", 50, 51),
        ];
        assert_eq!(found, expected.map(|(label, start, end)| (label.to_owned(), start, Some(end))));
    }
}
