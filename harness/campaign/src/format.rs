//! The versions of a campaign's stored files, and their migrations.

use ordalia_store::format::engine_setting::{has_mode, migrate_command, migrate_plan};
use ordalia_store::format::{Format, Migration, VersionKey, for_each_at, rename};
use serde_json::Value;

/// The results of a campaign.
pub const SUMMARY: Format = Format {
    name: "campaign summary",
    file: "summary.json",
    key: VersionKey::Version,
    oldest: 1,
    current: 2,
    migrations: &[Migration { from: 1, file: "summary.json", apply: summary_1 }],
};

/// The cells of a campaign.
pub const PLAN: Format = Format {
    name: "campaign plan",
    file: "plan.json",
    key: VersionKey::Format,
    oldest: 1,
    current: 2,
    migrations: &[Migration { from: 1, file: "plan.json", apply: plan_1 }],
};

fn summary_1(summary: &mut Value) {
    if has_mode(&summary["cells"][0]) {
        for_each_at(summary, "cells/*", &mut migrate_plan);
        for path in ["cells/*/findings/*/first/reproduce", "runs/*/reproduce"] {
            for_each_at(summary, path, &mut migrate_command);
        }
    }
    for_each_at(summary, "runs/*/coverage/requirements/*", &mut |entry| rename(entry, "need", "scope"));
}

fn plan_1(plan: &mut Value) {
    for_each_at(plan, "cells/*", &mut migrate_plan);
}
