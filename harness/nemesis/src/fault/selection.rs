//! How process faults select their nodes.

use serde::Deserialize;

use crate::fault::definition::Variant;

/// How a process fault selects its nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeSelection {
    /// One node.
    #[default]
    One,
    /// Fewer than half of the nodes.
    Minority,
    /// A bare majority.
    Majority,
    /// All nodes.
    All,
    /// The leader when the fault begins.
    Leader,
}

/// The variants shared by process faults, one per [`NodeSelection`].
pub(crate) const VARIANTS: [Variant; 5] = [
    Variant::new("one", 1, "one random node"),
    Variant::new("minority", 3, "a random minority of the nodes"),
    Variant::new("majority", 3, "a bare majority of the nodes"),
    Variant::new("all", 1, "all nodes at once"),
    Variant { leader: true, ..Variant::new("leader", 1, "the current leader") },
];

impl NodeSelection {
    /// All selections.
    pub const ALL: [Self; 5] = [Self::One, Self::Minority, Self::Majority, Self::All, Self::Leader];

    /// Returns the name of the corresponding fault variant.
    pub fn name(self) -> &'static str {
        match self {
            Self::One => "one",
            Self::Minority => "minority",
            Self::Majority => "majority",
            Self::All => "all",
            Self::Leader => "leader",
        }
    }

    /// Returns the selection for a variant name.
    pub(crate) fn named(variant: &str) -> Self {
        Self::ALL
            .into_iter()
            .find(|selection| selection.name() == variant)
            .expect("the variant names a node selection")
    }
}
