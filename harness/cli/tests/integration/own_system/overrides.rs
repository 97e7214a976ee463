//! The `[when]` tables of a target file, and how they combine with its `[defaults]`.

use std::fs;

use super::bad_input::FILE;
use crate::support::{expect_in, results};

/// Runs a command on a target file that has these `defaults`, and these `overrides` for `--sync on`.
#[track_caller]
fn expect_with_overrides(defaults: &str, overrides: &str, command: &str, status: i32, text: &str) {
    let directory = results();
    let option = "[options.sync]\nvalues = ['off', 'on']";
    let file = format!("{FILE}[defaults]\n{defaults}\n{option}\n[when.sync.on]\n{overrides}");
    fs::write(directory.path().join("kv.toml"), file).unwrap();
    expect_in(directory.path(), command, status, text);
}

const DRY_RUN: &str = "run kv.toml --sync on --failover-time 1s --dry-run";

#[test]
fn an_option_overrides_the_defaults() {
    expect_with_overrides("faults = 'kill'", "defaults.faults = 'pause'", DRY_RUN, 0, "--faults pause");
}

#[test]
fn an_override_replaces_a_conflicting_default() {
    expect_with_overrides("schedule = 'x.json'", "defaults.faults = 'pause'", DRY_RUN, 0, "--faults pause");
}

#[test]
fn an_override_replaces_a_default_in_the_other_spelling() {
    let overrides = "defaults.client-timeout = '2s'";
    expect_with_overrides("client_timeout = '3s'", overrides, DRY_RUN, 0, "--client-timeout 2s");
}

#[test]
fn a_comparison_uses_the_overridden_defaults() {
    let command = "compare 'kv.toml --sync on' kv.toml";
    expect_with_overrides("faults = 'base'", "defaults.faults = 'override'", command, 254, "\"override\"");
}

#[test]
fn the_directory_cannot_depend_on_an_option() {
    expect_with_overrides("", "directory = 'other'", DRY_RUN, 254, "kv.toml:16: `directory` cannot depend");
}

#[test]
fn conflicting_defaults_are_rejected() {
    let defaults = "faults = 'kill'\nschedule = 'x.json'";
    expect_with_overrides(defaults, "", DRY_RUN, 254, "kv.toml:11: schedule cannot be combined with faults");
}
