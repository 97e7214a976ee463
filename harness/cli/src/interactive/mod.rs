//! A cluster to play with: `up` runs a test without a load and without planned faults, and `ctl` and HTTP give it both.

mod endpoints;
mod operator;
mod socket;
mod workload;

pub use endpoints::router;
pub use operator::{Operator, Reply};
pub use socket::{Socket, ask};
pub use workload::Interactive;
