//! Breakpoints in programs and shared libraries: at random instructions, and in the polling loops that earlier runs have found.
//!
//! They are inserted whenever code is mapped, so a thread meets them at the same points in each run.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::sys::ptrace;
use nix::unistd::Pid;
use ordalia_supervisor::Mapping;

use super::Tracer;
use super::call::{self, Action, Call, HandlerResult};
use super::instructions::{decode, find_random, is_random, read_code, snapshot};
use super::spin::{Halt, TRAPPED, single_step};
use crate::{CodeLocation, Failure};

const INT3: u8 = 0xcc;

/// A loop that counts in a register is parked after this many iterations.
const MAX_HITS: u32 = 500;

/// A run may stop at loop breakpoints this often, and [`HITS_PER_CALL`] more times for each system call. Beyond that, the loop is
/// probably endless or the main loop of an interpreter, and the run would take hours.
const FREE_HITS: u64 = 500_000;
const HITS_PER_CALL: u64 = 10;

/// The places that get a breakpoint.
#[derive(Debug)]
pub(super) struct Breakpoints {
    loops: Vec<CodeLocation>,
    loop_hits: u64,
    /// The file offsets of the random instructions in each code segment so far, by its path, inode and range of the file.
    random: HashMap<(String, u64, Range<u64>), Vec<u64>>,
}

/// The breakpoints that a thread has hit since it was resumed.
#[derive(Debug, Default)]
pub(super) struct Hits {
    count: u32,
    /// The address of the last one, and the registers there.
    last: Option<(u64, [u64; 16])>,
}

impl Breakpoints {
    pub fn new(loops: &[CodeLocation]) -> Self {
        Self { loops: loops.to_vec(), loop_hits: 0, random: HashMap::new() }
    }

    /// The addresses of the breakpoints in a mapping.
    fn addresses(&mut self, mapping: &Mapping) -> Vec<u64> {
        let segment = mapping.offset..mapping.offset + (mapping.addresses.end - mapping.addresses.start);
        let key = (mapping.path.clone(), mapping.inode, segment.clone());
        // A file that was deleted after it was opened cannot be scanned.
        let mut offsets = self
            .random
            .entry(key)
            .or_insert_with(|| scan(&mapping.path, &segment).unwrap_or_default())
            .clone();
        for location in &self.loops {
            if location.file == Path::new(&mapping.path) && segment.contains(&location.offset) {
                offsets.push(location.offset);
            }
        }
        offsets.into_iter().map(|offset| mapping.addresses.start + (offset - segment.start)).collect()
    }
}

/// The file offsets of the random instructions in a part of a file.
fn scan(path: &str, segment: &Range<u64>) -> io::Result<Vec<u64>> {
    let file = File::open(path)?;
    let mut code = vec![0; segment.end.min(file.metadata()?.len()).saturating_sub(segment.start) as usize];
    file.read_exact_at(&mut code, segment.start)?;
    Ok(find_random(&code).into_iter().map(|offset| segment.start + offset).collect())
}

impl Tracer {
    /// Handles an `mmap` with `PROT_EXEC`.
    pub(super) fn map_code(&mut self, call: &mut Call) -> HandlerResult {
        let start = call.perform_ok(call.number, call.arguments)?;
        self.insert_breakpoints(call.tid, start as u64..start as u64 + call.arguments[1])?;
        Ok(Action::Return(start))
    }

    /// Inserts the breakpoints of the code that was just mapped at these addresses.
    pub(super) fn insert_breakpoints(&mut self, tid: i32, mapped: Range<u64>) -> Result<(), Failure> {
        self.process_of(tid)?.1.breakpoints.retain(|address, _| !mapped.contains(address));
        for mapping in
            Mapping::for_process(tid).map_err(Failure::internal("read a guest's memory mappings"))?
        {
            let is_code = mapping.is_executable && !mapping.is_shared && mapping.inode != 0;
            if !is_code || !mapped.contains(&mapping.addresses.start) {
                continue;
            }
            for address in self.breakpoints.addresses(&mapping) {
                let original = replace_byte(tid, address, INT3)?;
                self.process_of(tid)?.1.breakpoints.entry(address).or_insert(original);
            }
        }
        Ok(())
    }

    /// Carries out the instruction under the breakpoint at which a thread has got SIGTRAP. Returns `None` if the thread should
    /// continue at once.
    pub(super) fn pass_breakpoint(&mut self, tid: i32, hits: &mut Hits) -> Result<Option<Halt>, Failure> {
        let mut registers = call::registers(tid)?;
        let address = registers.rip.wrapping_sub(1);
        let Some(&original) = self.process_of(tid)?.1.breakpoints.get(&address) else {
            return Ok(Some(Halt::Event(tid, TRAPPED)));
        };
        hits.count += 1;

        let instruction = decode(&[vec![original], read_code(tid, registers.rip)].concat(), address);
        if is_random(&instruction) {
            self.emulate_random(tid, &instruction)?;
            return Ok((hits.count >= MAX_HITS).then_some(Halt::Spinning));
        }

        self.breakpoints.loop_hits += 1;
        if self.breakpoints.loop_hits > FREE_HITS + HITS_PER_CALL * self.trace.calls {
            return Err(self.describe_spin(tid, None)?);
        }

        registers.rip = address;
        call::set_registers(tid, registers)?;
        replace_byte(tid, address, original)?;
        let status = single_step(tid)?;
        replace_byte(tid, address, INT3)?;
        if status != TRAPPED {
            return Ok(Some(Halt::Event(tid, status)));
        }
        let state = (address, snapshot(&registers).values);
        let is_polling = hits.last.replace(state) == Some(state) || hits.count >= MAX_HITS;
        Ok(is_polling.then_some(Halt::Spinning))
    }
}

/// Replaces a byte of a guest's code, and returns the former one.
fn replace_byte(tid: i32, address: u64, byte: u8) -> Result<u8, Failure> {
    let failed = Failure::internal("patch a guest's code");
    // An aligned word never crosses the end of a mapping.
    let position = address as usize % size_of::<i64>();
    let word_address = (address as usize - position) as ptrace::AddressType;
    let mut word = ptrace::read(Pid::from_raw(tid), word_address).map_err(&failed)?.to_ne_bytes();
    let former = std::mem::replace(&mut word[position], byte);
    ptrace::write(Pid::from_raw(tid), word_address, i64::from_ne_bytes(word)).map_err(&failed)?;
    Ok(former)
}
