//! Instructions whose results differ between runs. The kernel makes them raise SIGSEGV, and the engine
//! emulates them.
//!
//! `rdrand` and `rdseed` cannot be trapped. They are hidden from `cpuid` if the CPU allows it, and are
//! replaced with [breakpoints](super::breakpoints) in programs and libraries.

use std::cmp::Reverse;

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, Register, RflagsBits};
use nix::libc::user_regs_struct;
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

/// The opcode that `rdrand` and `rdseed` share with a few other instructions.
const RANDOM_OPCODE: [u8; 2] = [0x0f, 0xc7];
/// The bytes before such an opcode that must be valid code. Decoding finds the instruction boundaries well within them.
const CONTEXT_BYTES: usize = 256;
const MAX_INSTRUCTION_BYTES: usize = 15;

const CARRY_FLAG: u64 = 1;
/// The carry, parity, adjust, zero, sign and overflow flags.
const STATUS_FLAGS: u64 = 0x8d5;
const DIRECTION_FLAG: u64 = 0x400;

/// The general registers of a thread. The outermost frame is the least, because it holds the fewest locks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Snapshot {
    pub stack: Reverse<u64>,
    pub address: u64,
    pub values: [u64; 16],
    flags: u64,
}

impl Tracer {
    /// Carries out an `rdrand` or an `rdseed` with the random bytes of the thread's host.
    pub(super) fn emulate_random(&mut self, tid: i32, instruction: &Instruction) -> Result<(), Failure> {
        let host = self.process_of(tid)?.1.host;
        let mut registers = call::registers(tid)?;
        let target = instruction.op0_register();
        let slot = &mut *general_registers(&mut registers)[target.number()];
        // Only a 16-bit result keeps the rest of its register.
        let mut bytes = if target.size() == 2 { slot.to_le_bytes() } else { [0; 8] };
        bytes[..target.size()].copy_from_slice(&self.random_bytes(host, target.size()));
        *slot = u64::from_le_bytes(bytes);
        registers.eflags = registers.eflags & !STATUS_FLAGS | CARRY_FLAG;
        registers.rip = instruction.next_ip();
        call::set_registers(tid, registers)
    }

    /// Carries out the instruction at which a thread has got SIGSEGV. Returns false if it is none of these instructions.
    pub(super) fn emulate_instruction(&mut self, tid: i32) -> Result<bool, Failure> {
        let mut registers = call::registers(tid)?;
        let Ok(code) = Memory(tid).read(registers.rip, RDTSCP.len()) else { return Ok(false) };
        if code.starts_with(&CPUID) {
            let leaves = (registers.rax as u32, registers.rcx as u32);
            let result = *self.processor.results.entry(leaves).or_insert_with(|| cpuid(leaves));
            [registers.rax, registers.rbx, registers.rcx, registers.rdx] = result.map(u64::from);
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

/// Returns the real processor's result, with the hidden features and the core ID masked out.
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

/// The general registers, in the order of their encoding.
fn general_registers(registers: &mut user_regs_struct) -> [&mut u64; 16] {
    let user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

pub(super) fn snapshot(registers: &user_regs_struct) -> Snapshot {
    let values = general_registers(&mut { *registers }).map(|value| *value);
    let flags = registers.eflags & (STATUS_FLAGS | DIRECTION_FLAG);
    Snapshot { stack: Reverse(registers.rsp), address: registers.rip, values, flags }
}

/// What a register adds to an address. `None` for the registers that 64-bit code hardly uses there.
pub(super) fn register_value(mut registers: user_regs_struct, register: Register) -> Option<u64> {
    match register {
        Register::FS => Some(registers.fs_base),
        Register::GS => Some(registers.gs_base),
        _ if register.is_segment_register() => Some(0),
        _ if register.is_gpr64() => Some(*general_registers(&mut registers)[register.number()]),
        _ => None,
    }
}

/// Reads enough bytes for one instruction, or as many as are mapped.
pub(super) fn read_code(tid: i32, address: u64) -> Vec<u8> {
    (1..=MAX_INSTRUCTION_BYTES)
        .rev()
        .find_map(|length| Memory(tid).read(address, length).ok())
        .unwrap_or_default()
}

pub(super) fn decode(code: &[u8], address: u64) -> Instruction {
    Decoder::with_ip(64, code, address, DecoderOptions::NONE).decode()
}

pub(super) fn is_random(instruction: &Instruction) -> bool {
    matches!(instruction.mnemonic(), Mnemonic::Rdrand | Mnemonic::Rdseed)
}

/// The offsets of the `rdrand` and `rdseed` instructions in a code segment.
pub(super) fn find_random(code: &[u8]) -> Vec<u64> {
    let mut offsets = Vec::new();
    for opcode in memchr::memmem::find_iter(code, &RANDOM_OPCODE) {
        // This selects the two instructions by their ModR/M byte.
        if code.get(opcode + RANDOM_OPCODE.len()).is_some_and(|operand| *operand >= 0xf0) {
            offsets.extend(confirm_random(code, opcode));
        }
    }
    offsets
}

/// The same bytes occur in operands and in constant tables, which a breakpoint would corrupt. A real instruction follows valid
/// code, and its carry flag is checked soon after it.
fn confirm_random(code: &[u8], opcode: usize) -> Option<u64> {
    let start = opcode.saturating_sub(CONTEXT_BYTES);
    let mut decoder = Decoder::with_ip(64, &code[start..], start as u64, DecoderOptions::NONE);
    let mut instruction = decoder.decode();
    while instruction.next_ip() <= opcode as u64 {
        // The first few may have been decoded from the middle of an instruction.
        if instruction.is_invalid() && decoder.position() > CONTEXT_BYTES / 4 {
            return None;
        }
        instruction = decoder.decode();
    }
    let uses_carry = |next: &Instruction| (next.rflags_read() | next.rflags_modified()) & RflagsBits::CF != 0;
    let is_checked = decoder.iter().take(6).find(uses_carry)?.rflags_read() & RflagsBits::CF != 0;
    (is_random(&instruction) && is_checked).then_some(instruction.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_random_instruction_is_found_at_its_prefix() {
        // nop; rdrand rax; jnc
        assert_eq!(find_random(&[0x90, 0x48, 0x0f, 0xc7, 0xf0, 0x73, 0xfa]), [1]);
    }

    #[test]
    fn the_same_bytes_in_an_operand_are_left_alone() {
        // mov eax, 0xf0c70f00; jnc
        assert!(find_random(&[0xb8, 0x00, 0x0f, 0xc7, 0xf0, 0x73, 0xfa]).is_empty());
    }
}
