//! The evidence that injectors record about a fault. All engines write these types, and the judge and reports read
//! them.

pub(crate) mod disk;
pub(crate) mod item;
pub(crate) mod process;

use std::fmt;

use ordalia_node::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use self::disk::LostData;
use self::item::EvidenceItem;
use crate::{CrashPointHit, RecoveryWaitOutcome};

/// The evidence in one fault record, which is empty by default.
///
/// It is stored as one object, or as an array if it was collected from several nodes or steps. Any JSON value can be
/// loaded, because whatever this version does not recognize becomes [`EvidenceItem::Unknown`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Evidence {
    items: Vec<EvidenceItem>,
    /// Whether to serialize as an array even if there is only one item.
    is_array: bool,
}

impl Evidence {
    /// Returns true if nothing was recorded.
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns the items in the order in which they were recorded.
    pub fn items(&self) -> &[EvidenceItem] {
        &self.items
    }

    /// Concatenates the evidence from several nodes or steps.
    pub fn concat(parts: impl IntoIterator<Item = Self>) -> Self {
        let items = Vec::from_iter(parts.into_iter().flat_map(|part| part.items));
        Self { is_array: !items.is_empty(), items }
    }

    /// Returns the outcome of the wait for recovery that preceded the fault. Only a fault's first record has one.
    pub fn recovery_wait(&self) -> Option<RecoveryWaitOutcome> {
        self.items.iter().find_map(|item| match item {
            EvidenceItem::RecoveryWait(wait) => Some(*wait),
            _ => None,
        })
    }

    /// Returns whether the fault's [`HealTrigger`](crate::HealTrigger) fired. Only the `heal` record of a fault with
    /// such a trigger has this evidence.
    pub fn trigger_fired(&self) -> Option<bool> {
        self.items.iter().find_map(|item| match item {
            EvidenceItem::HealTrigger { trigger_fired, .. } => Some(*trigger_fired),
            _ => None,
        })
    }

    /// Returns the node that fired the fault's [`HealTrigger`](crate::HealTrigger).
    pub fn trigger_node(&self) -> Option<NodeId> {
        self.items.iter().find_map(|item| match item {
            EvidenceItem::HealTrigger { trigger_node, .. } => *trigger_node,
            _ => None,
        })
    }

    /// Returns the result of a crash fault for each of its nodes, including those that reached no crash point.
    pub fn crash_points(&self) -> impl Iterator<Item = CrashPointHit> {
        self.items.iter().filter_map(|item| match item {
            EvidenceItem::CrashPoint(hit) => Some(hit.clone()),
            _ => None,
        })
    }

    /// Returns true if this is the result of a crash fault in which no node reached its crash point.
    pub fn has_missed_crash_point(&self) -> bool {
        self.crash_points().map(|hit| hit.point.is_some()).max() == Some(false)
    }

    /// Returns the unsynced data that each node lost.
    pub fn data_losses(&self) -> impl Iterator<Item = (NodeId, &LostData)> {
        self.items.iter().filter_map(|item| match item {
            EvidenceItem::DataLoss { node, lost } => Some((*node, lost.as_ref())),
            _ => None,
        })
    }

    /// Returns true if a node was restarted because it had not clearly recovered from a transient disk error.
    pub fn has_restart_after_disk_error(&self) -> bool {
        self.items.iter().any(|item| matches!(item, EvidenceItem::Syscalls { restarted: Some(true), .. }))
    }

    /// Returns the stored form, for display.
    pub fn to_json(&self) -> Value {
        let to_json = |item| serde_json::to_value(item).expect("the maps in evidence have string keys");
        match self.items.as_slice() {
            [] => Value::Null,
            [item] if !self.is_array => to_json(item),
            items => items.iter().map(to_json).collect(),
        }
    }

    fn from_json(json: Value) -> Self {
        let parse = |json: Value| EvidenceItem::deserialize(&json).unwrap_or(EvidenceItem::Unknown(json));
        match json {
            Value::Null => Self::default(),
            Value::Array(items) => Self::concat(items.into_iter().map(|item| parse(item).into())),
            item => parse(item).into(),
        }
    }
}

impl From<EvidenceItem> for Evidence {
    fn from(item: EvidenceItem) -> Self {
        Self { items: vec![item], is_array: false }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_json().fmt(f)
    }
}

// Convert through `Value`, so that the derived serde code for the items is compiled once, here, instead of in every
// crate that handles fault records.
impl Serialize for Evidence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_json().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Evidence {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Value::deserialize(deserializer).map(Self::from_json)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::mem::discriminant;

    use serde_json::json;

    use super::*;

    /// One stored item per variant of [`EvidenceItem`].
    const SAMPLES: &str = r#"[
        {"waited_until_ns": 5, "has_recovered": true},
        {"trigger_fired": true, "trigger_node": "n2"},
        {"restarted": ["n1"]},
        {"node": "n1", "left_alone": "is down"},
        {"node": "n1", "pid": 7, "incarnation": 2},
        {"node": "n1", "pid": 7, "exit": {"signal": "SIGKILL", "asked": true}, "forced": true, "took_us": 9},
        {"node": "n1", "pid": 7, "state": "T", "threads": 3, "took_us": 9},
        {"node": "n1", "answered": 2},
        {"node": "n1", "version": "new", "program": "./server"},
        {"node": "n1", "version": "new", "from": "1.0", "to": "1.1"},
        {"removed_and_added": ["n1"], "still_absent": []},
        {"node": "n1", "calls": 1, "since_error": {"elapsed_ms": 4, "syncs": 0}, "restarted": true},
        {"node": "n1", "point": null},
        {"node": "n1", "lost": {"bytes": 4, "files": 1, "torn": 0, "names": 0, "writes_seen": 1, "kept": ["a"]}},
        {"node": "n1", "damaged": {}},
        {"node": "n1", "refused": true, "repaired": false},
        {"node": "n1", "before": "0", "after": "1"},
        {"node": "n1", "stopped": true},
        {"node": "n1", "exit": null},
        {"links": 2, "rule": {"loss": 0.5}},
        {"kind": "cut", "delivered": 0, "offered": 3, "links": [
            {"link": "n1→n2", "delivered_before": 1, "delivered_after": 1, "dropped": 3, "duplicated": 0, "reordered": 0}
        ]},
        {"packets_passed": 0, "packets_dropped": 3, "links": [{"link": "n1→n2", "passed": 0, "dropped": 3}]},
        {"packets_held": 3},
        {"no_longer_reached": ["n1→n2"]},
        {"sent_bytes": 10, "resets": 1},
        {"messages_affected": 3, "held_types": ["vote"]},
        {"writes_slowed": 3},
        {"from_a_later_version": 1}
    ]"#;

    fn load(json: &Value) -> Evidence {
        Evidence::deserialize(json).unwrap()
    }

    #[test]
    fn each_item_loads_as_a_distinct_variant_and_round_trips() {
        let samples: Value = serde_json::from_str(SAMPLES).unwrap();
        let evidence = load(&samples);
        let variants: HashSet<_> = evidence.items().iter().map(discriminant).collect();
        assert_eq!(variants.len(), evidence.items().len(), "{evidence:#?}");
        assert_eq!(json!(evidence), samples);
    }

    #[test]
    fn any_json_value_round_trips() {
        let item = json!({"trigger_fired": false});
        for json in
            [Value::Null, json!([item]), item, json!(7), json!([null, "a"]), json!({"node": 1, "lost": 2})]
        {
            assert_eq!(json!(load(&json)), json);
        }
    }

    #[test]
    fn unknown_fields_are_ignored_and_missing_counts_are_zero() {
        let evidence = load(&json!([{"node": "n1", "lost": {"bytes": 4, "new": 1}, "newer": 2}]));
        let expected = LostData { bytes: 4, ..LostData::default() };
        assert_eq!(Vec::from_iter(evidence.data_losses()), [(NodeId::new(1), &expected)]);
    }
}
