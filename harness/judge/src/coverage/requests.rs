//! Distinguishes operations that were too rare to provide evidence from operations that were tried and failed.

use ordalia_history::verdict::text::many;
use ordalia_history::verdict::{only_reads, operation_kind};
use ordalia_history::{Operation, Outcome};

use super::disturbances::Disturbances;
use super::{CoverageEntry, Requirement};
use crate::run::StreamedRun;

/// The number of failed attempts, with no fault active, after which the failures can no longer be put down to chance.
const MIN_ATTEMPTS: u64 = 50;

/// Marks an unmet requirement as failed if the clients tried often enough to meet it while no fault was active.
pub(super) fn mark_if_failed(run: &StreamedRun<'_>, disturbances: &Disturbances, entry: &mut CoverageEntry) {
    if entry.is_met() || run.info.was_overloaded() {
        return;
    }
    let count = |is_counted: &dyn Fn(&Operation) -> bool| count_undisturbed(run, disturbances, is_counted);
    match &entry.requirement {
        Requirement::Responses(name) | Requirement::Successes(name) => {
            let failures = count(&|operation| {
                let has_type = operation.f == *name || operation_kind(&operation.f, &operation.input) == name;
                has_type && !operation.received_response()
            });
            if failures >= MIN_ATTEMPTS {
                entry.fail(&format!("{} failed while no fault was active", many(failures, "attempt")));
            }
        }
        Requirement::ObservedWrite => {
            let [reads, writes] = [true, false].map(|is_read| {
                count(&|operation| {
                    let has_result = operation.outcome == Outcome::Ok || (is_read && operation.is_refused());
                    has_result && only_reads(&operation.f, &operation.input) == is_read
                })
            });
            if reads.min(writes) >= MIN_ATTEMPTS {
                entry.fail(&format!("{} saw none of {}", many(reads, "read"), many(writes, "write")));
            }
        }
        _ => {}
    }
}

/// Counts the matching client operations that started and ended in the same undisturbed period.
fn count_undisturbed(
    run: &StreamedRun<'_>,
    disturbances: &Disturbances,
    is_counted: &dyn Fn(&Operation) -> bool,
) -> u64 {
    let first_write_ms = run.info.plan.system_timing().unwrap_or_default().first_write_ms;
    let gaps = disturbances.gaps(first_write_ms.saturating_mul(1_000_000)..u64::MAX, None);
    let mut count = 0;
    run.history.each_of_clients(&mut |operation| {
        let Some(completed_ns) = operation.completed_ns else { return };
        let gap = gaps.get(gaps.partition_point(|gap| gap.end <= completed_ns));
        count += u64::from(gap.is_some_and(|gap| gap.start <= operation.invoked_ns) && is_counted(operation));
    });
    count
}
