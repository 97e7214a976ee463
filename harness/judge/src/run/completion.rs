//! The `run` judgement, which checks that the run itself went as planned.

use ordalia_history::verdict::wording::{at, listed, node};
use ordalia_history::verdict::{Finding, Judgement, TestVerdict, Verdict, message};
use ordalia_store::record::{NodeLog, RunInfo};

use super::LIVENESS;

/// The finding kind for network links that the harness failed to heal.
pub(super) const NETWORK_NOT_HEALED: &str = "network-not-healed";

/// Judges whether the nodes ever became responsive. The verdict is never invalid, because an unresponsive node may just
/// speak a different protocol than its target declares.
pub(super) fn judge_start(info: &RunInfo) -> Judgement {
    let mut judgement = Judgement::new(Verdict::Valid);
    if !info.unresponsive.is_empty() {
        let some = if info.unresponsive.len() < usize::from(info.nodes) { "some of " } else { "" };
        let nodes = listed(info.unresponsive.iter().map(|log| node(&log.node)));
        judgement.unknown("unresponsive", message!("{some}{}: {}", NodeLog::UNRESPONSIVE, nodes));
    }
    judgement
}

/// Returns whether a run is invalid only because a node could not start after a crash, or because the cluster was
/// unavailable without that node.
pub fn is_failure_to_start(info: &RunInfo, verdict: &TestVerdict) -> bool {
    let follows_from_exit = |property: &str, finding: &Finding| {
        let has_exits = !info.deaths.is_empty() && info.deaths.iter().all(|death| death.was_starting);
        has_exits
            && (property == LIVENESS || info.deaths.iter().any(|death| death.how.kind() == finding.kind))
    };
    verdict.valid == Verdict::Invalid
        && verdict.checkers.iter().all(|(property, judgement)| {
            let mut violations =
                judgement.findings.iter().filter(|finding| finding.valid == Verdict::Invalid);
            violations
                .all(|finding| finding.kind == Finding::FIRST_START || follows_from_exit(property, finding))
        })
}

/// Judges whether the run went as planned. `is_torn` is true if the last line of its history is truncated.
pub(super) fn judge_run(info: &RunInfo, is_torn: bool) -> Judgement {
    let mut judgement = judge_start(info);
    // Ignore exits on a node whose server survived a kill. The restart launched a second instance, which is
    // expected to exit.
    for death in info.deaths.iter().filter(|death| !info.survivors.contains(&death.node)) {
        let reason =
            message!("{} exited unexpectedly: {}", node(&death.node), &death.how).with([at(death.time)]);
        if info.damaged.contains(&death.node) {
            judgement.unknown("damaged-data", message!("{}; its damaged data may be the cause", reason));
        } else {
            judgement.broken(&death.how.kind(), reason);
        }
    }
    if !info.restarts.is_empty() {
        judgement.detail("restarted_by_watchdog", info.restarts.len());
    }
    if let Some(why) = &info.ended_early {
        judgement.unknown("ended-early", format!("the run ended early: {why}"));
    }
    if is_torn {
        judgement.unknown(
            "torn-history",
            "the last line of the history is truncated because the process writing it was killed",
        );
    }

    // A complete run records its heal. If there is neither a heal nor a reason for ending early, the controller was
    // killed.
    match &info.heal {
        Some(heal) => {
            // Problems with the cluster itself are reported by the liveness judgement.
            if !heal.network_problems.is_empty() {
                let problems = listed(&heal.network_problems);
                judgement.unknown(NETWORK_NOT_HEALED, message!("after everything was healed: {}", problems));
            }
            judgement.detail("heal_ms", heal.took_ms);
        }
        None if info.has_failed_fast() => judgement.detail("failed_fast", true),
        None if info.ended_early.is_none() => {
            judgement.unknown(
                "no-end",
                "the run never finished: its controller was killed before the faults were healed",
            );
        }
        None => {}
    }
    judgement
}

#[cfg(test)]
mod tests {
    use ordalia_store::record::{ExitReason, NodeDeath};

    use super::*;

    /// Classifies a run with these exits, given whether each process was starting, and with one further violation.
    fn classify(exits: &[bool], property: &str, kind: &str) -> bool {
        let death = |was_starting: &bool| NodeDeath {
            how: ExitReason::Status(1),
            was_starting: *was_starting,
            ..NodeDeath::default()
        };
        let info = RunInfo { deaths: exits.iter().map(death).collect(), ..RunInfo::default() };
        let mut other = Judgement::new(Verdict::Valid);
        other.broken(kind, kind);
        let judgements = [("run".to_owned(), judge_run(&info, false)), (property.to_owned(), other)];
        is_failure_to_start(&info, &TestVerdict::compose(judgements.into()))
    }

    #[test]
    fn a_failure_to_start_covers_the_outage_but_no_other_violation() {
        assert!(classify(&[], LIVENESS, Finding::FIRST_START));
        assert!(classify(&[true], LIVENESS, "not-settled"));
        assert!(!classify(&[], LIVENESS, "not-settled"));
        assert!(!classify(&[false, true], LIVENESS, "not-settled"));
        assert!(!classify(&[true], "set", "lost"));
    }
}
