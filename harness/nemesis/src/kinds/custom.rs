//! Faults that a target defines with its own commands, such as a compaction, a failover or a failpoint.

use ordalia_history::FaultEffect;
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Trait, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::NodeSelection;
use crate::{Fault, Injection, Roles, Targets};

/// Starts a target-defined fault. Healing stops it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Custom {
    /// The fault's target-defined name.
    pub name: String,
    /// The nodes to apply the fault to.
    pub targets: Targets,
    /// For a fault that is an [event](CustomKind::is_event), how many more times to run it in quick succession after it
    /// first takes effect.
    #[serde(default, skip_serializing_if = "crate::fault::parts::is_zero")]
    pub repeats: u64,
}

impl Custom {
    /// The value of `repeats` when an event runs in a burst. Repeating helps because many bugs appear only when a later
    /// operation undoes an earlier one, such as moving a shard back.
    pub(crate) const BURST_REPEATS: u64 = 6;
}

/// The definition of a custom fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CustomKind {
    /// The name used in `--faults`, in schedules and in histories.
    pub name: String,
    /// How the fault's nodes are selected.
    pub selection: NodeSelection,
    /// Whether the fault is a one-off event, such as a compaction, rather than an ongoing condition or a process exit.
    pub is_event: bool,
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
    sample: |_, sampler| {
        let CustomKind { name, selection, is_event } = sampler.custom_kind();
        let repeats = if is_event && sampler.repeats_events { Custom::BURST_REPEATS } else { 0 };
        Custom { name, targets: sampler.targets_in(0, selection), repeats }.into()
    },
};

impl Definition for Custom {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let nodes = self.targets.resolve(roles)?;
        Some(Injection::Custom { name: self.name.clone(), nodes, repeats: self.repeats })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let burst = if self.repeats > 0 { ", in a burst" } else { "" };
        format!("{} {}{burst}", self.name, targets_label(&self.targets, resolved))
    }

    fn simpler(&self) -> Vec<Fault> {
        if self.repeats == 0 { Vec::new() } else { vec![Self { repeats: 0, ..self.clone() }.into()] }
    }
}
