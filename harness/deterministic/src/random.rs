//! The random choices of a run.
//!
//! Removing a fault from a schedule should not change what came before it, and an extra wake-up of one thread should not change
//! what all other threads do. So there is no stream that all choices share. Each host and each link has streams of its own, and
//! the timing of a thread depends only on the seed, the thread and the time.

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use crate::Host;

/// What a stream of random numbers is used for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose {
    /// The random bytes that the programs of a host ask for.
    Entropy(Host),
    /// The latencies and the losses of a link.
    Latency(Host, Host),
    /// The other faults of a link.
    Faults(Host, Host),
}

impl Purpose {
    /// Returns a number that uniquely identifies this purpose.
    pub fn number(self) -> u64 {
        let (kind, first, second) = match self {
            Self::Entropy(host) => (1, host, host),
            Self::Latency(from, to) => (2, from, to),
            Self::Faults(from, to) => (3, from, to),
        };
        kind << 32 | u64::from(first.0) << 16 | u64::from(second.0)
    }
}

pub(crate) fn stream(seed: u64, purpose: Purpose) -> ChaCha8Rng {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(purpose.number());
    rng
}

/// A hash of some numbers, with the output function of SplitMix64 (Steele, Lea and Flood, 2014).
pub(crate) fn mix(numbers: &[u64]) -> u64 {
    let mut state = 0_u64;
    for number in numbers {
        state = (state ^ number).wrapping_add(0x9e37_79b9_7f4a_7c15);
        state = (state ^ state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        state = (state ^ state >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        state ^= state >> 31;
    }
    state
}
