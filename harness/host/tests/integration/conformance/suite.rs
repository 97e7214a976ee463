//! Runs all scenarios with both drivers.

use crate::conformance::scenarios::failures;
use crate::conformance::{HostDriver, SimDriver};

#[test]
fn the_host_conforms() {
    assert_eq!(failures::<HostDriver>(), [""; 0]);
}

#[test]
fn the_simulator_conforms() {
    assert_eq!(failures::<SimDriver>(), [""; 0]);
}
