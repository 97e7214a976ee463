//! Ranges of keys: histories with scans, and the workloads `scan` and `txn-scan`.

use ordalia_tiers::second_tier;

use crate::transactions::Case;

/// Two puts of key `a`, one of key `x`, and then a scan up to `m` with this result.
fn scanned(result: &str) -> Case {
    let mut text = String::new();
    for (key, value) in [("a", 1), ("a", 2), ("x", 3)] {
        for kind in ["invoke", "ok"] {
            text += &format!("{{:process 0, :type :{kind}, :f :put, :key \"{key}\", :value {value}}}\n");
        }
    }
    text += "{:process 1, :type :invoke, :f :scan, :value [\"a\" \"m\"]}\n";
    text += &format!("{{:process 1, :type :ok, :f :scan, :value {result}}}\n");
    Case::new(&text)
}

#[test]
fn a_history_with_scans_is_recognised() {
    scanned(r#"{"a" 2}"#).expect("check h", 0, "ordered-map");
    scanned(r#"{"a" 1}"#).expect("check h", 1, "key a no longer had the value 1");
    scanned("{}").expect("check h", 1, "it missed key a");
}

#[test]
fn a_stale_scan_has_a_certificate_and_a_minimal_history() {
    let case = scanned(r#"{"a" 1}"#);
    case.expect("check h --certificate c --minimal m --html p", 1, "scan");
    case.expect("history verify h c", 1, "verified");
    case.expect("check m", 1, "key a no longer had the value 1");
}

/// A short and busy simulated test without faults.
const BUSY: &str =
    "sim raft-kv --faults none -n 3 -c 10 -r 1000 -t 1s --keys 7 --seeds 0..2 --shrink-time 1ms";

#[second_tier]
#[test]
fn a_scan_that_is_not_atomic_is_found() {
    let case = Case::new("");
    case.expect(&format!("{BUSY} -w scan"), 0, "valid");
    case.expect(&format!("{BUSY} -w scan --bug torn-scan"), 1, "linearizable");
}

#[second_tier]
#[test]
fn a_phantom_is_found_and_is_allowed_by_repeatable_read() {
    let case = Case::new("");
    case.expect(&format!("{BUSY} -w txn-scan"), 0, "valid");
    case.expect(&format!("{BUSY} -w txn-scan --bug phantom --claim serializable"), 1, "isolation");
    case.expect(&format!("{BUSY} -w txn-scan --bug phantom --claim repeatable-read"), 0, "valid");
}

#[second_tier]
#[test]
fn real_nodes_serve_scans() {
    Case::new("").expect("run raft-kv -w scan -n 3 -t 2s -r 200 --faults none", 0, "VALID");
}
