//! The migrations of the files in a run directory. Each is named after its file and the version that it converts from.

use serde_json::Value;

use super::engine_setting::{has_mode, migrate_command, migrate_options, migrate_plan};
use super::{for_each_at, rename};

pub(super) fn info_1(info: &mut Value) {
    if has_mode(&info["plan"]) {
        for_each_at(info, "plan", &mut migrate_plan);
        for_each_at(info, "command", &mut migrate_command);
        for_each_at(info, "target/options", &mut migrate_options);
    }
    rename(info, "reads_aimed", "targeted_read_count");
}

pub(super) fn verdict_1(verdict: &mut Value) {
    for_each_at(verdict, "checkers/coverage/requirements/*", &mut |entry| rename(entry, "need", "scope"));
}

pub(super) fn fault_record_1(record: &mut Value) {
    // The evidence is one item, or a list of them.
    for path in ["evidence", "evidence/*"] {
        for_each_at(record, path, &mut |item| rename(item, "messages_hindered", "messages_affected"));
    }
}

pub(super) fn experiment_1(experiment: &mut Value) {
    rename(experiment, "ordinary", "native");
}

pub(super) fn engine_job_1(job: &mut Value) {
    for_each_at(job, "test/plan", &mut migrate_plan);
    for_each_at(job, "test", &mut |test| rename(test, "has_drawn_kinds", "has_sampled_kinds"));
}

pub(super) fn simulation_2(test: &mut Value) {
    if has_mode(&test["settings"]["plan"]) {
        for_each_at(test, "settings/plan", &mut migrate_plan);
        for_each_at(test, "command", &mut migrate_command);
    }
    for_each_at(test, "settings/environment/*", &mut |latency| rename(latency, "least_ns", "min_ns"));
}
