//! Makes the clock functions in the vDSO of a process use system calls; see `vdso(7)`.
//!
//! All processes have the same vDSO, so the patch is made from our own. Writing it gives a process a private copy of these
//! pages, which its children inherit until they execute another program.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;

use nix::libc;

use super::{CLOCK_GETTIME, GETTIMEOFDAY, TIME};
use crate::SupervisorError;
use crate::caller::Caller;

const FUNCTIONS: [(&[u8], i64); 3] = [
    (b"__vdso_clock_gettime", CLOCK_GETTIME),
    (b"__vdso_gettimeofday", GETTIMEOFDAY),
    (b"__vdso_time", TIME),
];

/// The sizes and constants of 64-bit ELF.
const SECTION_BYTES: usize = 64;
const SYMBOL_BYTES: usize = 24;
const DYNAMIC_SYMBOLS: usize = 11;

/// Bytes to write, each with their offset in the vDSO.
#[derive(Debug)]
pub(crate) struct Patch(Vec<(usize, Vec<u8>)>);

impl Patch {
    pub(crate) fn new() -> Result<Self, SupervisorError> {
        if !cfg!(target_arch = "x86_64") {
            return Err(SupervisorError::Processor { needed: "an x86-64 processor" });
        }
        let image = own_image().map_err(|error| SupervisorError::Clock(error.to_string()))?;
        Self::from_image(&image)
            .ok_or_else(|| SupervisorError::Clock("its layout is not recognized".to_owned()))
    }

    /// A function may be only five bytes long. So it becomes a jump to new code, which replaces the headers of the sections.
    /// Only debuggers read those.
    fn from_image(image: &[u8]) -> Option<Self> {
        let mut code = Vec::new();
        let start = number(image, 0x28, 8)?;
        let mut jumps = Vec::new();
        for (name, call) in FUNCTIONS {
            let function = symbol(image, name)?;
            let distance = i32::try_from((start + code.len()).checked_sub(function + 5)?).ok()?;
            jumps.push((function, [&[0xE9][..], &distance.to_le_bytes()].concat()));
            // mov eax, call; syscall; cmp eax, -EINTR; je to the start; ret. No caller expects that a signal interrupts it.
            code.push(0xB8);
            code.extend((call as u32).to_le_bytes());
            code.extend([0x0F, 0x05, 0x83, 0xF8, -libc::EINTR as u8, 0x74, 0xF4, 0xC3]);
        }
        Some(Self([(start, code)].into_iter().chain(jumps).collect()))
    }

    /// Patches a process. That does no harm if it is patched already.
    pub(crate) fn apply(&self, process: Caller) -> io::Result<()> {
        let Some(start) = address(process)? else { return Ok(()) };
        let memory = File::options().write(true).open(process.entry("mem"))?;
        self.0.iter().try_for_each(|(offset, bytes)| memory.write_all_at(bytes, start + *offset as u64))
    }
}

/// The address of the vDSO of a process; `None` if it has none.
fn address(process: Caller) -> io::Result<Option<u64>> {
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
    Ok(symbol(&own_image()?, name.as_bytes()).map(|offset| offset as u64))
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

/// The offset of an exported function.
fn symbol(image: &[u8], name: &[u8]) -> Option<usize> {
    let mut sections = image.get(number(image, 0x28, 8)?..)?.chunks(SECTION_BYTES);
    let symbols = sections.clone().find(|section| number(section, 4, 4) == Some(DYNAMIC_SYMBOLS))?;
    let contents = |section| image.get(number(section, 0x18, 8)?..)?.get(..number(section, 0x20, 8)?);
    let names = contents(sections.nth(number(symbols, 0x28, 4)?)?)?;
    let name_of = |symbol| names.get(number(symbol, 0, 4)?..)?.split(|byte| *byte == 0).next();
    number(contents(symbols)?.chunks(SYMBOL_BYTES).find(|symbol| name_of(symbol) == Some(name))?, 8, 8)
}

/// A little-endian number of so many bytes.
fn number(bytes: &[u8], at: usize, length: usize) -> Option<usize> {
    Some(bytes.get(at..at + length)?.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}
