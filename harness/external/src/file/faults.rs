//! The tables of a target file that describe faults.

use std::collections::BTreeMap;
use std::fmt;

use ordalia_nemesis::{FaultKind, Selection};
use ordalia_runner::FilePatterns;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{Probe, Words};

/// `faults`: a list of the allowed kinds, or a table with that list as `kinds` and with the custom faults.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    pub kinds: Option<Vec<FaultKind>>,
    pub custom: BTreeMap<String, CustomSpec>,
}

/// `[faults.NAME]`.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct CustomSpec {
    pub start: Words,
    pub stop: Option<Words>,
    /// Absent if the fault `exits`.
    pub proof: Option<Probe>,
    #[serde(default)]
    pub exits: bool,
    #[serde(default)]
    #[cfg_attr(test, schemars(schema_with = "super::schema::selection"))]
    pub nodes: Selection,
}

/// The damage to its data that a system claims to detect.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct DiskSpec {
    #[cfg_attr(test, schemars(with = "Vec<String>", skip_serializing))]
    pub files: FilePatterns,
    pub damaged_nodes: Option<u16>,
}

/// What a system assumes of its file system.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct PowerLossSpec {
    /// `false` if it relies on a file system that saves names without a sync of their directory.
    pub directories: Option<bool>,
}

/// How nodes leave and join. The commands have the placeholders of that node, and as `peer_…` those of the member that is asked.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct MembershipSpec {
    pub list: Words,
    pub listed_as: String,
    pub remove: Words,
    /// Absent if a node joins by itself when it starts.
    pub add: Option<Words>,
    #[serde(default)]
    pub starts_first: bool,
    /// What is added to the command and to the environment of a node that joins.
    pub arguments: Option<Words>,
    #[serde(default)]
    pub env: BTreeMap<String, String>,
}

/// The second version.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct UpgradeSpec {
    pub command: Option<Words>,
    /// It replaces the first word of the command. If it is empty, as an option may be, there is no second version.
    pub program: Option<String>,
    pub role: Option<String>,
    #[serde(default)]
    pub downgrade: bool,
    pub version: Option<Probe>,
}

// An untagged enum would lose the lines of errors, and the names of unknown keys.
impl<'de> Deserialize<'de> for Faults {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

impl<'de> Visitor<'de> for Faults {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of kinds of fault, or tables such as [faults.NAME]")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, kinds: A) -> Result<Self, A::Error> {
        Ok(Self { kinds: Some(Vec::deserialize(SeqAccessDeserializer::new(kinds))?), ..self })
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut table: A) -> Result<Self, A::Error> {
        while let Some(name) = table.next_key::<String>()? {
            match name.as_str() {
                "kinds" => self.kinds = Some(table.next_value()?),
                _ => _ = self.custom.insert(name, table.next_value()?),
            }
        }
        Ok(self)
    }
}
