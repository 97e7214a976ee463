//! Tells the [`Trail`] of a finding's value in time order, together with the faults, leaders and log lines that explain it.

use std::collections::BTreeSet;

use maud::{Markup, Render, html};
use ordalia_history::{FaultEffect, FaultWindow, Operation, Outcome};
use ordalia_judge::{Trail, TrailEvent, TrailStep, Visibility};
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use super::quotes::harmless;
use super::{Explanation, end};
use crate::format;
use crate::logs::Logs;

/// The most lines of each kind. Steps that lose the value are always shown.
const MAX_COPIES: usize = 8;
const MAX_FAULTS: usize = 4;
const MAX_LOG_LINES: usize = 3;

/// The longest path, in characters.
const MAX_PATH: usize = 60;
/// A message that takes this long has been held up.
const LATE_NS: u64 = 20_000_000;

/// What became of the value that a finding is about.
#[derive(Debug, Serialize, Deserialize)]
pub struct TrailSummary {
    /// The value, with its key if it has one.
    pub value: String,
    /// What happened to the value, in time order.
    pub lines: Vec<TrailLine>,
    /// Sentences on where the value was not seen, and on what the capture cannot show.
    pub notes: Vec<String>,
}

/// One event in a [`TrailSummary`].
#[derive(Debug, Serialize, Deserialize)]
pub struct TrailLine {
    /// Nanoseconds since the start of the load.
    pub time_ns: u64,
    /// The event, in words.
    pub text: String,
    /// The bytes around the value in the message or the file. Only a run with a stored capture has them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub preview: String,
}

impl TrailLine {
    fn new(time_ns: u64, text: String) -> Self {
        Self { time_ns, text, preview: String::new() }
    }
}

impl TrailSummary {
    /// The lines for a terminal, which has no room for previews.
    pub(super) fn plain_lines(&self) -> Vec<String> {
        let timed = self
            .lines
            .iter()
            .map(|line| format!("{:>11}  {}", format::precise_time(line.time_ns), line.text));
        [format!("The value {}:", self.value)]
            .into_iter()
            .chain(timed)
            .chain(self.notes.iter().cloned())
            .collect()
    }
}

impl Render for TrailSummary {
    fn render(&self) -> Markup {
        html! {
            "The value " code { (self.value) } ":"
            table.trail { @for line in &self.lines {
                tr {
                    td.number { (format::precise_time(line.time_ns)) }
                    td { (line.text) @if !line.preview.is_empty() { div.quiet { code { (line.preview) } } } }
                }
            } }
            (self.notes.join(" "))
        }
    }
}

impl Explanation<'_> {
    /// Returns `None` unless the run was captured, and the finding is about a written value.
    pub(super) fn trail_summary(&self) -> Option<TrailSummary> {
        let trail = self.trail().filter(|_| self.loaded.trail_source.is_some())?;
        let mut lines = self.client_lines(trail);
        lines.extend(self.fault_lines(trail));
        lines.extend(self.step_lines(trail));
        lines.extend(self.leader_lines(trail));
        lines.extend(self.log_lines(trail));
        lines.sort_by_key(|line| line.time_ns);

        let key = trail.followed.write.key.as_ref().map(|key| format!(" of {}", format::value(key)));
        let value = format!("{}{}", format::value(&trail.followed.value), key.unwrap_or_default());
        Some(TrailSummary { value: format::shorten(&value, 80), lines, notes: self.notes(trail) })
    }

    /// The span in which the value was harmed: from its write to the last step that has lost it, if that is known.
    pub fn damage(&self) -> Option<(u64, u64)> {
        let trail = self.trail()?;
        let lost_ns = trail.steps.iter().rfind(|step| is_loss(&step.event)).map(|step| step.time_ns);
        Some((trail.followed.write.invoked_ns, lost_ns.unwrap_or(0).max(trail.followed.completed_ns())))
    }

    fn client_lines(&self, trail: &Trail) -> Vec<TrailLine> {
        let write = &trail.followed.write;
        let actor = |operation: &Operation| self.loaded.names().actor(operation);
        let node = write.node.as_deref().unwrap_or("the system");
        let outcome = match write.outcome {
            Outcome::Ok => format!("{node} acknowledged it"),
            Outcome::Fail => format!("{node} responded that the operation had failed"),
            Outcome::Info => "the operation ended with an unknown outcome".to_owned(),
        };
        let mut lines = vec![
            TrailLine::new(
                write.invoked_ns,
                format!("{} invoked {}", actor(write), format::operation_within(write, 48)),
            ),
            TrailLine::new(end(write), outcome),
        ];
        if let Some(read) = &trail.followed.last_read {
            lines.push(TrailLine::new(end(read), format!("{} was the last to read it", actor(read))));
        }
        let last = self.failing().or(self.core.last().copied());
        if let Some(last) = last.filter(|last| last.invoke_index != write.invoke_index) {
            lines.push(TrailLine::new(
                end(last),
                format!("✕ {}: {}", actor(last), format::operation_within(last, 48)),
            ));
        }
        lines
    }

    /// The first copies of the value, and the steps that have lost one.
    fn step_lines(&self, trail: &Trail) -> Vec<TrailLine> {
        let (losses, copies): (Vec<_>, Vec<_>) = trail.steps.iter().partition(|step| is_loss(&step.event));
        let shown = copies.into_iter().take(MAX_COPIES).chain(losses.into_iter().take(MAX_COPIES));
        let line = |step: &TrailStep| TrailLine {
            time_ns: match step.event {
                TrailEvent::Sent { arrived_ns: Some(ns), .. }
                    if ns.saturating_sub(step.time_ns) < LATE_NS =>
                {
                    ns
                }
                _ => step.time_ns,
            },
            text: describe(step, trail, self.next_power_loss(step), |node| self.node_name(&node.to_string())),
            preview: step.preview.clone(),
        };
        shown.map(line).collect()
    }

    /// When the node of a step lost power next.
    fn next_power_loss(&self, step: &TrailStep) -> Option<u64> {
        let node = step.node.to_string();
        let mut faults = self.candidates();
        faults.retain(|fault| fault.has(FaultEffect::LosesUnsyncedData) && fault.nodes.contains(&node));
        faults.into_iter().map(|fault| self.struck_ns(fault)).find(|struck_ns| *struck_ns > step.time_ns)
    }

    /// The suspects, and then the first faults that were active during the write or at the node that missed it, or that ended a
    /// process with the value or disturbed its disk.
    fn fault_lines(&self, trail: &Trail) -> Vec<TrailLine> {
        let write = &trail.followed.write;
        let is_related = |fault: &&FaultWindow| {
            let hits = |node: &str| fault.nodes.iter().any(|hit| hit == node);
            let hits_holder = trail.holders(fault.start_ns).iter().any(|node| hits(&node.to_string()));
            let hits_read = self.failing().is_some_and(|read| {
                fault.overlaps(read.invoked_ns, end(read)) && read.node.as_deref().is_some_and(hits)
            });
            // Latency is often only the background of a test.
            let hits_write =
                fault.overlaps(write.invoked_ns, end(write)) && !fault.has(FaultEffect::DelaysMessages);
            hits_write || hits_read || fault.has(FaultEffect::EndsProcess) && hits_holder
        };
        let mut seen = BTreeSet::new();
        let suspects = self.suspects().into_iter().map(|suspect| suspect.fault);
        // Once the last copy was discarded, later faults no longer matter.
        let discard = trail.steps.last().filter(|step| matches!(step.event, TrailEvent::Discarded { .. }));
        let lost_ns = discard.filter(|_| trail.keepers().is_empty()).map_or(u64::MAX, |step| step.time_ns);
        let related =
            self.candidates().into_iter().filter(|fault| fault.start_ns <= lost_ns).filter(is_related);
        // A disk error can damage a file long before the value is written to it.
        let holders = trail.holders(u64::MAX);
        let disk_errors = self.earlier_faults().into_iter().rev().filter(|fault| {
            let hits_holder = holders.iter().any(|node| fault.nodes.contains(&node.to_string()));
            fault.has(FaultEffect::DisturbsDisk) && hits_holder && fault.start_ns <= lost_ns
        });
        let faults = suspects.chain(related).chain(disk_errors).filter(|fault| seen.insert(fault.fault));
        let line = |fault: &FaultWindow| {
            let until = fault.end_ns.map(|end_ns| format!(" (until {})", format::time(end_ns)));
            TrailLine::new(
                self.struck_ns(fault),
                format!("fault: {}{}", self.clause(fault), until.unwrap_or_default()),
            )
        };
        faults.take(MAX_FAULTS).map(line).collect()
    }

    /// The first and the last new leader between the write and the finding.
    fn leader_lines(&self, trail: &Trail) -> Vec<TrailLine> {
        let span = trail.followed.write.invoked_ns..=self.end_ns;
        let mut changes = self.leader_changes();
        changes.retain(|(time_ns, _)| span.contains(time_ns));
        if changes.len() > 2 {
            changes.drain(1..changes.len() - 1);
        }
        let line = |(time_ns, node): (u64, NodeId)| {
            // A leader may well lack a value that is not yet acknowledged.
            let is_due = trail.traffic == Visibility::Complete && time_ns >= trail.followed.completed_ns();
            let lacks_value = is_due && !trail.holders(time_ns).contains(&node);
            let lack = if lacks_value { ", without having received the value" } else { "" };
            TrailLine::new(time_ns, format!("{node} was seen to be the new leader{lack}"))
        };
        changes.into_iter().map(line).collect()
    }

    /// The first log line of each node that mentions the value.
    fn log_lines(&self, trail: &Trail) -> Vec<TrailLine> {
        let needle = &trail.followed.needle;
        if !needle.is_distinctive() {
            return Vec::new();
        }
        let logs = Logs::new(self.loaded);
        let first_mention = |node: NodeId| {
            let (time_ns, line) =
                logs.find(node, trail.followed.write.invoked_ns, |line| needle.find(line).is_some())?;
            Some(TrailLine::new(time_ns, format!("by this time, {node} had logged: {}", harmless(&line))))
        };
        let mentions = self.loaded.nodes().into_iter().filter_map(first_mention);
        mentions.filter(|line| line.time_ns <= self.end_ns).take(MAX_LOG_LINES).collect()
    }

    fn notes(&self, trail: &Trail) -> Vec<String> {
        let nodes = self.loaded.nodes();
        let holders = trail.holders(u64::MAX);
        let mut notes = Vec::new();
        let unreached = Vec::from_iter(nodes.iter().filter(|node| !holders.contains(node)));
        if trail.traffic == Visibility::Complete && !unreached.is_empty() {
            notes.push(format!("It was not seen in the traffic to {}.", self.list(unreached)));
        }
        let has_stored =
            |node: &NodeId| trail.steps.iter().any(|step| step.node == *node && !is_message(&step.event));
        let unwritten = Vec::from_iter(holders.iter().filter(|node| !has_stored(node)));
        if trail.files == Visibility::Complete && !unwritten.is_empty() {
            notes
                .push(format!("It was not seen in any write to the data files of {}.", self.list(unwritten)));
        }

        let mut gaps = Vec::from_iter(gap(trail.files, "file writes"));
        if nodes.len() > 1 {
            gaps.extend(gap(trail.traffic, "messages between nodes"));
        }
        gaps.dedup();
        if !gaps.is_empty() {
            let can_capture =
                self.loaded.info.as_ref().is_some_and(|info| !info.plan.capture && info.placed.is_none());
            let hint = if can_capture && trail.files == Visibility::NotCaptured {
                " Replay with --capture to see more."
            } else {
                ""
            };
            notes.push(format!("The trail is incomplete: {}.{hint}", gaps.join("; ")));
        }
        notes
    }

    fn list(&self, nodes: Vec<&NodeId>) -> String {
        let names = Vec::from_iter(nodes.into_iter().map(|node| self.node_name(&node.to_string())));
        format::shorten(&names.join(", "), 120)
    }
}

/// Why the trail cannot tell everything about a part of the capture.
fn gap(visibility: Visibility, part: &str) -> Option<String> {
    Some(match visibility {
        Visibility::Complete => return None,
        Visibility::NotCaptured => format!("{part} were not captured"),
        Visibility::Unused => {
            format!("no {part} were seen, so the nodes use memory mappings or another directory")
        }
        Visibility::Overflowed => format!("some {part} of that time did not fit into the capture"),
        Visibility::Encoded => {
            format!("the {part} may have the value in an encrypted, compressed or encoded form")
        }
        Visibility::Ambiguous => {
            "a value this short also occurs by chance, so it was followed only during its write".to_owned()
        }
    })
}

fn is_message(event: &TrailEvent) -> bool {
    matches!(event, TrailEvent::Sent { .. })
}

fn is_loss(event: &TrailEvent) -> bool {
    !matches!(event, TrailEvent::Sent { .. } | TrailEvent::Written { .. })
}

fn describe(
    step: &TrailStep,
    trail: &Trail,
    power_loss_ns: Option<u64>,
    name: impl Fn(NodeId) -> String,
) -> String {
    let node = name(step.node);
    let file = |path: &str| format::abridge(path, MAX_PATH);
    match &step.event {
        TrailEvent::Sent { to, arrived_ns } => {
            let to = name(*to);
            match arrived_ns.map(|arrived_ns| arrived_ns.saturating_sub(step.time_ns)) {
                None => format!("{node} sent it to {to}, but a fault dropped it"),
                Some(delay_ns @ LATE_NS..) => {
                    format!("{node} sent it to {to}, where it arrived {} later", format::duration(delay_ns))
                }
                Some(_) => format!("it reached {to} from {node}"),
            }
        }
        TrailEvent::Written { path, offset, synced_ns } => {
            let sync = match synced_ns.zip(power_loss_ns) {
                Some((synced_ns, lost_ns)) if lost_ns < synced_ns => {
                    "and did not sync it before the power loss".to_owned()
                }
                _ => describe_sync(step.time_ns, *synced_ns, &trail.followed.write),
            };
            format!("{node} wrote it to {} at offset {}, {sync}", file(path), format::count(*offset))
        }
        TrailEvent::WriteFailed(path) => {
            format!("{node} tried to write it to {}, and got an error", file(path))
        }
        TrailEvent::SyncFailed(path) => format!("{node} tried to sync {}, and got an error", file(path)),
        TrailEvent::Truncated(path) => format!("{node} truncated {}, which removed it", file(path)),
        TrailEvent::Overwritten(path) => format!("{node} wrote other bytes over it in {}", file(path)),
        TrailEvent::Discarded { path, is_entry: false } => {
            format!("the fault discarded it from {} on {node}, where it was not durable", file(path))
        }
        TrailEvent::Discarded { path, is_entry: true } => {
            format!("the fault discarded it with the unsynced directory entry of {} on {node}", file(path))
        }
    }
}

fn describe_sync(written_ns: u64, synced_ns: Option<u64>, write: &Operation) -> String {
    let Some(synced_ns) = synced_ns else { return "and did not sync it".to_owned() };
    let acknowledged_ns = end(write);
    if write.outcome == Outcome::Ok && (written_ns..synced_ns).contains(&acknowledged_ns) {
        return format!(
            "and synced it {} after the acknowledgement",
            format::duration(synced_ns - acknowledged_ns)
        );
    }
    match synced_ns.saturating_sub(written_ns) {
        delay_ns @ LATE_NS.. => format!("and synced it {} later", format::duration(delay_ns)),
        _ => "and synced it".to_owned(),
    }
}
