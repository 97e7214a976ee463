//! The kernel interface for tracing; see `ptrace(2)`.

#![expect(unsafe_code, reason = "nix supports neither real-time signals nor PTRACE_LISTEN")]

use std::io;

use nix::errno::Errno;
use nix::libc::{self, c_long};

/// The kernel's internal result for a call that is restarted only if the handler has `SA_RESTART`.
const ERESTARTSYS: i64 = -512;
/// The kernel's internal result for a call that is always restarted.
const ERESTARTNOINTR: i64 = -513;

/// Other processors reject these requests.
const PTRACE_GETREGS: i32 = 12;
const PTRACE_SETREGS: i32 = 13;

/// The layout of x86-64's `user_regs_struct`.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Registers {
    r15: u64,
    pub r14: u64,
    r13_to_rbx: [u64; 4],
    pub r11: u64,
    r10: u64,
    r9: u64,
    r8: u64,
    pub rax: i64,
    pub rcx: u64,
    rdx: u64,
    rsi: u64,
    rdi: u64,
    /// The number of the current system call. The kernel skips the call if this is -1.
    pub number: i64,
    pub rip: u64,
    pub cs: u64,
    flags: u64,
    pub rsp: u64,
    segments: [u64; 7],
}

impl Registers {
    pub fn arguments(&self) -> [u64; 6] {
        [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9]
    }

    pub fn set_arguments(&mut self, arguments: [u64; 6]) {
        [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9] = arguments;
    }
}

/// A traced thread's ID. Only the thread that seized it can make requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tracee(pub i32);

/// What happened to a tracee.
pub(crate) enum Event {
    /// It is about to receive this signal.
    Signal(i32),
    /// Its process was stopped, for example by `SIGSTOP`.
    GroupStop,
    Exec,
    /// A seccomp filter has stopped it before a system call.
    Call,
    /// It has [finished](Tracee::finish_call) a system call.
    Return,
    /// It has created a thread or a process.
    Birth,
    /// It was created or continued.
    OtherStop,
    /// It is about to exit.
    Exiting,
    Exit,
}

impl Tracee {
    /// Waits for an event of any of this thread's tracees. Returns `None` if it has none.
    pub fn wait() -> Option<(Self, Event)> {
        let mut status = 0;
        let id = loop {
            // SAFETY: the kernel only writes the status.
            let waited = unsafe { libc::waitpid(-1, &raw mut status, libc::__WALL | libc::__WNOTHREAD) };
            match Errno::result(waited) {
                Err(Errno::EINTR) => {}
                result => break result.ok()?,
            }
        };
        let event = match status >> 16 {
            _ if !libc::WIFSTOPPED(status) => Event::Exit,
            0 if libc::WSTOPSIG(status) == libc::SIGTRAP | 0x80 => Event::Return,
            0 => Event::Signal(libc::WSTOPSIG(status)),
            libc::PTRACE_EVENT_STOP if libc::WSTOPSIG(status) != libc::SIGTRAP => Event::GroupStop,
            libc::PTRACE_EVENT_EXEC => Event::Exec,
            libc::PTRACE_EVENT_SECCOMP => Event::Call,
            libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK | libc::PTRACE_EVENT_VFORK => Event::Birth,
            libc::PTRACE_EVENT_EXIT => Event::Exiting,
            _ => Event::OtherStop,
        };
        Some((Self(id), event))
    }

    /// Starts tracing the thread and those that it creates, without interrupting it. `options` asks for further events.
    pub fn seize(self, options: i32) -> io::Result<()> {
        let options =
            options | libc::PTRACE_O_TRACECLONE | libc::PTRACE_O_TRACEFORK | libc::PTRACE_O_TRACEEXEC;
        self.request(libc::PTRACE_SEIZE, 0, options.into())
    }

    /// Lets the thread run, and delivers a signal unless it is 0.
    pub fn resume(self, signal: i32) -> io::Result<()> {
        self.request(libc::PTRACE_CONT, 0, signal.into())
    }

    /// Lets the thread run until it returns from its current system call.
    pub fn finish_call(self) -> io::Result<()> {
        self.request(libc::PTRACE_SYSCALL, 0, 0)
    }

    /// Leaves the thread stopped until its process receives `SIGCONT`.
    pub fn listen(self) -> io::Result<()> {
        self.request(libc::PTRACE_LISTEN, 0, 0)
    }

    pub fn detach(self) -> io::Result<()> {
        self.request(libc::PTRACE_DETACH, 0, 0)
    }

    /// Returns the registers if the thread is in a call that would fail if the signal's handler lacks `SA_RESTART`.
    pub fn interrupted_call(self) -> io::Result<Option<Registers>> {
        let registers = self.registers()?;
        Ok((registers.number >= 0 && registers.rax == ERESTARTSYS).then_some(registers))
    }

    /// Makes the kernel restart the [interrupted call](Self::interrupted_call) after the handler.
    pub fn restart_call(self, registers: &Registers) -> io::Result<()> {
        self.set_registers(&Registers { rax: ERESTARTNOINTR, ..*registers })
    }

    /// The thread that a [`Birth`](Event::Birth) has created, or the former ID of the thread that has made an
    /// [`Exec`](Event::Exec).
    pub fn other_thread(self) -> io::Result<i32> {
        let mut id = 0_u64;
        self.request(libc::PTRACE_GETEVENTMSG, 0, &raw mut id as i64)?;
        Ok(id as i32)
    }

    pub fn registers(self) -> io::Result<Registers> {
        let mut registers = Registers::default();
        self.request(PTRACE_GETREGS, 0, &raw mut registers as i64)?;
        Ok(registers)
    }

    pub fn set_registers(self, registers: &Registers) -> io::Result<()> {
        self.request(PTRACE_SETREGS, 0, &raw const *registers as i64)
    }

    /// Whether a thread that had stopped has since been killed, which makes requests fail until it stops again to exit.
    pub fn is_dying(self) -> bool {
        let mut info = [0_i32; 32];
        let result = self.request(libc::PTRACE_GETSIGINFO, 0, &raw mut info as i64);
        // The third field is `si_code`.
        result.is_err() || info[2] >> 8 == libc::PTRACE_EVENT_EXIT
    }

    /// Writes one word, even to read-only memory.
    pub fn poke(self, address: u64, word: u64) -> io::Result<()> {
        self.request(libc::PTRACE_POKEDATA, address as i64, word as i64)
    }

    fn request(self, request: impl Into<c_long>, address: i64, data: i64) -> io::Result<()> {
        // SAFETY: the only requests that access this process's memory get the address of a value with the kernel's layout.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_ptrace, request.into(), c_long::from(self.0), address, data)
        })?;
        Ok(())
    }
}
