//! Lets the C library's most frequent timed calls reach the stub without stopping for the tracer.
//!
//! A stop costs tens of microseconds, and a booting Erlang node makes about 200,000 such calls. So the instruction before each
//! of these `syscall` instructions becomes a jump to the stub. The stub can decline a call, which then goes to the original
//! instruction. Nothing depends on a shortcut: a call that has none is stopped by the filter.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;

use super::layout::number::*;
use super::layout::{ENTRY_SHORTCUT, TRAMPOLINE_BYTES, TRANSFERS};
use crate::Mapping;
use crate::caller::Caller;

const NUMBERS: [i64; 14] = [
    FUTEX,
    EPOLL_WAIT,
    EPOLL_PWAIT,
    POLL,
    PPOLL,
    PSELECT6,
    CLOCK_NANOSLEEP,
    TIMERFD_SETTIME,
    OPENAT,
    NEWFSTATAT,
    STATX,
    STAT,
    FSTAT,
    LSTAT,
];

const SYSCALL: [u8; 2] = [0x0F, 0x05];
/// `mov r9, [rsp + 8]`, with which the function `syscall` loads its last argument.
const LOAD_LAST_ARGUMENT: [u8; 5] = [0x4C, 0x8B, 0x4C, 0x24, 0x08];

/// An instruction of five bytes that precedes a `syscall`, and its offset in the library's code.
type Site = (u64, [u8; 5]);

/// The sites of each C library that has been seen, by the device and the inode of its file.
#[derive(Debug, Default)]
pub(super) struct Shortcuts(HashMap<(String, u64), Vec<Site>>);

impl Shortcuts {
    /// Patches the C library of a process that has only one thread, which is stopped. `trampolines` is the address of the memory
    /// that the stub has reserved near it.
    pub fn install(&mut self, process: Caller, trampolines: u64) -> io::Result<()> {
        let is_library = |mapping: &Mapping| mapping.is_executable && mapping.path.ends_with("libc.so.6");
        let library = Mapping::for_process(process.0)?.into_iter().find(is_library).ok_or(Errno::ENOENT)?;
        let start = library.addresses.start;
        let file = (library.device, library.inode);
        if !self.0.contains_key(&file) {
            let code = process.memory().read(start, (library.addresses.end - start) as usize)?;
            self.0.insert(file.clone(), sites(&code));
        }

        let mut code = ENTRY_SHORTCUT.to_le_bytes().to_vec();
        let mut jumps = Vec::new();
        for (offset, instruction) in &self.0[&file] {
            let site = start + offset;
            let here = |code: &[u8]| trampolines + code.len() as u64;
            jumps.push((site, [&[0xE9][..], &distance(site + 5, here(&code))?].concat()));
            code.extend(instruction);
            // lea r11, [rsp - 128]; lea rcx, [after the syscall]; jmp [trampolines]
            code.extend([0x4C, 0x8D, 0x5C, 0x24, 0x80, 0x48, 0x8D, 0x0D]);
            code.extend(distance(here(&code) + 4, site + 7)?);
            code.extend([0xFF, 0x25]);
            code.extend(distance(here(&code) + 4, trampolines)?);
        }
        if code.len() > TRAMPOLINE_BYTES {
            return Err(Errno::ENOSPC.into());
        }
        let memory = File::options().write(true).open(process.entry("mem"))?;
        memory.write_all_at(&code, trampolines)?;
        jumps.iter().try_for_each(|(site, jump)| memory.write_all_at(jump, *site))
    }
}

fn sites(code: &[u8]) -> Vec<Site> {
    let is_site = |instruction: [u8; 5]| match instruction {
        // mov eax, number
        [0xB8, number @ ..] => {
            NUMBERS.iter().chain(&TRANSFERS).any(|known| *known == u32::from_le_bytes(number).into())
        }
        _ => instruction == LOAD_LAST_ARGUMENT,
    };
    let before_calls =
        code.windows(7).zip(0..).filter(|(bytes, _)| bytes[5] == SYSCALL[0] && bytes[6] == SYSCALL[1]);
    let candidates = before_calls.filter_map(|(bytes, offset)| Some((offset, *bytes.first_chunk()?)));
    candidates.filter(|(_, instruction)| is_site(*instruction)).collect()
}

/// The operand of an instruction that ends at `from` and refers to `to`.
fn distance(from: u64, to: u64) -> io::Result<[u8; 4]> {
    Ok(i32::try_from(to.wrapping_sub(from) as i64).map_err(|_| Errno::ERANGE)?.to_le_bytes())
}
