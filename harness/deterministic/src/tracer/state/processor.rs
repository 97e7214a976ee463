//! What is known of the real processor.

use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(in crate::tracer) struct Processor {
    /// Whether this processor can trap `cpuid`. Many of AMD cannot.
    pub traps_cpuid: bool,
    /// The answers so far, by leaf and subleaf. In a virtual machine, the real instruction is slow.
    pub answers: BTreeMap<(u32, u32), [u32; 4]>,
}
