//! Runs tests on a clock that is faster than real time while their processes are idle, as the `compress-time` setting selects.
//!
//! | module | purpose |
//! |---|---|
//! | `session` | runs one test as a [guest](crate::guest) on such a clock |
//! | `policy` | chooses the clock of each test in a search or a shrink |
//!
//! A run is checked in real time afterwards. The judge withholds its liveness and timing violations, and
//! [`RealTest`](crate::run::RealTest) then repeats the test in real time.

mod policy;
mod session;

pub(crate) use policy::Compression;
pub use session::probe;
pub(crate) use session::{Outcome, Pace, record};
