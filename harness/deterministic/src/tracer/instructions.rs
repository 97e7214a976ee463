//! The instructions whose results differ between runs. The kernel makes them raise SIGSEGV, and the engine answers them.
//!
//! `rdrand` and `rdseed` cannot be trapped. They are only hidden from `cpuid`, and a program that uses them anyway diverges.

use ordalia_supervisor::Memory;

use super::{Tracer, call, sys};
use crate::Failure;

const RDTSC: [u8; 2] = [0x0f, 0x31];
const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];
const CPUID: [u8; 2] = [0x0f, 0xa2];

/// The time stamp counter runs at 2 GHz.
const TICKS_PER_NS: u64 = 2;

/// The hidden features. Transactional memory aborts at interrupts, and `rdpid` shows the real processor.
const RDRAND: u32 = 1 << 30;
const HLE_RTM_RDSEED: u32 = 1 << 4 | 1 << 11 | 1 << 18;
const RDPID: u32 = 1 << 22;

impl Tracer {
    /// Carries out the instruction at which a thread has got SIGSEGV. Returns false if it is none of these instructions.
    pub(super) fn emulate_instruction(&mut self, tid: i32) -> Result<bool, Failure> {
        let mut registers = call::registers(tid)?;
        let Ok(code) = Memory(tid).read(registers.rip, RDTSCP.len()) else { return Ok(false) };
        if code.starts_with(&CPUID) {
            let leaves = (registers.rax as u32, registers.rcx as u32);
            let answer = *self.processor.answers.entry(leaves).or_insert_with(|| cpuid(leaves));
            [registers.rax, registers.rbx, registers.rcx, registers.rdx] = answer.map(u64::from);
            registers.rip += CPUID.len() as u64;
        } else if code.starts_with(&RDTSC) || code == RDTSCP {
            let ticks = self.now_ns.wrapping_mul(TICKS_PER_NS);
            registers.rax = ticks & u64::from(u32::MAX);
            registers.rdx = ticks >> 32;
            if code == RDTSCP {
                // This is the number of the processor.
                registers.rcx = 0;
            }
            registers.rip += if code == RDTSCP { RDTSCP.len() } else { RDTSC.len() } as u64;
        } else {
            return Ok(false);
        }
        call::set_registers(tid, registers)?;
        Ok(true)
    }
}

/// The answer of the real processor, without the hidden features and without the id of the core.
fn cpuid((leaf, subleaf): (u32, u32)) -> [u32; 4] {
    let [eax, ebx, ecx, edx] = sys::cpuid(leaf, subleaf);
    match (leaf, subleaf) {
        (1, _) => [eax, ebx & 0x00ff_ffff, ecx & !RDRAND, edx],
        (7, 0) => [eax, ebx & !HLE_RTM_RDSEED, ecx & !RDPID, edx],
        (0x0b | 0x1f, _) => [eax, ebx, ecx, 0],
        (0x8000_001e, _) => [0, ebx & !0xff, ecx & !0xff, edx],
        _ => [eax, ebx, ecx, edx],
    }
}
