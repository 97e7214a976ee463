//! Reads baselines of version 3, which named their cells differently and recorded less.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use ordalia_store::format::engine_setting::migrate_faults;
use ordalia_store::format::for_each_at;
use ordalia_store::plan::{Engine, TestPlan};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use crate::cell::as_written;
use crate::gate::change::ValuesBySeed;
use crate::gate::known::KnownFinding;
use crate::gate::strength::TestStrength;
use crate::{Cell, Plan};

/// The separator between the parts of a cell's name.
const SEPARATOR: &str = " · ";

/// The members of a cell, in the order in which the checksum of version 3 covered them.
const CHECKSUM_ORDER: &str = "name mode target options bugs executable hosts workload nodes concurrency rate keys \
    value-size preload max-txn-length max-writes-per-key write-once burst-period time-limit client-timeout long-timeout \
    faults fault-interval fault-duration schedule byzantine-nodes beyond-assumptions first-write-time failover-time \
    recovery-time sustained-rate timeouts claim liveness check-time check-memory direct randomize deterministic fail-fast \
    rotate-leaders targeted-reads invariant no-invariants schedule-checksum seeds expect";

/// The time limit that version 3 gave to a real cell without one.
const REAL_TIME_LIMIT: Duration = Duration::from_secs(20);

/// What only version 3 recorded about a cell. Such a cell has no declarations and no strength, and its p99 latency covers
/// whole runs instead of their steady state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Version3Cell {
    /// The cell's name in the file.
    pub name: String,
    /// The controller delay of each run, in milliseconds.
    pub controller_delay_ms: ValuesBySeed,
}

/// An accepted violation, for which version 3 counted runs instead of listing them.
#[derive(Deserialize)]
struct CountedFinding {
    checker: String,
    reason: String,
    count: u64,
    kinds: BTreeMap<String, u64>,
    seeds: BTreeMap<u64, u64>,
}

/// Migrates a baseline from version 3 to version 4.
pub(super) fn migrate(baseline: &mut Value) {
    let Some(Value::Object(cells)) = baseline.get_mut("cells") else { return };
    for (name, mut cell) in std::mem::take(cells) {
        if let Some(members) = cell.as_object_mut() {
            migrate_cell(&name, members);
        }
        cells.insert(migrate_name(&name), cell);
    }
}

fn migrate_cell(name: &str, cell: &mut Map<String, Value>) {
    let metrics = cell.get("metrics").map(BTreeMap::<String, ValuesBySeed>::deserialize);
    let Some(Ok(mut metrics)) = metrics else { return };

    let mut runs_by_seed = BTreeMap::new();
    for (seed, values) in metrics.values().flatten() {
        let runs = runs_by_seed.entry(*seed).or_default();
        *runs = values.len().max(*runs);
    }
    if let Some(known) = cell.get_mut("known") {
        for_each_at(known, "*", &mut |finding| {
            let counted = CountedFinding::deserialize(&*finding).ok();
            if let Some(listed) = counted.and_then(|counted| counted.listed(&runs_by_seed)) {
                *finding = json!(listed);
            }
        });
    }

    let controller_delay_ms = metrics.remove("controller_delay_ms").unwrap_or_default();
    if let Some(shortest_ms) = controller_delay_ms.values().flatten().copied().reduce(f64::min) {
        cell.insert("controller_delay_us".to_owned(), json!((shortest_ms * 1e3).round() as u64));
    }
    cell.insert("metrics".to_owned(), json!(metrics));
    cell.insert("strength".to_owned(), json!(TestStrength::default()));
    cell.insert("version_3".to_owned(), json!(Version3Cell { name: name.to_owned(), controller_delay_ms }));
}

impl CountedFinding {
    /// Lists the runs of each seed. Returns `None` if the file counts more runs than a gate can have.
    fn listed(self, runs_by_seed: &BTreeMap<u64, usize>) -> Option<KnownFinding> {
        let failed_runs = self.seeds.values().fold(0, |sum: u64, runs| sum.saturating_add(*runs));
        let all_runs = failed_runs.saturating_add(runs_by_seed.values().sum::<usize>() as u64);
        if all_runs.saturating_mul(self.kinds.len() as u64 + 1) > Plan::MAX_JOBS {
            return None;
        }
        // Returns `value` for each run with the violation, and 0 for the others.
        let list = |value: f64| {
            let mut values = ValuesBySeed::new();
            for (seed, failed) in &self.seeds {
                values.insert(*seed, vec![value; *failed as usize]);
            }
            for (seed, runs) in runs_by_seed {
                let of_seed = values.entry(*seed).or_default();
                of_seed.resize(of_seed.len().max(*runs), 0.0);
            }
            values
        };
        // Which runs had a kind is unknown, so each gets an equal share of its count.
        let share = |runs: u64| runs as f64 / self.count.max(1) as f64;
        let kinds = self.kinds.iter().map(|(kind, runs)| (kind.clone(), list(share(*runs)))).collect();
        let sizes = list(1.0);
        Some(KnownFinding { checker: self.checker, reason: self.reason, sizes, lacks_sizes: true, kinds })
    }
}

/// Returns the current name of a cell. A name does not show the campaign's defaults, so a cell that becomes `native` here may
/// in fact be deterministic.
fn migrate_name(name: &str) -> String {
    let mut parts = Vec::from_iter(name.split(SEPARATOR).map(migrate_faults));
    let engine = if is_named_deterministic(name) { Engine::Deterministic } else { Engine::Native };
    parts.retain(|part| part != "deterministic");
    let name = parts.join(SEPARATOR).replace(" --engine ", " --container-engine ");
    match name.strip_prefix("real ") {
        Some(rest) => format!("{engine} {rest}"),
        None => name,
    }
}

fn is_named_deterministic(name: &str) -> bool {
    name.split(SEPARATOR).any(|part| part == "deterministic")
}

/// Returns true if version 3 could have computed `checksum` for these cells of the campaign in `file`. Each cell comes with its
/// name in the baseline.
pub(super) fn has_checksum(cells: &[(&Cell, &str)], file: &Path, checksum: &str) -> bool {
    // A list of engines used to vary more slowly than a list of targets.
    let mut simulated_first = cells.to_vec();
    simulated_first.sort_by_key(|(cell, _)| !cell.plan.is_simulated());
    for cells in [cells, &simulated_first] {
        // The checksum covered a default of the campaign, but not a default of a target file.
        for is_campaign_default in [true, false] {
            let texts = cells.iter().map(|(cell, name)| {
                let is_set = is_campaign_default || is_named_deterministic(name);
                cell_text(cell, name, file, is_set && cell.plan.is_deterministic()).unwrap_or_default()
            });
            let text = format!("[{}]", Vec::from_iter(texts).join(","));
            if format!("{:08x}", crc32fast::hash(text.as_bytes())) == checksum {
                return true;
            }
        }
    }
    false
}

/// Serializes a cell as version 3 did. Returns `None` if that version could not have had such a cell.
fn cell_text(cell: &Cell, name: &str, file: &Path, is_deterministic: bool) -> Option<String> {
    let mut plan = TestPlan { engine: None, ..as_written(&cell.plan, file) };
    plan.time_limit.get_or_insert(REAL_TIME_LIMIT);
    if let Some(engine) = plan.options.remove("container-engine") {
        plan.options.insert("engine".to_owned(), engine);
    }
    if let Some(faults) = &mut plan.faults {
        let names = Vec::from_iter(faults.split(',').map(|name| match name {
            "rounds" => None,
            "mixed" => Some("rounds"),
            _ => Some(name),
        }));
        *faults = Option::<Vec<_>>::from_iter(names)?.join(",");
    }

    let text = serde_json::to_string(&Cell {
        name: name.to_owned(),
        plan,
        expect: cell.expect.clone(),
        base_of: None,
    })
    .ok()?;
    let members: BTreeMap<&str, &RawValue> = serde_json::from_str(&text).ok()?;
    let mut members = BTreeMap::from_iter(members.into_iter().map(|(key, value)| (key, value.get())));
    members.insert("mode", if cell.plan.is_simulated() { "\"sim\"" } else { "\"real\"" });
    members.extend(is_deterministic.then_some(("deterministic", "true")));
    let ordered =
        CHECKSUM_ORDER.split(' ').filter_map(|key| Some(format!("\"{key}\":{}", members.remove(key)?)));
    let ordered = Vec::from_iter(ordered).join(",");
    members.is_empty().then(|| format!("{{{ordered}}}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_starts_with_the_engine() {
        for (old, new) in [
            ("sim kv · set · kill,rounds · n3", "sim kv · set · kill,mixed · n3"),
            ("real db.yaml --engine docker · set", "native db.yaml --container-engine docker · set"),
            ("real kv · set · deterministic · fail-fast", "deterministic kv · set · fail-fast"),
        ] {
            assert_eq!(migrate_name(old), new);
        }
    }

    #[test]
    fn counts_of_runs_become_lists() {
        let known = json!({"checker": "set", "reason": "by design", "count": 2, "kinds": {"lost": 2, "stale": 1},
            "seeds": {"1": 2}});
        let metrics =
            json!({"response_rate": {"1": [1, 1, 1], "2": [1]}, "controller_delay_ms": {"1": [1.5, 1.25]}});
        let mut baseline = json!({"cells": {"real kv": {"known": [known], "metrics": metrics}}});
        migrate(&mut baseline);
        let cell = &baseline["cells"]["native kv"];
        assert_eq!(cell["known"][0]["sizes"], json!({"1": [1.0, 1.0, 0.0], "2": [0.0]}));
        assert_eq!(cell["known"][0]["kinds"]["stale"], json!({"1": [0.5, 0.5, 0.0], "2": [0.0]}));
        assert_eq!(cell["controller_delay_us"], 1250);
        assert_eq!(cell["version_3"], json!({"name": "real kv", "controller_delay_ms": {"1": [1.5, 1.25]}}));
    }

    #[test]
    fn an_impossible_count_is_not_listed() {
        let known =
            json!({"checker": "set", "reason": "r", "count": 1, "kinds": {}, "seeds": {"1": u64::MAX}});
        assert!(CountedFinding::deserialize(known).unwrap().listed(&BTreeMap::new()).is_none());
    }
}
