//! Writes a schedule as a script.

use std::fmt;
use std::time::Duration;

use ordalia_nemesis::{FaultRecord, Schedule, ScriptStep, StepStart};
use ordalia_node::NodeGroup;
use ordalia_store::plan::span;
use serde_json::{Value, json};

use super::{RENAMED_SETTINGS, Script};

impl Script {
    /// Creates a script that produces a schedule's faults in a cluster with these groups. See [`Schedule::to_steps`] for the
    /// `records`.
    pub fn from_schedule(schedule: &Schedule, groups: &[NodeGroup], records: &[FaultRecord]) -> Self {
        let steps = schedule.to_steps(groups, records);
        // The assumed leader matters only to steps that name nodes.
        let names_nodes =
            steps.iter().any(|step| !step.nodes.is_empty() || step.settings.contains_key("links"));
        let leader = if names_nodes { schedule.leader } else { None };
        Self { nodes: Some(schedule.nodes), leader, steps }
    }
}

/// Writes the text that [`Script::parse`] reads.
impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(nodes) = self.nodes {
            writeln!(f, "nodes = {nodes}")?;
        }
        if let Some(leader) = self.leader {
            writeln!(f, "leader = \"{leader}\"")?;
        }
        for step in &self.steps {
            writeln!(f, "\n[[step]]")?;
            for (key, value) in keys(step) {
                writeln!(f, "{key} = {}", inline(&value))?;
            }
        }
        Ok(())
    }
}

/// The keys of a step that do not have their defaults, in the order in which a person would say them.
fn keys(step: &ScriptStep) -> Vec<(&str, Value)> {
    let time = |ms: u64| if ms == 0 { Value::Null } else { span::text(Duration::from_millis(ms)).into() };
    let mut keys = Vec::new();
    match step.begin {
        StepStart::AfterEarlier => {}
        StepStart::AfterRecovery => keys.push(("wait", "recovery".into())),
        StepStart::WithPrevious => keys.push(("overlap", true.into())),
    }
    keys.extend([
        ("after", time(step.after_ms)),
        ("round", json!(step.round)),
        ("leader", json!(step.leader)),
        ("requests", json!((step.requests > 0).then_some(step.requests))),
    ]);
    if let Some((trigger, delay_ms)) = &step.on {
        keys.extend([("on", json!(trigger)), ("on-delay", time(*delay_ms))]);
        keys.extend(step.on_node.map(|node| ("on-node", json!(node))));
    }
    keys.push(("fault", json!(step.fault)));
    if !step.nodes.is_empty() {
        keys.push(("nodes", json!(step.nodes)));
    }
    for (setting, value) in &step.settings {
        let renamed = RENAMED_SETTINGS.iter().find(|(name, _)| name == setting);
        keys.push((renamed.map_or(setting.as_str(), |(_, key)| *key), value.clone()));
    }
    keys.push(("for", time(step.for_ms.unwrap_or(0))));
    if let Some(until) = &step.until {
        keys.extend([("until", json!(until.trigger)), ("until-node", json!(until.node))]);
        keys.push(("until-count", json!((until.count > 1).then_some(until.count))));
        keys.push(("until-delay", time(until.delay_ms)));
    }
    keys.retain(|(_, value)| !value.is_null());
    keys
}

/// A value as TOML on one line. Only its tables differ from JSON.
fn inline(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(inline)).join(", ")),
        Value::Object(members) => {
            let members = members.iter().map(|(key, member)| format!("{key} = {}", inline(member)));
            format!("{{ {} }}", Vec::from_iter(members).join(", "))
        }
        other => other.to_string(),
    }
}
