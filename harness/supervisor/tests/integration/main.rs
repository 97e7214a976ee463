//! Real programs under a supervisor.

#![allow(clippy::unwrap_used, reason = "the lint does not recognise the helpers of tests")]

#[cfg(target_arch = "x86_64")]
mod clocks;
#[cfg(target_arch = "x86_64")]
mod compression;
mod crash_points;
#[cfg(target_arch = "x86_64")]
mod deadlines;
mod disks;
mod durability;
#[cfg(target_arch = "x86_64")]
mod file_times;
mod hidden_writes;
mod machine;
mod names;
mod real_disk;
mod rejected_calls;
mod signals;
mod space;
mod sqlite;
mod stalls;
mod sync_errors;
#[cfg(target_arch = "x86_64")]
mod timed_waits;
mod transient;
