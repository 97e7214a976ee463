//! Election algorithms, one file each.

pub mod bully;
pub mod ring;

pub use bully::Bully;
pub use ring::Ring;
