//! Algorithms for mutual exclusion: one with a coordinator, and one without.

pub mod central;
mod exclusion;
pub mod ricart_agrawala;

use std::time::Duration;

pub use central::CentralMutex;
pub use ricart_agrawala::RicartAgrawala;

/// The time after which a request is withdrawn. Clients usually wait for a second, so they learn that it has failed.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(800);
