//! The `run` judgement, which checks that the run itself went as planned.

use ordalia_history::verdict::wording::{at, listed, node};
use ordalia_history::verdict::{Judgement, Verdict, message};

use ordalia_store::record::{NodeLog, RunInfo};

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
