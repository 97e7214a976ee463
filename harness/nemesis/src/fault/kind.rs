//! Accessors for the properties of a fault kind.

use std::fmt;

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, SystemAssumptions};

use crate::FaultKind;
use crate::fault::definition::Trait;

impl FaultKind {
    /// Returns the name used on the command line, in schedules and in histories.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// Returns a one-line description of this fault kind.
    pub fn about(self) -> &'static str {
        self.info().about
    }

    /// Returns this fault kind's effects, as recorded in the history.
    pub fn effects(self) -> &'static [FaultEffect] {
        self.info().effects
    }

    /// Returns a short noun phrase that describes the evidence that the fault took effect.
    pub fn evidence(self) -> &'static str {
        self.info().evidence
    }

    /// Iterates over the names of this kind's variants, each of which can be requested individually.
    pub fn variants(self) -> impl Iterator<Item = &'static str> {
        self.info().variants.iter().map(|variant| variant.name)
    }

    /// Returns the names of the variants that are sampled by default.
    pub(crate) fn default_variants(self) -> impl Iterator<Item = &'static str> {
        self.info().table.iter().filter(|row| row.weight > 0).map(|row| row.variant)
    }

    /// Iterates over the names and descriptions of this kind's variants.
    pub fn described_variants(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.info().variants.iter().map(|variant| (variant.name, variant.about))
    }

    /// Returns true if this kind affects links, and so requires at least two nodes that exchange messages.
    pub fn is_of_links(self) -> bool {
        self.effects().iter().any(|effect| FaultEffect::OF_LINKS.contains(effect))
    }

    /// Returns true if this kind affects stored data, and so requires nodes with persistent state.
    pub fn is_of_disks(self) -> bool {
        self.effects()
            .iter()
            .any(|effect| matches!(effect, FaultEffect::DisturbsDisk | FaultEffect::LosesUnsyncedData))
    }

    /// Whether this kind may terminate or pause processes. The generator avoids overlapping two such faults, because
    /// one would mask the other. Membership changes are exempt, because overlapping them with kills and pauses is a
    /// useful test.
    pub(crate) fn stops_nodes(self) -> bool {
        let has = |effect| self.effects().contains(&effect);
        (has(FaultEffect::EndsProcess) || has(FaultEffect::Pauses)) && !has(FaultEffect::ChangesMembers)
    }

    /// Returns true if sweeps (simulations of many seeds) use this kind by default.
    pub fn is_swept(self) -> bool {
        !self.has(Trait::OnRequest)
    }

    /// Returns true if an algorithm with these assumptions tolerates this fault kind.
    pub fn is_within(self, assumptions: &SystemAssumptions) -> bool {
        self.info().hazards.iter().all(|hazard: &FailureMode| assumptions.allow(*hazard))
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
    fn names_match_json() {
        for kind in FaultKind::ALL {
            assert_eq!(serde_json::to_string(&kind).unwrap(), format!("\"{kind}\""));
        }
    }

    #[test]
    fn fallback_effects_match_each_kind() {
        for kind in FaultKind::ALL {
            let unrecorded = FaultEffect::for_unrecorded(kind.name());
            assert!(!kind.effects().is_empty(), "{kind}");
            assert!(unrecorded.is_empty() || unrecorded == kind.effects(), "{kind}");
        }
    }

    #[test]
    fn table_rows_match_variants() {
        for kind in FaultKind::ALL {
            let info = kind.info();
            let known = |name: &str| kind.variants().any(|variant| variant == name);
            let fits = |name: &str| if info.variants.is_empty() { name.is_empty() } else { known(name) };
            assert!(info.table.iter().all(|row| fits(row.variant)), "{kind}");
            let lacks_row = |variant: &&str| info.table.iter().all(|row| row.variant != *variant);
            assert_eq!(kind.variants().find(lacks_row), None, "{kind} has a variant that is never sampled");
        }
    }
}
