//! Generates schedules from a seed.
//!
//! Faults are generated in *bursts*: groups of faults that overlap or follow each other closely. The [`timeline`]
//! places the bursts from one source in sequence, separated by gaps. A schedule overlays these sources:
//!
//! - [`sparse`], for the fault kinds listed in `--faults`. It starts with the guaranteed faults, the [`agenda`].
//! - [`preset_bursts`], once per preset. Its bursts are built from [moves](crate::moves).
//! - [`rounds`], for the `rounds` preset.
//!
//! In a [randomized](FaultSelection::is_randomized) test, [`episodes`] follow the agenda, and continuous [`background`] faults
//! may accompany them.

mod agenda;
mod background;
mod budget;
mod episodes;
pub(crate) mod group_fault;
pub(crate) mod interactive;
mod pacing;
pub(crate) mod preset_bursts;
pub(crate) mod presets;
pub(crate) mod rng;
mod rounds;
pub(crate) mod sampler;
pub(crate) mod selection;
pub(crate) mod shuffle_bag;
mod sparse;
pub(crate) mod table;
#[cfg(test)]
mod tests;
mod timeline;

use preset_bursts::PresetBursts;
use rounds::RoundBursts;
use sparse::SparseBursts;
use timeline::lay_out;

use crate::generate::rng::Rng;
use crate::{ClusterUnderTest, FaultSelection, Preset, Schedule};

pub use agenda::GuaranteedFaults;
pub use episodes::{FirstEpisodes, UnknownTimes};

/// Generates a schedule for a load phase of `duration_ms` and a cluster of `nodes` nodes.
///
/// The same arguments produce a byte-identical schedule on every platform. Every fault is healed before the
/// load phase ends. One fault in four overlaps with a fault of another kind, because many bugs require two
/// faults, such as a crash during a partition. Faults that are impossible in a small cluster are omitted,
/// such as targeting a majority of two nodes or partitioning a single node, so the schedule may be empty.
pub fn generate(seed: u64, nodes: u16, duration_ms: u64, selection: &FaultSelection) -> Schedule {
    generate_for(seed, &ClusterUnderTest::new(nodes), duration_ms, selection)
}

/// Like [`generate`], but for a cluster with known groups, triggers and election timeout.
///
/// If there are several groups, process, clock and disk faults first pick a group uniformly at random, so
/// that small groups are also tested. In a group of more than 5 nodes, they target either all nodes or at
/// most 3. Half of the partitions split only the first group, because the others depend on its consensus.
/// Disk corruption affects only the first group, because tolerating it requires a majority.
///
/// If the [timing](FaultSelection::timing) is set, the schedule starts with its [`GuaranteedFaults`]. Otherwise the
/// system is assumed to be fast enough that random faults usually include them, so a purely random schedule is tried
/// first. If the load phase is too short, the required faults are packed closely together, and a fault is
/// [omitted](Schedule::missing_faults) only if it still does not fit.
pub fn generate_for(
    seed: u64,
    cluster: &ClusterUnderTest,
    duration_ms: u64,
    selection: &FaultSelection,
) -> Schedule {
    let Some((foreground, background)) = background::split(selection) else {
        return generate_foreground(seed, cluster, duration_ms, selection);
    };
    let Schedule { mut faults, mut request, .. } =
        generate_foreground(seed, cluster, duration_ms, &foreground);
    let added = background::accompany(&faults, seed, cluster, duration_ms, &background);
    faults.extend(added);
    if let Some(request) = &mut request {
        request.faults.extend(SparseBursts::new(seed, cluster, duration_ms, &background).request().faults);
    }
    Schedule { request, ..into_schedule(faults, seed, cluster, selection) }
}

fn generate_foreground(
    seed: u64,
    cluster: &ClusterUnderTest,
    duration_ms: u64,
    selection: &FaultSelection,
) -> Schedule {
    let sparse = || SparseBursts::new(seed, cluster, duration_ms, selection);
    let generate =
        |sparse: SparseBursts<'_>| complete(lay_out(sparse), seed, cluster, duration_ms, selection);
    if selection.agenda == GuaranteedFaults::Empty {
        return generate(sparse());
    }

    let planned = sparse().with_agenda();
    let request = Some(planned.request());
    // The failover of a preset is left to chance, so it plays no part in choosing among the schedules.
    let presets_need_failover = planned.presets_need_failover();
    let with_failover = |mut schedule: Schedule| {
        if let Some(request) = schedule.request.as_mut().filter(|_| presets_need_failover) {
            request.failovers.push(None);
        }
        schedule
    };

    // Use the first schedule that contains the required faults. Try purely random faults, then the agenda with normal
    // gaps, and finally the agenda packed closely together.
    if selection.timing.is_none() && !selection.has_episodes() {
        let random = Schedule { request: request.clone(), ..generate(sparse()) };
        if planned.is_met_by(&random) && planned.is_group_coverage_met_by(&random) {
            return with_failover(random);
        }
    }
    let spacious = Schedule { request: request.clone(), ..generate(sparse().with_agenda()) };
    if planned.is_met_by(&spacious) {
        return with_failover(spacious);
    }
    with_failover(Schedule { request, ..generate(planned.packed()) })
}

/// The minimum duration of the load phase, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequiredLoadTime {
    /// The time needed for the first failover, or `None` if no failover is required.
    pub failover_ms: Option<u64>,
    /// The time needed for the faults that the verdict requires, with any seed.
    pub required_ms: u64,
    /// The time needed for all [guaranteed faults](GuaranteedFaults), with any seed.
    pub agenda_ms: u64,
}

/// Returns the load duration that a selection's guaranteed faults require.
pub fn needed_ms(cluster: &ClusterUnderTest, selection: &FaultSelection) -> RequiredLoadTime {
    let foreground = background::split(selection).map(|(foreground, _)| foreground);
    SparseBursts::new(0, cluster, 0, foreground.as_ref().unwrap_or(selection))
        .with_agenda()
        .required_load_time()
}

/// Builds a schedule from `faults` and the selection's presets.
fn complete(
    mut faults: Vec<crate::TimedFault>,
    seed: u64,
    cluster: &ClusterUnderTest,
    duration_ms: u64,
    selection: &FaultSelection,
) -> Schedule {
    // Each preset has its own RNG stream.
    for (stream, preset) in (2..).zip(&selection.presets) {
        if let Some(mut allowed) = selection.allowed_in_presets.clone() {
            allowed.claimed = preset.kinds_within(Some(&allowed));
            // Let a preset wait for recovery only if it is the only source of faults. Otherwise, the waits would
            // separate its faults from those that they should overlap.
            let is_alone = faults.is_empty() && selection.presets.len() == 1;
            let timing = selection.timing.as_ref();
            let rng = Rng::new(seed, stream);
            let definition = preset.definition_for(timing);
            faults.extend(match preset {
                Preset::Rounds => {
                    lay_out(RoundBursts::new(cluster, allowed, timing, is_alone, duration_ms, rng))
                }
                _ => lay_out(PresetBursts::new(
                    definition,
                    cluster,
                    allowed,
                    timing,
                    is_alone,
                    duration_ms,
                    rng,
                )),
            });
        }
    }
    into_schedule(faults, seed, cluster, selection)
}

fn into_schedule(
    faults: Vec<crate::TimedFault>,
    seed: u64,
    cluster: &ClusterUnderTest,
    selection: &FaultSelection,
) -> Schedule {
    let mut schedule = Schedule::new(cluster.size(), Some(seed), faults);

    // The first fault waits for the first write, whichever source it came from.
    if let Some(timing) = &selection.timing
        && let Some(first) = schedule.faults.first_mut()
    {
        first.wait = Some(timing.recovery_wait());
    }
    schedule
}
