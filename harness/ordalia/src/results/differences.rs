//! How two runs differ.

use std::collections::BTreeSet;
use std::path::Path;

use ordalia_checker::TestVerdict;
use ordalia_history::verdict::text::one_line;
use ordalia_store::metrics::{MetricKind, Metrics, metrics_of};
use ordalia_store::record::{RunDirectory, read_json};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::Error;
use crate::results::named;
use crate::run::info_of;

/// The members of `run.json` that are settings. The others record what happened.
const SETTINGS: [&str; 14] = [
    "version",
    "binary",
    "commit",
    "target",
    "target_file",
    "workload",
    "seed",
    "nodes",
    "groups",
    "plan",
    "simulated",
    "proxied",
    "namespaces",
    "assumptions",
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
    /// The main metrics with their titles and units.
    #[serde(skip)]
    titled_metrics: Vec<[String; 3]>,
}

impl RunDiff {
    /// Compares two stored runs. With `with_metrics`, it loads both histories to compute their metrics.
    pub fn new(results: &Path, first: &Path, second: &Path, with_metrics: bool) -> Result<Self, Error> {
        let first = side(results, first, with_metrics)?;
        let second = side(results, second, with_metrics)?;
        let titled = |kind: MetricKind| {
            let text = |side: &Side| Some(kind.unit.text(kind.of(side.measured.as_ref()?)?));
            let texts = [text(&first), text(&second)];
            let is_measured = texts.iter().any(Option::is_some);
            let [first, second] = texts.map(|text| text.unwrap_or_else(|| "–".to_owned()));
            is_measured.then(|| [one_line(&kind.title), first, second])
        };
        let kinds = MetricKind::all(first.measured.iter().chain(&second.measured));
        Ok(Self {
            titled_metrics: kinds.into_iter().filter_map(titled).collect(),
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
                    [
                        difference.what.trim_start_matches("plan.").to_owned(),
                        text(&difference.first),
                        text(&difference.second),
                    ]
                })
                .collect()
        };
        [
            ("settings that differ", rows(&self.settings)),
            ("verdicts", rows(&self.verdicts)),
            ("metrics", self.titled_metrics.clone()),
        ]
    }
}

/// One run, with everything that is compared.
struct Side {
    name: String,
    settings: Map<String, Value>,
    verdicts: Map<String, Value>,
    metrics: Map<String, Value>,
    measured: Option<Metrics>,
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
    settings.retain(|path, _| path.split('.').next().is_some_and(|member| SETTINGS.contains(&member)));
    let schedule: Option<Value> = read_json(&directory.schedule(), "a fault schedule").ok();
    let faults = schedule.map_or(Value::Null, |schedule| {
        serde_json::to_vec(&schedule)
            .map_or(Value::Null, |text| format!("{:08x}", crc32fast::hash(&text)).into())
    });
    settings.insert("schedule (checksum)".to_owned(), faults);
    let mut metrics = Map::new();
    let measured = if with_metrics { metrics_of(&directory).ok() } else { None };
    if let Some(measured) = measured.clone() {
        metrics.extend(measured.workload.iter().map(|own| (own.name.clone(), own.value.into())));
        let general = Metrics { workload: Vec::new(), percentiles_us: Vec::new(), ..measured };
        metrics.extend(flat(&serde_json::to_value(general)?));
    }
    Ok(Side { name: run.name, settings, verdicts, metrics, measured })
}

/// All values in an object by their path.
fn flat(value: &Value) -> Map<String, Value> {
    let mut leaves = Map::new();
    let mut waiting: Vec<(String, &Value)> = vec![(String::new(), value)];
    while let Some((path, value)) = waiting.pop() {
        match value {
            Value::Object(members) => {
                waiting.extend(members.iter().map(|(name, value)| {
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
