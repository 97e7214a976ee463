//! No workload can find a defect behind a request that it does not make.

use ordalia_tiers::nightly;

use crate::support::{ordalia_with, status, stderr_of};

#[nightly]
#[test]
fn every_request_each_target_is_made_by_a_workload() {
    let listed = ordalia_with(&["list", "requests"]);
    assert_eq!(status(&listed), 0, "{}", stderr_of(&listed));
    let text = String::from_utf8(listed.stdout).unwrap();
    let mut target = "";
    let mut uncovered = Vec::new();
    for line in text.lines() {
        if !line.starts_with(' ') {
            target = line.split(' ').next().unwrap_or_default();
        } else if line.contains("not used by any workload") {
            uncovered.push(format!("{target}: {}", line.trim()));
        }
    }
    assert!(text.contains("  transfer "), "{text}");
    assert!(uncovered.is_empty(), "{}", uncovered.join("\n"));
}
