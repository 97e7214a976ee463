//! Generates schedules from a seed.

mod episodes;
mod late;
#[cfg(test)]
mod tests;

use episodes::Episodes;

use crate::rng::Rng;
use crate::{Profile, Schedule, Subject};

/// The stream of random numbers for late messages. The episodes and the presets have the first ones.
const LATE_STREAM: u64 = 100;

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
/// partitions divide only the first group, because all others depend on its agreement. Damaged disks and presets
/// affect only the first group, because they depend on a majority.
pub fn generate_for(seed: u64, subject: &Subject, duration_ms: u64, profile: &Profile) -> Schedule {
    let groups = subject.members();
    let first_group = groups.first().map_or(&[][..], Vec::as_slice);
    let mut faults = Episodes::new(seed, subject, duration_ms, profile).generate();

    // Late messages and presets are timed by elections. Each has its own stream of random numbers, which the
    // episodes do not use.
    if subject.has_leader()
        && let Some(timeout) = subject.election_timeout
    {
        if profile.is_swept {
            late::await_receivers(&mut faults, subject, duration_ms, &mut Rng::new(seed, LATE_STREAM));
        }
        for (stream, preset) in (2..).zip(&profile.presets) {
            faults.extend(preset.faults(first_group, duration_ms, timeout, &mut Rng::new(seed, stream)));
        }
    }

    let nodes = groups.iter().map(Vec::len).sum::<usize>();
    Schedule::new(u16::try_from(nodes).unwrap_or(u16::MAX), Some(seed), faults)
}
