//! Redirects the clock functions in a process's vDSO to the stub; see `vdso(7)`.
//!
//! All processes have the same vDSO, so the patch is made from our own. Only the symbol table changes, before the program has
//! read it, so the stub can still call the kernel's functions. Writing gives a process a private copy of these pages, which its
//! children inherit until they execute another program.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;

use nix::libc;

use super::layout::{ENTRY_CLOCK_GETTIME, ENTRY_GETTIMEOFDAY, ENTRY_TIME, REQUEST, Request, number};
use crate::caller::Caller;
use crate::tracee::Tracee;

/// Each function also has this name with the prefix `__vdso_`.
const FUNCTIONS: [(&str, u64); 3] =
    [("clock_gettime", ENTRY_CLOCK_GETTIME), ("gettimeofday", ENTRY_GETTIMEOFDAY), ("time", ENTRY_TIME)];

/// The sizes and constants of 64-bit ELF.
const SECTION_BYTES: usize = 64;
const SYMBOL_BYTES: usize = 24;
const DYNAMIC_SYMBOLS: usize = 11;

/// The offsets in the vDSO that are needed to put a process on a clock.
#[derive(Debug)]
pub(super) struct Vdso {
    /// The section headers. Only debuggers read them, so code can replace them.
    spare: u64,
    pub clock_gettime: u64,
    /// The value of each symbol that is redirected, with its new address.
    symbols: Vec<(u64, u64)>,
}

impl Vdso {
    pub fn new() -> io::Result<Self> {
        Self::from_image(&own_image()?).ok_or_else(|| io::Error::other("its layout is not recognized"))
    }

    fn from_image(image: &[u8]) -> Option<Self> {
        let mut symbols = Vec::new();
        for (name, entry) in FUNCTIONS {
            symbols.push((symbol(image, &format!("__vdso_{name}"))? as u64, entry));
            symbols.extend(symbol(image, name).map(|offset| (offset as u64, entry)));
        }
        let clock_gettime = number(image, symbols[0].0 as usize, 8)? as u64;
        Some(Self { spare: number(image, 0x28, 8)?.next_multiple_of(8) as u64, clock_gettime, symbols })
    }

    /// Writes the code that maps and starts the stub, and returns its address. It expects the arguments of `shmat`, followed by
    /// those of the stub, and ends with [`Request::Started`].
    pub fn write_loader(&self, tracee: Tracee, start: u64) -> io::Result<u64> {
        let move_to =
            |register: u8, value: i64| [&[0xB8 + register][..], &(value as u32).to_le_bytes()].concat();
        let [eax, esi, edi] = [0, 6, 7];
        let mut code = move_to(eax, number::SHMAT);
        // syscall; cmp rax, rsi; jne over the call; call rax; mov rdx, rax
        code.extend([0x0F, 0x05, 0x48, 0x39, 0xF0, 0x75, 0x02, 0xFF, 0xD0, 0x48, 0x89, 0xC2]);
        code.extend(move_to(edi, REQUEST.into()));
        code.extend(move_to(esi, Request::Started as i64));
        code.extend(move_to(eax, number::GETPRIORITY));
        // syscall
        code.extend([0x0F, 0x05]);
        code.resize(code.len().next_multiple_of(8), 0);
        for (word, address) in code.as_chunks().0.iter().zip((start + self.spare..).step_by(8)) {
            tracee.poke(address, u64::from_le_bytes(*word))?;
        }
        Ok(start + self.spare)
    }

    /// Points the symbols of the vDSO at `start` to the stub.
    pub fn redirect(&self, tracee: Tracee, start: u64) -> io::Result<()> {
        self.symbols
            .iter()
            .try_for_each(|(offset, entry)| tracee.poke(start + offset, entry.wrapping_sub(start)))
    }
}

/// The address of the vDSO of a process; `None` if it has none.
pub(super) fn address(process: Caller) -> io::Result<Option<u64>> {
    auxiliary_value(process.0, libc::AT_SYSINFO_EHDR)
}

/// Returns the value for `key` in a process's auxiliary vector; see `getauxval(3)`.
///
/// # Errors
/// Fails if the process has exited or cannot be inspected.
pub fn auxiliary_value(pid: i32, key: u64) -> io::Result<Option<u64>> {
    let vector = fs::read(Caller(pid).entry("auxv"))?;
    let is_wanted = |entry: &&[u8]| number(entry, 0, 8) == Some(key as usize);
    Ok(vector.chunks(16).find(is_wanted).and_then(|entry| number(entry, 8, 8)).map(|value| value as u64))
}

/// Returns a function's offset in this kernel's vDSO, or `None` if there is no such function.
///
/// # Errors
/// Fails if this kernel has no vDSO.
pub fn vdso_function(name: &str) -> io::Result<Option<u64>> {
    let image = own_image()?;
    Ok(symbol(&image, name).and_then(|value| number(&image, value, 8)).map(|offset| offset as u64))
}

/// Our own vDSO, which ends with the headers of its sections.
fn own_image() -> io::Result<Vec<u8>> {
    let own = Caller(std::process::id() as i32);
    let start = address(own)?.ok_or_else(|| io::Error::other("this kernel has no vDSO"))?;
    let memory = File::open(own.entry("mem"))?;
    let mut image = vec![0; 64];
    memory.read_exact_at(&mut image, start)?;
    let end = number(&image, 0x28, 8)
        .zip(number(&image, 0x3C, 2))
        .map(|(first, count)| first + count * SECTION_BYTES);
    image.resize(end.unwrap_or_default(), 0);
    memory.read_exact_at(&mut image, start)?;
    Ok(image)
}

/// The offset of the value of an exported symbol.
fn symbol(image: &[u8], name: &str) -> Option<usize> {
    let mut sections = image.get(number(image, 0x28, 8)?..)?.chunks(SECTION_BYTES);
    let symbols = sections.clone().find(|section| number(section, 4, 4) == Some(DYNAMIC_SYMBOLS))?;
    let contents = |section| image.get(number(section, 0x18, 8)?..)?.get(..number(section, 0x20, 8)?);
    let names = contents(sections.nth(number(symbols, 0x28, 4)?)?)?;
    let name_of = |symbol| names.get(number(symbol, 0, 4)?..)?.split(|byte| *byte == 0).next();
    let index = contents(symbols)?
        .chunks(SYMBOL_BYTES)
        .position(|symbol| name_of(symbol) == Some(name.as_bytes()))?;
    Some(number(symbols, 0x18, 8)? + index * SYMBOL_BYTES + 8)
}

/// A little-endian number of so many bytes.
fn number(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
    Some(bytes.get(at..at + length)?.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}
