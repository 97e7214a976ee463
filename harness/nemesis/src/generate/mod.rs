//! Generates schedules from a seed.
//!
//! A schedule overlays one or more *mixes* of [moves](crate::moves). Each preset is a [`dense`] mix, and the listed fault kinds
//! together are a [`sparse`] one. A mix yields *bouts*, which the [`timeline`] separates by gaps and waits.

mod agenda;
pub(crate) mod dense;
mod sparse;
#[cfg(test)]
mod tests;
mod timeline;

use dense::DenseBouts;
use sparse::SparseBouts;
use timeline::lay_out;

use crate::rng::Rng;
use crate::{Profile, Schedule, Subject};

pub use agenda::Agenda;

/// Generates the faults for a load of `duration_ms` and a cluster of `nodes` nodes.
///
/// The same arguments give the same schedule, byte for byte, on every platform. Every fault is healed before the end
/// of the load. One fault in four overlaps with a second one of another kind, because many defects need two faults,
/// such as a crash during a partition. Faults that are not possible in a small cluster are left out, such as a
/// majority of two nodes or a partition of one. The schedule may then be empty.
pub fn generate(seed: u64, nodes: u16, duration_ms: u64, profile: &Profile) -> Schedule {
    generate_for(seed, &Subject::new(nodes), duration_ms, profile)
}

/// Like [`generate`], for a cluster with known groups, triggers and election timeout.
///
/// With several groups, process, clock and disk faults first draw a group, each with the same probability, so that a
/// small group is tested too. In a group of more than 5 nodes they target at most 3 nodes, or all. Half of the
/// partitions divide only the first group, because all others depend on its agreement. Damaged disks
/// affect only the first group, because they depend on a majority.
///
/// With a [pace](Profile::pace), the schedule begins with its [`Agenda`]. Without one, the system is so quick that random faults
/// usually cover the agenda, and they are replaced only if they do not. If the load is too short for the agenda, its required
/// faults are packed closely together. The schedule then [lacks a fault](Schedule::missing_faults) only if even that does not fit.
pub fn generate_for(seed: u64, subject: &Subject, duration_ms: u64, profile: &Profile) -> Schedule {
    let sparse = || SparseBouts::new(seed, subject, duration_ms, profile);
    let generate = |sparse: SparseBouts<'_>| complete(lay_out(sparse), seed, subject, duration_ms, profile);
    if profile.agenda == Agenda::Empty {
        return generate(sparse());
    }

    let planned = sparse().with_agenda();
    let request = Some(planned.request());
    if profile.pace.is_none() {
        let random = Schedule { request: request.clone(), ..generate(sparse()) };
        if planned.is_met_by(&random) && planned.has_roles_in(&random) {
            return random;
        }
    }
    let spacious = Schedule { request: request.clone(), ..generate(sparse().with_agenda()) };
    if planned.is_met_by(&spacious) {
        return spacious;
    }
    Schedule { request, ..generate(planned.packed()) }
}

/// How long a load must be, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NeededTime {
    /// For the first failover. `None` if the agenda has none.
    pub failover_ms: Option<u64>,
    /// For the faults that the verdict requires, with any seed.
    pub required_ms: u64,
    /// For the whole agenda, with any seed.
    pub agenda_ms: u64,
}

/// The time that a load needs for the agenda of a profile.
pub fn needed_ms(subject: &Subject, profile: &Profile) -> NeededTime {
    SparseBouts::new(0, subject, 0, profile).with_agenda().needed()
}

/// Overlays the faults of the sparse mix with the presets of the profile.
fn complete(
    mut faults: Vec<crate::TimedFault>,
    seed: u64,
    subject: &Subject,
    duration_ms: u64,
    profile: &Profile,
) -> Schedule {
    // Each preset has its own stream of random numbers.
    for (stream, preset) in (2..).zip(&profile.presets) {
        if let Some(mut scope) = profile.mix_scope.clone() {
            scope.claimed = preset.kinds_within(Some(&scope));
            // A wait would separate the faults of the mix from those that are meant to overlap with them.
            let is_alone = faults.is_empty() && profile.presets.len() == 1;
            let pace = profile.pace.as_ref();
            let rng = Rng::new(seed, stream);
            faults.extend(lay_out(DenseBouts::new(
                preset.mix(),
                subject,
                scope,
                pace,
                is_alone,
                duration_ms,
                rng,
            )));
        }
    }

    let mut schedule = Schedule::new(subject.size(), Some(seed), faults);

    // The first fault waits for data, whichever mix it belongs to.
    if let Some(pace) = &profile.pace
        && let Some(first) = schedule.faults.first_mut()
    {
        first.wait = Some(pace.recovery_wait());
    }
    schedule
}
