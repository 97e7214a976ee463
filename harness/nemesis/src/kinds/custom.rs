//! Faults that a target defines itself, with commands: a compaction, a failover, a failpoint.

use ordalia_history::FaultEffect;
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, Trait, weighted};
use crate::label::targets_label;
use crate::selection::NodeSelection;
use crate::{Injection, Roles, Targets};

/// Starts a target-defined fault. Healing stops it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Custom {
    /// The name that the target gives to the fault.
    pub name: String,
    /// The nodes for which it is started.
    pub targets: Targets,
}

/// What the nemesis knows about a fault that a target defines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CustomKind {
    /// The name in lists of faults, in schedules and in histories.
    pub name: String,
    /// How the fault's nodes are selected.
    pub selection: NodeSelection,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "custom",
    about: "injects the faults defined in the target file's [faults.NAME] tables; pass NAME to select \
         just one",
    evidence: "a `proof` check that passes after `start`, with different output than before",
    effects: &[FaultEffect::Custom],
    hazards: &[],
    traits: &[Trait::OnRequest, Trait::Declared],
    variants: &[],
    table: &[weighted("", 1, 300, 2500)],
    draw: |_, draw| {
        let CustomKind { name, selection } = draw.custom_kind();
        Custom { name, targets: draw.targets_in(0, selection) }.into()
    },
};

impl Definition for Custom {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(|nodes| Injection::Custom { name: self.name.clone(), nodes })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        format!("{} {}", self.name, targets_label(&self.targets, resolved))
    }
}
