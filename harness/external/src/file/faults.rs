//! The tables of a target file that describe faults.

use std::collections::BTreeMap;
use std::fmt;

use ordalia_nemesis::{FaultKind, NodeSelection};
use ordalia_runner::FilePatterns;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{Probe, Words};

/// The `faults` setting. It is either a list of allowed fault kinds, or a table with that list under `kinds`, further
/// kinds under `add`, and one entry per custom fault.
#[derive(Debug, Default)]
pub(crate) struct Faults {
    pub kinds: Option<Vec<FaultKind>>,
    /// Further kinds that the system claims to tolerate. Unlike `kinds`, this list does not exclude the kinds it omits.
    pub add: Vec<FaultKind>,
    pub custom: BTreeMap<String, CustomSpec>,
}

impl Faults {
    /// Returns whether the file lists this kind, thereby claiming that the system tolerates it.
    pub fn lists(&self, kind: FaultKind) -> bool {
        self.kinds.iter().flatten().chain(&self.add).any(|listed| *listed == kind)
    }

    /// Returns whether the file permits this kind, either by listing it or by having no `kinds` list.
    pub fn allows(&self, kind: FaultKind) -> bool {
        self.kinds.is_none() || self.lists(kind)
    }
}

/// A custom fault, defined in a `[faults.NAME]` table.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "`kinds`, `add`, or a table that defines a custom fault")]
pub(crate) struct CustomSpec {
    pub start: Words,
    pub stop: Option<Words>,
    /// A probe that confirms the fault took effect. Omit it if `exits` is true.
    pub proof: Option<Probe>,
    #[serde(default)]
    pub exits: bool,
    #[serde(default)]
    #[cfg_attr(test, schemars(schema_with = "super::schema::selection"))]
    pub nodes: NodeSelection,
}

/// The kinds of data corruption that the system claims to detect.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub(crate) struct DiskSpec {
    #[cfg_attr(test, schemars(with = "Vec<String>", skip_serializing))]
    pub files: FilePatterns,
    pub damaged_nodes: Option<u16>,
}

/// The system's assumptions about its file system.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct PowerLossSpec {
    /// Set to `false` if the system relies on the file system to persist directory entries without an fsync
    /// of the directory.
    pub directories: Option<bool>,
}

/// How nodes leave and join the cluster. In these commands, the usual placeholders refer to the node that is
/// leaving or joining, and the `peer_…` placeholders refer to the member that receives the request.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct MembershipSpec {
    pub list: Words,
    pub listed_as: String,
    pub remove: Words,
    /// The command that adds a node to the cluster. Omit it if nodes join automatically on startup.
    pub add: Option<Words>,
    #[serde(default)]
    pub starts_first: bool,
    /// Extra command-line arguments for a node that is joining the cluster.
    pub arguments: Option<Words>,
    /// Extra environment variables for a node that is joining the cluster.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
}

/// The version to upgrade to.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct UpgradeSpec {
    pub command: Option<Words>,
    /// The new executable, which replaces the first word of the node's command. An empty value, such as an
    /// empty option, means that there is no version to upgrade to.
    pub program: Option<String>,
    pub role: Option<String>,
    #[serde(default)]
    pub downgrade: bool,
    pub version: Option<Probe>,
}

// Implemented by hand, because errors from an untagged enum omit line numbers and the names of unknown keys.
impl<'de> Deserialize<'de> for Faults {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

impl<'de> Visitor<'de> for Faults {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of fault kinds, or tables such as [faults.NAME]")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, kinds: A) -> Result<Self, A::Error> {
        Ok(Self { kinds: Some(Vec::deserialize(SeqAccessDeserializer::new(kinds))?), ..self })
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut table: A) -> Result<Self, A::Error> {
        while let Some(name) = table.next_key::<String>()? {
            match name.as_str() {
                "kinds" => self.kinds = Some(table.next_value()?),
                "add" => self.add = table.next_value()?,
                _ => _ = self.custom.insert(name, table.next_value()?),
            }
        }
        Ok(self)
    }
}
