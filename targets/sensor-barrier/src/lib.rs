//! Sensors that take measurements in rounds, synchronized by a barrier in a coordination service.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! The first nodes in the cluster form the service's *ensemble* ([`ordalia_coordination`]), and the rest are
//! *sensors*. In each round, every sensor takes a measurement, writes it to an ephemeral znode, and waits at the
//! barrier. The sensors elect a leader, which reads the measurements, posts their mean to an HTTP endpoint, and
//! releases the barrier. Every sensor then increments a shared counter to record its *pass* through the barrier.
//! The sampling period and the URL can be changed at run time.
//!
//! ```text
//! /sensors/nN          ephemeral: the live sensors        /election/c-…   ephemeral, sequential: the candidates
//! /leader              {epoch, sensor}; its version fences the leader's writes
//! /current             the current round number           /counter        the total number of passes
//! /rounds/R            {expected}                         /rounds/R/m-nN  ephemeral: a measurement
//! /rounds/R/mean       {mean, values, expected, id}       /rounds/R/p-nN  marks nN's pass as counted
//! /rounds/R/released   {values}: the barrier is open      /config/NAME    sampling_period_ms, api_url
//! ```
//!
//! Design:
//! - A single `multi` atomically releases a round and opens the next.
//! - Every write by the leader is fenced: it checks `/leader`'s version, which each new leader increments.
//! - HTTP posts cannot be fenced, so they are made idempotent instead. The API records each `id` (the round number)
//!   once, and the mean is stored in a znode before it is posted, so a new leader posts the same value.
//! - A round waits until every sensor that was alive when it opened has either written a measurement or lost
//!   its session.
//! - The counter is incremented in the same `multi` that creates a marker znode, so each pass is counted once even
//!   if the session ends.
//!
//! Limitations: a pass is not counted if the sensor's process exits first, or if the sensor is disconnected for so
//! long that the round has been deleted.

pub mod bugs;
mod leader;
mod node;
pub mod options;
mod paths;
mod sensor;
pub mod sink;

pub use node::{SensorBarrier, Timer};
