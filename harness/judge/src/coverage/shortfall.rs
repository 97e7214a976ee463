//! What a running test can still do to meet its requirements.

use std::collections::BTreeSet;

use ordalia_nemesis::{PossibleLeader, TimedFault};

use super::failovers::{FailoverEvidence, Leadership};
use super::faults::FaultEvidence;
use super::writes::Writes;
use super::{Coverage, Requirement};
use crate::run::Replayed;

/// The unmet requirements that a running test could still satisfy with more load or more faults.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CoverageShortfall {
    /// Whether too few operations of some type have completed.
    pub needs_load: bool,
    /// The distinct scheduled faults that were intended to satisfy an unmet requirement.
    pub faults: Vec<TimedFault>,
}

impl CoverageShortfall {
    /// Returns whether there is nothing to gain from extending the test.
    pub fn is_empty(&self) -> bool {
        !self.needs_load && self.faults.is_empty()
    }

    /// Adds the longest of some faults.
    fn add_longest<'a>(&mut self, candidates: impl IntoIterator<Item = &'a TimedFault>) {
        let longest = candidates.into_iter().max_by_key(|timed| (timed.trigger.is_none(), timed.for_ms));
        if let Some(timed) = longest
            && self.faults.iter().all(|other| other.id != timed.id)
        {
            self.faults.push(timed.clone());
        }
    }
}

/// Finds the shortfall of a running test from its coverage so far.
pub(crate) fn shortfall(
    run: &Replayed<'_>,
    leadership: &Leadership,
    coverage: &Coverage,
) -> CoverageShortfall {
    let writes = Writes::new(run);
    let faults = FaultEvidence::new(run, &writes, false);
    let failovers = FailoverEvidence::new(run.info, leadership, &faults, &writes);
    let groups = run.info.all_groups();
    // Some operation types occur only in the final phase, so more load would not help them.
    let mut invoked = BTreeSet::new();
    run.history.each(&mut |operation| _ = invoked.insert(operation.f.clone()));

    let mut shortfall = CoverageShortfall::default();
    for entry in coverage.unmet() {
        match &entry.requirement {
            Requirement::Responses(name) | Requirement::Successes(name) => {
                shortfall.needs_load |= invoked.contains(name.as_str());
            }
            // The faults of a handwritten schedule are exactly those that the user wants.
            _ if run.schedule.request.is_none() => {}
            Requirement::Fault(requested) => shortfall.add_longest(faults.candidates(requested)),
            Requirement::AnyFault => shortfall.add_longest(&run.schedule.faults),
            Requirement::TriggeredFault(name) => {
                shortfall.add_longest(run.schedule.triggered_faults(name.as_deref()))
            }
            Requirement::Failover { group, cause } => {
                for suspect in PossibleLeader::all(&groups, group.as_deref()) {
                    if failovers.count(&suspect, *cause) == 0 {
                        let removing =
                            run.schedule.faults.iter().filter(|timed| timed.removes(&suspect, &groups));
                        shortfall.add_longest(
                            removing.filter(|timed| cause.is_none() || timed.outage() == *cause),
                        );
                    }
                }
            }
            _ => {}
        }
    }
    shortfall
}
