//! Random choices that depend only on a seed.

use std::time::Duration;

/// The random choices of a seed. Each choice depends only on the seed and the name of its setting, so giving one setting
/// explicitly does not shift the random numbers of the others.
#[derive(Clone, Copy)]
pub(super) struct SettingSampler(pub u64);

impl SettingSampler {
    /// Returns the index below `choices` that the seed chooses for a setting, or 0 if there are no choices.
    pub fn index(self, setting: &str, choices: usize) -> usize {
        // SplitMix64's finalizer. A checksum alone is linear, so the choices of a seed would depend on each other.
        let mut bits = (u64::from(crc32fast::hash(setting.as_bytes())) << 32 ^ self.0)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15);
        bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((bits ^ bits >> 31) % choices.max(1) as u64) as usize
    }

    pub fn pick<T: Copy>(self, setting: &str, choices: &[T]) -> Option<T> {
        choices.get(self.index(setting, choices.len())).copied()
    }

    pub fn millis(self, setting: &str, choices: &[u64]) -> Option<Duration> {
        self.pick(setting, choices).map(Duration::from_millis)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_a_seed_are_independent() {
        let pairs = (0..64)
            .map(|seed| (SettingSampler(seed).index("kill", 2), SettingSampler(seed).index("pause", 2)));
        assert_eq!(std::collections::BTreeSet::from_iter(pairs).len(), 4);
    }
}
