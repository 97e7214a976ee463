//! Raft's fault model: the assumptions that it makes, and the protocol steps at which faults can be triggered.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{FaultModel, FaultTrigger, OptionInfo, Status, SystemAssumptions, TimingModel, Value};

/// The protocol steps at which a fault can be triggered.
pub const TRIGGERS: &[FaultTrigger] = &[
    FaultTrigger::ELECTION,
    FaultTrigger { name: "append", events: &["append"], in_status: Some(is_leader_with_uncommitted) },
    FaultTrigger {
        name: "snapshot",
        events: &["snapshot", "install-snapshot"],
        // Snapshots complete within one step, so a status request never observes one in progress.
        in_status: None,
    },
];

/// Returns Raft's fault model for a target that runs with `options`. `declared` lists the target's options, and
/// supplies the default for any that is not set.
///
/// Raft is safe under all message and clock faults (§5.4), except for lease reads, which assume that clocks run at
/// about the same rate (Ongaro's dissertation §6.4.1).
pub fn fault_model(options: &BTreeMap<String, String>, declared: &[OptionInfo]) -> FaultModel {
    let value = |name: &str| {
        let default = declared.iter().find(|info| info.name == name).map(|info| info.default);
        options.get(name).map(String::as_str).or(default).unwrap_or_default()
    };
    let clocks = if value("reads") == "lease" { TimingModel::Bounded } else { TimingModel::Any };
    FaultModel {
        has_terms: true,
        needs_all_disks: false,
        assumes: SystemAssumptions { clocks, ..SystemAssumptions::ASYNCHRONOUS },
        triggers: TRIGGERS,
        election_timeout: value("election-timeout-ms").parse().ok().map(Duration::from_millis),
    }
}

fn is_leader_with_uncommitted(status: &Status) -> bool {
    let index = |name: &str| status.fields.get(name).and_then(Value::as_u64);
    let uncommitted =
        index("last_index").zip(index("commit_index")).is_some_and(|(last, commit)| last > commit);
    status.is_leader() && uncommitted
}

#[cfg(test)]
mod tests {
    use ordalia_node::FailureMode;

    use super::*;
    use crate::options::INFO;

    #[test]
    fn only_leases_depend_on_clocks() {
        let allows = |reads: &str| {
            let options = BTreeMap::from([("reads".to_owned(), reads.to_owned())]);
            fault_model(&options, INFO).assumes.allow(FailureMode::Clock)
        };
        assert!(allows("read-index") && !allows("lease"));
        let default = fault_model(&BTreeMap::new(), INFO);
        assert_eq!(default.assumes, SystemAssumptions::ASYNCHRONOUS);
        assert_eq!(default.election_timeout, Some(Duration::from_millis(300)));
    }

    #[test]
    fn append_trigger_matches_leader_with_uncommitted_entries() {
        let status = |role: &str, last: u64, committed: u64| {
            let fields = [("last_index", last), ("commit_index", committed)];
            let fields = fields.map(|(name, index)| (name.to_owned(), index.into())).into();
            Status { role: role.into(), fields, ..Status::default() }
        };
        assert!(is_leader_with_uncommitted(&status("leader", 10, 9)));
        assert!(!is_leader_with_uncommitted(&status("leader", 9, 9)));
        assert!(!is_leader_with_uncommitted(&status("follower", 9, 7)));
    }
}
