//! Prepares a new program before its first instruction.
//!
//! Programs read the clock in the vDSO, without a system call. Hiding the vDSO would make each reading a stop, which doubles the
//! CPU time of a Go program. So its functions are replaced by jumps into the [`SharedPage`](super::sys::SharedPage).

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;

use nix::libc::{self, user_regs_struct};
use ordalia_supervisor::auxiliary_value;

use super::Tracer;
use super::call::{self, inject};
use super::state::Stop;
use super::state::TimerId;
use crate::{Failure, Host};

/// The code segment of 64-bit programs.
const CODE_SEGMENT: u64 = 0x33;

const SYSCALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];
/// A jump with a distance of 32 bits, which counts from the end of the instruction.
const JUMP_OPCODE: u8 = 0xe9;
const JUMP_BYTES: u64 = 5;

const SHM_EXEC: u64 = 0o100_000;
const ARCH_SET_CPUID: u64 = 0x1012;

impl Tracer {
    /// A thread has executed a program. It now has the id of its process, whose other threads are gone.
    pub(super) fn note_exec(&mut self, former_tid: i32, pid: i32) -> Result<(), Failure> {
        if former_tid != pid {
            // The kernel has ended the main thread without a report, and its entry now stands for the caller.
            self.remove_thread(former_tid);
            self.unwatch(pid);
            self.waiters.retain(|waiter| waiter.tid != pid);
        }
        if let Some(thread) = self.threads.get_mut(&pid) {
            thread.stop = Stop::Ready;
            thread.is_blocked = false;
        }
        self.timers.retain(|id, _| !matches!(id, TimerId::Posix(owner, _) if *owner == pid));

        let program =
            fs::read_link(format!("/proc/{pid}/exe")).map_err(Failure::internal("find a program"))?;
        let (_, process) = self.process_of(pid)?;
        process.program = program.display().to_string();
        process.host = named_host(pid).unwrap_or(process.host);
        process.breakpoints.clear();
        let host = process.host;
        self.opened.insert(program);

        call::advance(pid)?;
        let registers = call::registers(pid)?;
        if registers.cs != CODE_SEGMENT {
            return Err(Failure::Unsupported { guest: self.guest(pid), call: "32-bit code".to_owned() });
        }
        self.prepare_program(pid, host, registers)?;
        self.insert_breakpoints(pid, 0..u64::MAX)?;
        call::set_registers(pid, registers)?;
        self.release_vfork_parent(pid);
        self.schedule_call(pid, host);
        Ok(())
    }

    fn prepare_program(&mut self, pid: i32, host: Host, registers: user_regs_struct) -> Result<(), Failure> {
        let failed = Failure::unavailable("modify a program's memory");
        let address_of = |key| auxiliary_value(pid, key)?.ok_or(io::Error::from(io::ErrorKind::NotFound));
        let vdso = address_of(libc::AT_SYSINFO_EHDR).map_err(&failed)?;
        // Unlike `process_vm_writev`, this file can change code.
        let memory = File::options().write(true).open(format!("/proc/{pid}/mem")).map_err(&failed)?;

        // The kernel gives each program 16 random bytes, from which Go seeds its maps.
        let seed_address = address_of(libc::AT_RANDOM).map_err(&failed)?;
        memory.write_all_at(&self.random_bytes(host, 16), seed_address).map_err(&failed)?;

        // The calls of the engine are made from a function that is about to be replaced.
        let instruction = vdso + self.vdso.0[0].0;
        memory.write_all_at(&SYSCALL_INSTRUCTION, instruction).map_err(&failed)?;
        let at = user_regs_struct { rip: instruction, ..registers };
        let page = inject(pid, at, libc::SYS_shmat, [self.page.id as u64, 0, SHM_EXEC, 0, 0, 0])?;
        self.processor.traps_cpuid =
            inject(pid, at, libc::SYS_arch_prctl, [ARCH_SET_CPUID, 0, 0, 0, 0, 0])? == 0;
        if page < 0 {
            return Err(failed(io::Error::from_raw_os_error(-page as i32)));
        }
        self.process_of(pid)?.1.page = page as u64;

        for (function, replacement) in &self.vdso.0 {
            let distance = page + *replacement as i64 - (vdso + function + JUMP_BYTES) as i64;
            let distance =
                i32::try_from(distance).map_err(|_| failed(io::Error::other("its vDSO is out of reach")))?;
            let jump = [&[JUMP_OPCODE][..], &distance.to_le_bytes()].concat();
            memory.write_all_at(&jump, vdso + function).map_err(&failed)?;
        }
        Ok(())
    }
}

/// The host that the environment of a new program names.
fn named_host(pid: i32) -> Option<Host> {
    let environment = fs::read(format!("/proc/{pid}/environ")).ok()?;
    let prefix = format!("{}=", Host::VARIABLE);
    let value =
        environment.split(|byte| *byte == 0).find_map(|variable| variable.strip_prefix(prefix.as_bytes()))?;
    str::from_utf8(value).ok()?.parse().ok().map(Host)
}
