//! Proves by single-stepping that a loop makes no progress: its registers recur, and so does all memory that it writes.

use std::collections::BTreeMap;

use iced_x86::{FlowControl, Instruction, InstructionInfoFactory, Mnemonic, OpAccess};
use nix::libc::{self, user_regs_struct};
use ordalia_supervisor::Memory;

use super::{Halt, TRAPPED, single_step, with_signal_mask};
use crate::Failure;
use crate::tracer::instructions::{Snapshot, decode, read_code, register_value, snapshot};
use crate::tracer::signals::bit;
use crate::tracer::{call, sys};

/// A loop that writes more bytes is not proven.
const MAX_WRITTEN_BYTES: usize = 16_384;

/// A loop has a backoff if an iteration takes more steps than this, although it has only a few instructions.
const BACKOFF_STEPS: usize = 256;
const BACKOFF_INSTRUCTIONS: usize = 64;

/// The result of examining a thread that may be spinning.
pub(super) enum Examination {
    Halted(Halt),
    /// The thread spins, with an inner loop that makes each proof slow. The address belongs only to the outer loop.
    BacksOff(u64),
    /// The thread is stopped at an arbitrary instruction, so it must be resumed.
    Unproven(Path),
}

/// The registers before each step.
#[derive(Default)]
pub(super) struct Path(Vec<Snapshot>);

impl Path {
    /// Whether each iteration has exactly the same registers, so that the loop counts at most in memory.
    pub fn has_recurring_registers(&self) -> bool {
        // A counter in memory shows in the flags.
        let states = Vec::from_iter(self.0.iter().map(|state| (state.address, state.values)));
        (1..states.len() / 2).any(|period| states.starts_with(&states[period..]))
    }

    /// The first instruction of the outermost frame that the thread has executed more than once.
    pub fn loop_address(&self) -> Option<u64> {
        let mut places = Vec::from_iter(self.0.iter().map(|state| (state.stack, state.address)));
        places.sort_unstable();
        places.array_windows().find(|[first, second]| first == second).map(|[first, _]| first.1)
    }

    /// If this is one iteration of a loop with a backoff: its first instruction that is executed only once.
    fn backoff_address(&self) -> Option<u64> {
        let mut counts = BTreeMap::<_, usize>::new();
        for state in &self.0 {
            *counts.entry((state.stack, state.address)).or_default() += 1;
        }
        if self.0.len() <= BACKOFF_STEPS || counts.len() > BACKOFF_INSTRUCTIONS {
            return None;
        }
        counts.into_iter().find(|(_, count)| *count == 1).map(|((_, address), _)| address)
    }

    /// The position of the canonical state in one iteration: the least one whose registers occur only once. It does not depend on
    /// where the iteration was entered.
    fn canonical_position(&self) -> Option<usize> {
        let mut states = Vec::from_iter(self.0.iter().zip(0..));
        states.sort_unstable();
        states.chunk_by(|state, next| state.0 == next.0).find(|same| same.len() == 1).map(|same| same[0].1)
    }
}

/// The bytes that a thread has overwritten.
#[derive(Default)]
struct OverwrittenBytes {
    originals: BTreeMap<u64, u8>,
    /// Whether a write could not be followed.
    is_incomplete: bool,
}

impl OverwrittenBytes {
    /// Saves the bytes that an instruction is about to overwrite. Returns `None` if they are not known.
    fn save(
        &mut self,
        memory: Memory,
        instruction: &Instruction,
        registers: &user_regs_struct,
    ) -> Option<()> {
        for used in InstructionInfoFactory::new().info(instruction).used_memory() {
            if matches!(used.access(), OpAccess::Read | OpAccess::CondRead | OpAccess::NoMemAccess) {
                continue;
            }
            // Instructions such as `rep movs` and `xsave` have no fixed size.
            let size = Some(used.memory_size().size()).filter(|size| *size > 0)?;
            let address = used.virtual_address(0, |register, _, _| register_value(*registers, register))?;
            for (byte, address) in memory.read(address, size).ok()?.into_iter().zip(address..) {
                self.originals.entry(address).or_insert(byte);
            }
        }
        (self.originals.len() <= MAX_WRITTEN_BYTES).then_some(())
    }

    fn is_restored(&self, memory: Memory) -> bool {
        !self.is_incomplete
            && self.originals.iter().all(|(address, byte)| memory.read(*address, 1) == Ok(vec![*byte]))
    }
}

/// Single-steps a stopped thread, at most `max_steps` times. If it spins, it is left in the canonical state of its loop.
pub(super) fn examine(tid: i32, max_steps: usize) -> Result<Examination, Failure> {
    // The kernel may still have to restart a system call that the interruption has ended.
    if (-516..=-512).contains(&(call::registers(tid)?.rax as i64)) {
        return Ok(Examination::Unproven(Path::default()));
    }
    // A step with SIGTRAP blocked would reset the program's handler.
    with_signal_mask(tid, |own| own & !bit(libc::SIGTRAP), || follow(tid, max_steps))
}

fn follow(tid: i32, max_steps: usize) -> Result<Examination, Failure> {
    let memory = Memory(tid);
    let vectors = || sys::vector_registers(tid).map_err(Failure::internal("read the vector registers"));
    let first_vectors = vectors()?;
    let mut overwritten = OverwrittenBytes::default();
    let mut path = Path::default();
    for _ in 0..max_steps {
        let registers = call::registers(tid)?;
        let state = snapshot(&registers);
        if path.0.first() == Some(&state) && overwritten.is_restored(memory) && vectors()? == first_vectors {
            let Some(position) = path.canonical_position() else { break };
            for _ in 0..position {
                single_step(tid)?;
            }
            return Ok(path
                .backoff_address()
                .map_or(Examination::Halted(Halt::Spinning), Examination::BacksOff));
        }

        let instruction = decode(&read_code(tid, registers.rip), registers.rip);
        if !can_step(&instruction) {
            break;
        }
        overwritten.is_incomplete =
            overwritten.is_incomplete || overwritten.save(memory, &instruction, &registers).is_none();
        path.0.push(state);
        let status = single_step(tid)?;
        if status != TRAPPED {
            return Ok(Examination::Halted(Halt::Event(tid, status)));
        }
    }
    Ok(Examination::Unproven(path))
}

/// False for instructions that enter the kernel, or that would see the trap flag.
fn can_step(instruction: &Instruction) -> bool {
    use Mnemonic::{Popf, Popfq, Pushf, Pushfq, Syscall, Sysenter};
    !matches!(instruction.mnemonic(), Syscall | Sysenter | Pushf | Pushfq | Popf | Popfq)
        && !matches!(
            instruction.flow_control(),
            FlowControl::Interrupt | FlowControl::Exception | FlowControl::XbeginXabortXend
        )
}
