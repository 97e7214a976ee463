//! Information about the physical CPU.

use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(in crate::tracer) struct Processor {
    /// Whether this CPU can trap `cpuid`. Many AMD CPUs cannot.
    pub traps_cpuid: bool,
    /// Cached `cpuid` results, by leaf and subleaf. The real instruction is slow in a virtual machine.
    pub results: BTreeMap<(u32, u32), [u32; 4]>,
}
