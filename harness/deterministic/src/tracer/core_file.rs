//! Writes a core file of a stopped process; see `core(5)` and `elf(5)`.
//!
//! A debugger cannot attach to a process that is traced, and the kernel writes its own core files wherever the machine's
//! `core_pattern` says.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::fcntl::{OFlag, openat};
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::sys::stat::Mode;
use nix::unistd::Pid;
use ordalia_supervisor::Mapping;

use super::Tracer;
use crate::{Failure, Host};

const PAGE_BYTES: u64 = 4096;
const HEADER_BYTES: u64 = 64;
const SEGMENT_HEADER_BYTES: u64 = 56;

/// The types of notes.
const NT_PRSTATUS: u32 = 1;
const NT_AUXV: u32 = 6;
const NT_FILE: u32 = 0x4649_4c45;

/// The length of `struct elf_prstatus`, and the offsets of the thread's id and of its registers in it.
const STATUS_BYTES: usize = 336;
const STATUS_TID: usize = 32;
const STATUS_REGISTERS: usize = 112;

impl Tracer {
    /// Writes `n2-server-57.core` and the like for each process of each host but the first.
    pub(super) fn write_cores(&self) -> Result<(), Failure> {
        let Some(directory) = &self.journal.cores else { return Ok(()) };
        for (pid, process) in self.processes.iter().filter(|(_, process)| process.host != Host::FIRST) {
            let program = Path::new(&process.program).file_name().unwrap_or_default().display();
            let name = format!("n{}-{program}-{pid}.core", process.host.0);
            let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_TRUNC;
            let file = openat(directory, name.as_str(), flags, Mode::S_IRUSR | Mode::S_IWUSR);
            let file = File::from(file.map_err(Failure::internal("create a core file"))?);
            write_core(&file, *pid, &self.threads_of(*pid))
                .map_err(Failure::internal("write a core file"))?;
        }
        Ok(())
    }
}

fn write_core(file: &File, pid: i32, threads: &[i32]) -> io::Result<()> {
    let mappings = Mapping::for_process(pid)?;
    let notes = notes(pid, threads, &mappings)?;
    let readable = Vec::from_iter(mappings.iter().filter(|mapping| mapping.is_readable));
    let segments = 1 + readable.len() as u64;

    // The file has its header, the headers of the segments, the notes, and then the memory.
    let notes_offset = HEADER_BYTES + segments * SEGMENT_HEADER_BYTES;
    let mut headers = file_header(segments);
    headers.extend(words(&[libc::PT_NOTE.into(), notes_offset, 0, 0, notes.len() as u64, 0, 4]));
    file.write_all_at(&notes, notes_offset)?;

    let memory = File::open(format!("/proc/{pid}/mem"))?;
    let mut offset = (notes_offset + notes.len() as u64).next_multiple_of(PAGE_BYTES);
    for mapping in readable {
        // A debugger reads code from the files themselves. It needs only their first pages, to identify them.
        let length = mapping.addresses.end - mapping.addresses.start;
        let stored = match (mapping.is_executable && mapping.inode != 0, mapping.offset) {
            (true, 0) => PAGE_BYTES,
            (true, _) => 0,
            (false, _) => length,
        };
        let permissions = 4 | u64::from(mapping.is_writable) << 1 | u64::from(mapping.is_executable);
        let kind = u64::from(libc::PT_LOAD) | permissions << 32;
        headers.extend(words(&[kind, offset, mapping.addresses.start, 0, stored, length, PAGE_BYTES]));
        copy_memory(&memory, mapping.addresses.start, stored, file, offset)?;
        offset += stored;
    }
    file.write_all_at(&headers, 0)?;
    file.set_len(offset)
}

/// Copies memory into the file. Runtimes reserve much that they never use, so zeros become holes.
fn copy_memory(memory: &File, address: u64, length: u64, file: &File, offset: u64) -> io::Result<()> {
    const CHUNK_BYTES: usize = 1 << 16;
    let zeros = vec![0; CHUNK_BYTES];
    let mut buffer = zeros.clone();
    for start in (0..length).step_by(CHUNK_BYTES) {
        let chunk = &mut buffer[..CHUNK_BYTES.min((length - start) as usize)];
        // Some mappings cannot be read, such as those beyond the end of a file.
        let Ok(read) = memory.read_at(chunk, address + start) else { break };
        if chunk[..read] != zeros[..read] {
            file.write_all_at(&chunk[..read], offset + start)?;
        }
    }
    Ok(())
}

fn file_header(segments: u64) -> Vec<u8> {
    // 64 bits, little-endian, version 1.
    let mut header = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0".to_vec();
    header.extend(libc::ET_CORE.to_le_bytes());
    header.extend(libc::EM_X86_64.to_le_bytes());
    header.extend(1_u32.to_le_bytes());
    // The entry point, and the offsets of the headers of segments and of sections. Then the flags.
    header.extend(words(&[0, HEADER_BYTES, 0]));
    header.extend(0_u32.to_le_bytes());
    for field in [HEADER_BYTES, SEGMENT_HEADER_BYTES, segments, 0, 0, 0] {
        header.extend((field as u16).to_le_bytes());
    }
    header
}

fn notes(pid: i32, threads: &[i32], mappings: &[Mapping]) -> io::Result<Vec<u8>> {
    let mut notes = Vec::new();
    for tid in threads {
        let registers = words(&register_list(&ptrace::getregs(Pid::from_raw(*tid))?));
        let mut status = [0; STATUS_BYTES];
        status[STATUS_TID..][..4].copy_from_slice(&tid.to_le_bytes());
        status[STATUS_REGISTERS..][..registers.len()].copy_from_slice(&registers);
        add_note(&mut notes, NT_PRSTATUS, &status);
    }
    add_note(&mut notes, NT_AUXV, &fs::read(format!("/proc/{pid}/auxv"))?);

    // The mapped files: their number, the unit of their offsets, their ranges, and then their paths.
    let files = Vec::from_iter(mappings.iter().filter(|mapping| Path::new(&mapping.path).is_file()));
    let mut list = words(&[files.len() as u64, PAGE_BYTES]);
    for mapping in &files {
        list.extend(words(&[mapping.addresses.start, mapping.addresses.end, mapping.offset / PAGE_BYTES]));
    }
    for mapping in &files {
        list.extend(mapping.path.bytes().chain([0]));
    }
    add_note(&mut notes, NT_FILE, &list);
    Ok(notes)
}

fn add_note(notes: &mut Vec<u8>, kind: u32, content: &[u8]) {
    const OWNER: &[u8] = b"CORE\0";
    for field in [OWNER.len() as u32, content.len() as u32, kind] {
        notes.extend(field.to_le_bytes());
    }
    for part in [OWNER, content] {
        notes.extend(part);
        notes.resize(notes.len().next_multiple_of(4), 0);
    }
}

#[rustfmt::skip]
fn register_list(r: &user_regs_struct) -> [u64; 27] {
    [
        r.r15, r.r14, r.r13, r.r12, r.rbp, r.rbx, r.r11, r.r10, r.r9, r.r8, r.rax, r.rcx, r.rdx, r.rsi, r.rdi, r.orig_rax,
        r.rip, r.cs, r.eflags, r.rsp, r.ss, r.fs_base, r.gs_base, r.ds, r.es, r.fs, r.gs,
    ]
}

fn words(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}
