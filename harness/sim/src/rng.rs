//! Random numbers. Each purpose has its own stream derived from the seed, so consuming more numbers for one
//! purpose does not affect the others.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// What the numbers are used for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose {
    /// Latencies and losses of links.
    Network = 1,
    /// Latencies of disks, and how much of a write survives a crash.
    Disk = 2,
    /// Boot times, and the seeds of the nodes.
    Process = 3,
    /// Latencies between clients and nodes.
    Clients = 4,
    /// The test that a seed selects.
    Swarm = 5,
    /// Latencies of HTTP calls, and the external service.
    ExternalService = 6,
}

/// A random number generator for one purpose. Its numbers are the same on every machine.
#[derive(Debug)]
pub struct Rng(ChaCha8Rng);

impl Rng {
    pub(crate) fn new(seed: u64, purpose: Purpose) -> Self {
        Self::stream(seed, purpose as u64)
    }

    /// Creates the generator for one randomized setting, so that adding a setting does not affect the others.
    pub fn for_setting(seed: u64, name: &str) -> Self {
        // FNV-1a, because the stream must be the same on every machine.
        let add = |sum: u64, byte: u8| (sum ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        Self::stream(seed, name.bytes().fold(0xcbf2_9ce4_8422_2325, add))
    }

    fn stream(seed: u64, stream: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream);
        Self(rng)
    }

    /// Samples a uniformly distributed 64-bit number.
    pub fn any(&mut self) -> u64 {
        self.0.random()
    }

    /// Returns true with the given probability, from 0 to 1. A probability of 0 consumes no random number.
    pub(crate) fn chance(&mut self, probability: f64) -> bool {
        probability > 0.0 && self.0.random::<f64>() < probability
    }

    /// Samples a number from 0 to `max`, inclusive.
    pub fn up_to(&mut self, max: u64) -> u64 {
        if max == 0 { 0 } else { self.0.random_range(0..=max) }
    }

    /// A number from `min` to `max`, inclusive.
    pub(crate) fn between(&mut self, min: u64, max: u64) -> u64 {
        min + self.up_to(max.saturating_sub(min))
    }

    /// A number from `min` to `max`, inclusive, both at least 1. Each power of two is as likely as the others.
    pub(crate) fn log_between(&mut self, min: u64, max: u64) -> u64 {
        let power = self.between(min.ilog2().into(), max.ilog2().into());
        let from = 1_u64 << power;
        self.between(min.max(from), max.min(from + (from - 1)))
    }

    /// An element of a list, which must not be empty.
    pub(crate) fn pick<'a, T>(&mut self, list: &'a [T]) -> &'a T {
        &list[self.up_to(list.len() as u64 - 1) as usize]
    }

    /// Samples a latency from this distribution, in nanoseconds.
    #[inline]
    pub fn latency(&mut self, latency: crate::Latency) -> u64 {
        let spread = self.up_to(latency.spread_ns);
        // Rarely, an operation takes much longer.
        let tail = if self.chance(latency.tail) { self.up_to(latency.tail_ns) } else { 0 };
        latency.min_ns.saturating_add(spread).saturating_add(tail)
    }
}
