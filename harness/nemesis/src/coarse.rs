//! The faults of a target whose support is [coarse](crate::Support::is_coarse).

use crate::{CutMode, Fault, FaultKind, ScopeError, Unsynced};

const RESETS: &str = "reset connections; its cuts hold all packets, which is the mode `drop`";
const PARTS: &str = "keep a part of the unsynced data; its power losses lose everything";

/// Changes a drawn fault into the nearest one that is possible.
pub(crate) fn fit(fault: &mut Fault) {
    match fault {
        Fault::Partition(partition) => partition.mode = CutMode::Drop,
        Fault::PowerLoss(loss) => (loss.loses, loss.directories) = (Unsynced::Everything, Some(true)),
        _ => {}
    }
}

pub(crate) fn check(fault: &Fault) -> Result<(), ScopeError> {
    match fault {
        Fault::Partition(partition) if partition.mode != CutMode::Drop => Err(ScopeError::TooFine(RESETS)),
        Fault::PowerLoss(loss) if loss.loses != Unsynced::Everything => Err(ScopeError::TooFine(PARTS)),
        _ => Ok(()),
    }
}

pub(crate) fn check_variant(kind: FaultKind, variant: &str) -> Result<(), ScopeError> {
    match (kind, variant) {
        (FaultKind::PowerLoss, "torn" | "blocks") => Err(ScopeError::TooFine(PARTS)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use crate::{Profile, Scope, Support, generate};

    fn coarse() -> Scope {
        Scope::everything().supporting(Support { is_coarse: true, ..Support::default() })
    }

    #[test]
    fn a_schedule_is_refused_until_it_is_fitted() {
        for (faults, reason) in
            [("partition", "reset connections"), ("power-loss", "a part of the unsynced data")]
        {
            let drawn = generate(1, 3, 300_000, &Profile::parse_for(faults, &coarse()).unwrap());
            let (_, why) = coarse().check_schedule(&drawn).unwrap_err();
            assert!(why.to_string().contains(reason), "{why}");
            let fitted = coarse().fit(drawn.clone());
            assert_eq!(coarse().check_schedule(&fitted), Ok(()));
            assert_eq!(fitted.faults.len(), drawn.faults.len());
        }
    }

    #[test]
    fn torn_writes_are_refused_by_name() {
        let why = Profile::parse_for("power-loss:torn", &coarse()).unwrap_err().to_string();
        assert!(why.contains("its power losses lose everything"), "{why}");
    }
}
