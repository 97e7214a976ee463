//! The fault variants that an engine supports. Real processes and the built-in simulator support all of them.

use crate::{CutMode, Fault, FaultKind, UnsupportedFaultError, UnsyncedDataLoss};

/// The partition and power-loss variants that an engine can inject. The default includes all of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SupportedFaultVariants {
    /// The supported cut modes. The first is substituted for any unsupported mode.
    pub cuts: Vec<CutMode>,
    /// The supported kinds of data loss. The first is substituted for any unsupported kind.
    pub losses: Vec<UnsyncedDataLoss>,
    /// Whether every power loss also discards unsynced directory entries.
    pub always_loses_names: bool,
}

impl Default for SupportedFaultVariants {
    fn default() -> Self {
        Self {
            cuts: vec![CutMode::Drop, CutMode::Reject],
            losses: vec![
                UnsyncedDataLoss::Everything,
                UnsyncedDataLoss::Suffix,
                UnsyncedDataLoss::Torn,
                UnsyncedDataLoss::Blocks,
                UnsyncedDataLoss::Growth,
            ],
            always_loses_names: false,
        }
    }
}

impl SupportedFaultVariants {
    /// Keeps only the variants that `other` also supports.
    pub(crate) fn intersect(&mut self, other: &Self) {
        self.cuts.retain(|mode| other.cuts.contains(mode));
        self.losses.retain(|loss| other.losses.contains(loss));
        self.always_loses_names |= other.always_loses_names;
    }

    /// Converts a generated fault into a supported one.
    pub(crate) fn fit(&self, fault: &mut Fault) {
        match fault {
            Fault::Partition(partition) if self.check_cut(partition.mode).is_err() => {
                replace_unless_among(&mut partition.mode, &self.cuts);
            }
            Fault::PowerLoss(loss) => {
                replace_unless_among(&mut loss.loses, &self.losses);
                if self.always_loses_names {
                    loss.directories = Some(true);
                }
            }
            _ => {}
        }
    }

    /// Checks that a fault from a recorded schedule is supported.
    pub(crate) fn check(&self, fault: &Fault) -> Result<(), UnsupportedFaultError> {
        match fault {
            Fault::Partition(partition) => self.check_cut(partition.mode),
            Fault::PowerLoss(loss) => self.check_loss(loss.loses),
            _ => Ok(()),
        }
    }

    /// Checks that a variant requested by name is supported.
    pub(crate) fn check_name(&self, kind: FaultKind, variant: &str) -> Result<(), UnsupportedFaultError> {
        match (kind, variant) {
            (FaultKind::PowerLoss, "torn") => self.check_loss(UnsyncedDataLoss::Torn),
            (FaultKind::PowerLoss, "blocks") => self.check_loss(UnsyncedDataLoss::Blocks),
            (FaultKind::PowerLoss, "growth") => self.check_loss(UnsyncedDataLoss::Growth),
            _ => Ok(()),
        }
    }

    fn check_cut(&self, mode: CutMode) -> Result<(), UnsupportedFaultError> {
        if self.cuts.contains(&mode.for_packets()) {
            return Ok(());
        }
        Err(UnsupportedFaultError::UnsupportedVariant(match mode.for_packets() {
            CutMode::Reject => "reset connections; its partitions hold all packets (`drop` mode)",
            _ => "hold packets; its partitions reset connections (`reject` mode)",
        }))
    }

    fn check_loss(&self, loss: UnsyncedDataLoss) -> Result<(), UnsupportedFaultError> {
        if self.losses.contains(&loss) {
            return Ok(());
        }
        Err(UnsupportedFaultError::UnsupportedVariant(match self.losses[..] {
            [UnsyncedDataLoss::Everything] => {
                "keep part of the unsynced data; a power loss always discards all of it"
            }
            _ => "discard this part of the unsynced data",
        }))
    }
}

fn replace_unless_among<T: Copy + PartialEq>(value: &mut T, supported: &[T]) {
    if !supported.contains(value)
        && let Some(first) = supported.first()
    {
        *value = *first;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AllowedFaults, FaultCapabilities, FaultSelection, generate};

    fn limited() -> AllowedFaults {
        let variants = SupportedFaultVariants {
            cuts: vec![CutMode::Drop],
            losses: vec![UnsyncedDataLoss::Everything],
            always_loses_names: true,
        };
        AllowedFaults::everything().supporting(FaultCapabilities { variants, ..FaultCapabilities::default() })
    }

    #[test]
    fn fit_replaces_unsupported_variants() {
        for (faults, reason) in
            [("partition", "reset connections"), ("power-loss", "keep part of the unsynced data")]
        {
            let generated = generate(1, 3, 300_000, &FaultSelection::parse_for(faults, &limited()).unwrap());
            let (_, why) = limited().check_schedule(&generated).unwrap_err();
            assert!(why.to_string().contains(reason), "{why}");
            let fitted = limited().fit(generated.clone());
            assert_eq!(limited().check_schedule(&fitted), Ok(()));
            assert_eq!(fitted.faults.len(), generated.faults.len());
        }
    }

    #[test]
    fn unsupported_variant_is_rejected_by_name() {
        let why = FaultSelection::parse_for("power-loss:torn", &limited()).unwrap_err().to_string();
        assert!(why.contains("a power loss always discards all of it"), "{why}");
    }
}
