//! Whether the run itself went as planned.

use ordalia_verdict::wording::{at, node};
use ordalia_verdict::{Judgement, Verdict, message};

use crate::RunInfo;

/// Judges the run itself. `is_torn`: the last line of its history is cut off.
pub(super) fn judge_run(info: &RunInfo, is_torn: bool) -> Judgement {
    let mut judgement = Judgement::new(Verdict::Valid);
    for death in &info.deaths {
        let reason = message!("{} ended by itself: {}", node(&death.node), &death.how).with([at(death.time)]);
        judgement.broken(cause(&death.how), reason);
    }
    if let Some(why) = &info.ended_early {
        judgement.unknown("ended-early", format!("the run ended early: {why}"));
    }
    if is_torn {
        judgement.unknown("torn-history", "the last line of the history is torn: its writer was killed");
    }
    match &info.heal {
        Some(heal) => {
            // If liveness is judged, problems of the cluster are reported there.
            let problems = heal.problems.iter().filter(|_| info.liveness_ms.is_none());
            for problem in problems.chain(&heal.network_problems) {
                judgement.unknown("not-healed", format!("after everything was healed: {problem}"));
            }
            judgement.detail("heal_ms", heal.took_ms);
        }
        None if info.ended_early.is_none() => {
            judgement.unknown(
                "no-end",
                "the run has no end: its controller was killed before the faults were healed",
            );
        }
        None => {}
    }
    judgement
}

/// Why a process ended, without details that differ between runs: `it panicked at src/node.rs:12:5`.
fn cause(how: &str) -> &str {
    how.split_once(": ").map_or(how, |(cause, _)| cause)
}
