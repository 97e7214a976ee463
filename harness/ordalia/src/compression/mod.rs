//! Runs tests on a clock that is faster than real time while their processes are idle, as the `compress-time` setting selects.
//!
//! The `policy` chooses the clock of each test in a search or a shrink, and a [guest](crate::guest) runs the test on it. A run is
//! checked in real time afterwards. The judge withholds its liveness and timing violations, and
//! [`RealTest`](crate::run::RealTest) then repeats the test in real time.

mod policy;
mod probe;

pub(crate) use policy::{Compression, SLOW_FAILOVER};
pub use probe::probe;
