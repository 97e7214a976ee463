//! How two runs differ.

use std::collections::BTreeSet;
use std::path::Path;

use ordalia_checker::TestVerdict;
use ordalia_history::verdict::text::one_line;
use ordalia_store::metrics::{Metrics, metrics_of};
use ordalia_store::record::{RunDirectory, read_json};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::Error;
use crate::results::named;
use crate::run::info_of;

/// The settings that differ between any two runs.
const ALWAYS_DIFFERENT: [&str; 23] = [
    "assertions",
    "invariants",
    "command",
    "started",
    "phases",
    "probe",
    "followers_served",
    "final_reads",
    "preload_check",
    "heal",
    "deaths",
    "restarts",
    "stalls",
    "retries",
    "survivors",
    "interference",
    "damaged",
    "unresponsive",
    "findings",
    "live_violation",
    "was_cut_short",
    "after",
    "ended_early",
];

/// A value of both runs.
#[derive(Debug, Serialize)]
struct Difference {
    what: String,
    first: Value,
    second: Value,
}

/// How two runs differ.
#[derive(Debug, Serialize)]
pub struct RunDiff {
    /// The names of the two runs.
    pub runs: [String; 2],
    settings: Vec<Difference>,
    verdicts: Vec<Difference>,
    metrics: Vec<Difference>,
}

impl RunDiff {
    /// Compares two stored runs. With `with_metrics`, it loads both histories to compute their metrics.
    pub fn new(results: &Path, first: &Path, second: &Path, with_metrics: bool) -> Result<Self, Error> {
        let first = side(results, first, with_metrics)?;
        let second = side(results, second, with_metrics)?;
        Ok(Self {
            settings: differences(&first.settings, &second.settings, false),
            verdicts: differences(&first.verdicts, &second.verdicts, true),
            metrics: differences(&first.metrics, &second.metrics, true),
            runs: [first.name, second.name],
        })
    }

    /// Returns the differences as titled tables. Each row contains a name and both runs' values.
    pub fn tables(&self) -> [(&'static str, Vec<[String; 3]>); 3] {
        let rows = |list: &[Difference]| {
            list.iter()
                .map(|difference| {
                    [difference.what.clone(), text(&difference.first), text(&difference.second)]
                })
                .collect()
        };
        [
            ("settings that differ", rows(&self.settings)),
            ("verdicts", rows(&self.verdicts)),
            ("metrics", rows(&self.metrics)),
        ]
    }
}

/// One run, with everything that is compared.
struct Side {
    name: String,
    settings: Map<String, Value>,
    verdicts: Map<String, Value>,
    metrics: Map<String, Value>,
}

fn side(results: &Path, name: &Path, with_metrics: bool) -> Result<Side, Error> {
    let run = named(results, name)?;
    let directory = RunDirectory::open(&run.root)?;
    let info = info_of(&directory)?;
    let mut verdicts = Map::new();
    if let Ok(verdict) = read_json::<TestVerdict>(&directory.verdict(), "a verdict") {
        verdicts.insert("verdict".to_owned(), verdict.valid.to_string().into());
        let checkers = verdict.checkers.into_iter();
        verdicts.extend(checkers.map(|(name, judged)| (name, judged.valid.to_string().into())));
    }
    let mut settings = flat(&serde_json::to_value(info)?);
    let schedule: Option<Value> = read_json(&directory.schedule(), "a fault schedule").ok();
    let faults = schedule.map_or(Value::Null, |schedule| {
        serde_json::to_vec(&schedule)
            .map_or(Value::Null, |text| format!("{:08x}", crc32fast::hash(&text)).into())
    });
    settings.insert("schedule (checksum)".to_owned(), faults);
    let mut metrics = Map::new();
    if with_metrics && let Ok(measured) = metrics_of(&directory) {
        metrics.extend(measured.workload.iter().map(|own| (own.name.clone(), own.value.into())));
        let general = Metrics { workload: Vec::new(), percentiles_us: Vec::new(), ..measured };
        metrics.extend(flat(&serde_json::to_value(general)?));
    }
    Ok(Side { name: run.name, settings, verdicts, metrics })
}

/// All values in an object by their path, without those that always differ.
fn flat(value: &Value) -> Map<String, Value> {
    let mut leaves = Map::new();
    let mut waiting: Vec<(String, &Value)> = vec![(String::new(), value)];
    while let Some((path, value)) = waiting.pop() {
        match value {
            Value::Object(members) => {
                let kept = members.iter().filter(|(name, _)| !ALWAYS_DIFFERENT.contains(&name.as_str()));
                waiting.extend(kept.map(|(name, value)| {
                    let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                    (path, value)
                }));
            }
            value if !path.is_empty() => {
                leaves.insert(path, value.clone());
            }
            _ => {}
        }
    }
    leaves
}

/// The values of both runs for each name: all of them, or only those that differ.
fn differences(
    first: &Map<String, Value>,
    second: &Map<String, Value>,
    include_equal: bool,
) -> Vec<Difference> {
    let names: BTreeSet<&String> = first.keys().chain(second.keys()).collect();
    let value = |side: &Map<String, Value>, name: &String| side.get(name).cloned().unwrap_or(Value::Null);
    let both = names.into_iter().map(|name| Difference {
        what: name.clone(),
        first: value(first, name),
        second: value(second, name),
    });
    both.filter(|difference| include_equal || difference.first != difference.second).collect()
}

/// A value as text.
fn text(value: &Value) -> String {
    match value {
        Value::Null => "–".to_owned(),
        Value::String(text) => one_line(text),
        Value::Number(number) if number.is_f64() => {
            number.as_f64().map_or(String::new(), |number| format!("{number:.2}"))
        }
        other => other.to_string(),
    }
}
