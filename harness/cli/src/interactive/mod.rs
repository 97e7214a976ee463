//! An interactive cluster. `up` runs a test without load and planned faults; `cluster` and HTTP add operations and faults.

mod endpoints;
mod operator;
mod socket;
mod workload;

pub use endpoints::router;
pub use operator::{Operator, Reply};
pub use socket::{Socket, ask};
pub use workload::InteractiveWorkload;
