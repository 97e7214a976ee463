//! Targets that are files: the examples, Maelstrom programs, installed systems in namespaces, and bad input.

mod applications;
mod bad_input;
mod blame;
mod calibration;
mod claims;
#[cfg(target_arch = "x86_64")]
mod compressed_time;
mod crash_points;
mod credentials;
mod default_workload;
mod disks_and_clocks;
mod examples;
mod existing_data;
mod failovers;
mod failure_modes;
mod fixes;
mod full_disk;
mod gossip_glomers;
mod impostors;
mod kept_clusters;
mod lock_library;
mod maelstrom;
mod operations;
mod outages;
mod overrides;
mod payloads;
mod programs;
mod redaction;
mod resolution;
mod roles;
mod searching;
mod sessions;
mod status;
mod stuck_keys;
mod survivable_faults;
mod systems;
mod versions;
mod without_faults;

use crate::support;

/// Runs a command in a new directory; expects a status, and a text in its output.
#[track_caller]
fn expect(command: &str, status: i32, text: &str) -> String {
    support::expect_in(support::results().path(), command, status, text)
}
