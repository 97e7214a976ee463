//! The properties of a kind of fault.

use std::fmt;

use ordalia_history::FaultEffect;
use ordalia_node::{Assumptions, Hazard};

use crate::FaultKind;
use crate::definition::Trait;

impl FaultKind {
    /// The name on the command line, in schedules and in histories.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// What faults of this kind do, in one line.
    pub fn about(self) -> &'static str {
        self.info().about
    }

    /// The effects of faults of this kind, as the history records them.
    pub fn effects(self) -> &'static [FaultEffect] {
        self.info().effects
    }

    /// The evidence that such a fault was effective, in a few words.
    pub fn evidence(self) -> &'static str {
        self.info().evidence
    }

    /// The names of the variants of this kind, each of which can be requested alone.
    pub fn variants(self) -> impl Iterator<Item = &'static str> {
        self.info().variants.iter().map(|variant| variant.name)
    }

    /// The names of the variants that are drawn without being named.
    pub(crate) fn default_variants(self) -> impl Iterator<Item = &'static str> {
        self.info().table.iter().filter(|row| row.weight > 0).map(|row| row.variant)
    }

    /// The names of the variants of this kind, each with a description.
    pub fn described_variants(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.info().variants.iter().map(|variant| (variant.name, variant.about))
    }

    /// Whether this kind affects links. Then it needs at least two nodes that exchange messages.
    pub fn is_of_links(self) -> bool {
        self.effects().iter().any(|effect| FaultEffect::OF_LINKS.contains(effect))
    }

    /// Whether it concerns the data of nodes. Then they must store some.
    pub fn is_of_disks(self) -> bool {
        self.effects()
            .iter()
            .any(|effect| matches!(effect, FaultEffect::DisturbsDisk | FaultEffect::LosesUnsyncedData))
    }

    /// Whether it may end or pause processes. Two such faults are not drawn together, because one would hide the other.
    /// A change of the members is worth testing together with such a fault.
    pub(crate) fn stops_nodes(self) -> bool {
        let has = |effect| self.effects().contains(&effect);
        (has(FaultEffect::EndsProcess) || has(FaultEffect::Pauses)) && !has(FaultEffect::ChangesMembers)
    }

    /// Whether sweeps use this kind by default.
    pub fn is_swept(self) -> bool {
        !self.has(Trait::OnRequest)
    }

    /// Whether an algorithm with these assumptions keeps its guarantees under this fault.
    pub fn is_within(self, assumptions: &Assumptions) -> bool {
        self.info().hazards.iter().all(|hazard: &Hazard| assumptions.allow(*hazard))
    }

    pub(crate) fn has(self, wanted: Trait) -> bool {
        self.info().traits.contains(&wanted)
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_the_json() {
        for kind in FaultKind::ALL {
            assert_eq!(serde_json::to_string(&kind).unwrap(), format!("\"{kind}\""));
        }
    }

    #[test]
    fn histories_without_effects_are_read_with_those_of_the_kind() {
        for kind in FaultKind::ALL {
            let unrecorded = FaultEffect::for_unrecorded(kind.name());
            assert!(!kind.effects().is_empty(), "{kind}");
            assert!(unrecorded.is_empty() || unrecorded == kind.effects(), "{kind}");
        }
    }

    #[test]
    fn the_rows_of_a_table_are_the_variants() {
        for kind in FaultKind::ALL {
            let info = kind.info();
            let known = |name: &str| kind.variants().any(|variant| variant == name);
            let fits = |name: &str| if info.variants.is_empty() { name.is_empty() } else { known(name) };
            assert!(info.table.iter().all(|row| fits(row.variant)), "{kind}");
            let lacks_row = |variant: &&str| info.table.iter().all(|row| row.variant != *variant);
            assert_eq!(kind.variants().find(lacks_row), None, "{kind} has a variant that is never drawn");
        }
    }
}
