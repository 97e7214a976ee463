//! Persistent data structures for large states. A new version shares all but a few nodes with the old one.
//! Its hash is available in constant time, and related versions are cheap to compare.

mod multiset;
mod sequence;

pub use multiset::Multiset;
pub use sequence::Sequence;

use crate::linearizable::ValueId;

/// Hashes one member (the finalizer of Steele, Lea and Flood's SplitMix, 2014). Collisions only cost time,
/// because contents are compared too.
fn term(value: ValueId) -> u64 {
    let mut z = u64::from(value.number()).wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
