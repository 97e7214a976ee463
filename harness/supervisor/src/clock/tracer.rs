//! The thread that traces one command and its descendants. It maps the stub into each new program, redirects timed waits to the
//! stub, and handles the other calls itself.

use std::collections::HashMap;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::{fs, io};

use nix::errno::Errno;
use nix::libc;

use super::layout::{
    ENTRY_CALL, RATE_UNIT, REQUEST, Request, SPARE_STACKS, STACK_BYTES, STUB, WallClock, number,
};
use super::outside::Connect;
use super::past::{self, Past};
use super::shortcuts::Shortcuts;
use super::timers::TimerCall;
use super::{Escape, Inner, Shared, rules, signals, vdso};
use crate::caller::Caller;
use crate::seccomp::Rule;
use crate::tracee::{Event, Registers, Tracee};
use crate::{InterceptOptions, call, lock, restarts};

/// The events that a tracer needs. It lets go of a thread before that exits, so it never takes an exit status from a parent.
pub(super) const OPTIONS: i32 = libc::PTRACE_O_TRACESECCOMP
    | libc::PTRACE_O_TRACEVFORK
    | libc::PTRACE_O_TRACEEXIT
    | libc::PTRACE_O_TRACESYSGOOD;

/// The code segment of a 64-bit program.
const LONG_MODE: u64 = 0x33;
/// The bytes below the stack pointer that a function may use.
const RED_ZONE: u64 = 128;

/// A process with one thread gets shortcuts after this many stops. Most short commands end sooner.
const STOPS_BEFORE_SHORTCUTS: u32 = 64;

#[derive(Clone, Debug, Default)]
struct Process {
    /// The process that the traced command has started, and from which this one descends. It stands for a node or a client.
    family: i32,
    wall_clock: Option<Arc<Shared<WallClock>>>,
    has_stub: bool,
    /// The address for the code of its shortcuts, until they are installed.
    trampolines: Option<u64>,
    stops: u32,
    /// The address of the vDSO and the program's initial registers, while the stub is starting.
    starting: Option<(u64, Registers)>,
    /// The thread that each of the stub's spare stacks belongs to.
    stack_owners: Vec<i32>,
    threads: usize,
}

pub(super) struct Tracer {
    clock: Arc<Inner>,
    root: i32,
    /// The process of each thread.
    threads: HashMap<i32, i32>,
    processes: HashMap<i32, Process>,
    /// The original registers of each thread whose `open` was replaced, with the contents for the file that it gets instead.
    replaced_opens: HashMap<i32, (Registers, Vec<u8>)>,
    shortcuts: Shortcuts,
    /// The calls that a supervisor may intercept.
    supervised: Vec<Rule>,
}

impl Tracer {
    pub fn new(clock: Arc<Inner>, root: Tracee) -> Self {
        // The processes wait for this thread, so they are busy if it is.
        let own = nix::unistd::gettid().as_raw();
        if clock.is_compressed() {
            lock(&clock.load).add_thread(std::process::id() as i32, own);
        }
        let mut tracer = Self {
            clock,
            root: root.0,
            threads: HashMap::new(),
            processes: HashMap::new(),
            replaced_opens: HashMap::new(),
            shortcuts: Shortcuts::default(),
            supervised: call::rules(InterceptOptions::ALL),
        };
        tracer.add(root.0);
        tracer
    }

    /// Handles events until no tracee is left.
    pub fn run(mut self) {
        while let Some((tracee, event)) = Tracee::wait() {
            // A request fails only if the tracee was killed, and then it stops again to exit.
            let _ = self.handle(tracee, &event);
        }
    }

    fn handle(&mut self, tracee: Tracee, event: &Event) -> io::Result<()> {
        match *event {
            Event::Call => return self.call(tracee),
            Event::Return => self.finish_call(tracee)?,
            Event::Signal(signal) => {
                let _ = restarts::restart_if_spurious(tracee, &self.supervised);
                if signals::cancels_in_stub(tracee, signal) {
                    self.escape(tracee, Escape::Cancellation);
                } else if self.clock.is_compressed() {
                    let _ = signals::continue_if_ignored(tracee, signal);
                }
                return tracee.resume(signal);
            }
            // Either of these may come first. The parent is still alive at the first, so the child can inherit from it.
            Event::Birth => self.add(tracee.other_thread()?),
            Event::OtherStop => self.add(tracee.0),
            Event::GroupStop => {
                self.add(tracee.0);
                return tracee.listen();
            }
            Event::Exec => self.exec(tracee)?,
            Event::Exiting | Event::Exit => {
                self.remove(tracee.0);
                return tracee.detach();
            }
        }
        tracee.resume(0)
    }

    /// Registers a thread, unless it is known or has already exited.
    fn add(&mut self, thread: i32) {
        if self.threads.contains_key(&thread) {
            return;
        }
        let Some([pid, parent, tracer]) = Caller(thread).relatives(["Tgid:", "PPid:", "TracerPid:"]) else {
            return;
        };
        if tracer.0 == 0 {
            return;
        }
        if !self.processes.contains_key(&pid.0) {
            let inherited = self.processes.get(&parent.0).cloned().unwrap_or_default();
            let family = if [pid.0, parent.0].contains(&self.root) { pid.0 } else { inherited.family };
            if self.clock.is_compressed() {
                lock(&self.clock.load).add_process(pid.0, family);
            }
            self.processes
                .insert(pid.0, Process { family, stack_owners: Vec::new(), threads: 0, ..inherited });
        }
        self.install_shortcuts(pid.0);
        self.threads.insert(thread, pid.0);
        let process = self.processes.entry(pid.0).or_default();
        process.threads += 1;
        if self.clock.is_compressed() {
            lock(&self.clock.load).add_thread(pid.0, thread);
        }
    }

    /// Code can be changed safely only while no other thread can run it, so this is also tried just before a second one starts.
    fn install_shortcuts(&mut self, pid: i32) {
        let process = self.processes.entry(pid).or_default();
        if let Some(address) = process.trampolines.take_if(|_| process.threads == 1) {
            // Without them, the process is only slower. The dynamic linker may not have reached the C library yet.
            let installed = self.shortcuts.install(Caller(pid), address);
            let is_early = installed.is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
            process.trampolines = is_early.then_some(address);
        }
    }

    fn remove(&mut self, thread: i32) {
        let Some(pid) = self.threads.remove(&thread) else { return };
        self.replaced_opens.remove(&thread);
        let process = self.processes.entry(pid).or_default();
        process.threads = process.threads.saturating_sub(1);
        process.stack_owners.iter_mut().filter(|owner| **owner == thread).for_each(|owner| *owner = 0);
        if process.threads == 0 {
            self.processes.remove(&pid);
            lock(&self.clock.load).note_exit(pid);
            lock(&self.clock.timers).note_exit(pid);
        }
    }

    fn process(&mut self, thread: Tracee) -> (i32, &mut Process) {
        let pid = self.threads.get(&thread.0).copied().unwrap_or(thread.0);
        (pid, self.processes.entry(pid).or_default())
    }

    fn escape(&mut self, thread: Tracee, escape: Escape) {
        if let Some(wall_clock) = &self.process(thread).1.wall_clock {
            wall_clock.note_escape(escape);
        }
        self.clock.note_escape(Caller(thread.0).executable().unwrap_or_default(), escape);
    }

    /// Makes a new program run the loader before its first instruction.
    fn exec(&mut self, tracee: Tracee) -> io::Result<()> {
        // A thread that executes a program takes the ID of its process.
        let former = tracee.other_thread()?;
        if former != tracee.0 {
            self.add(tracee.0);
            self.remove(former);
        }
        lock(&self.clock.timers).note_exec(tracee.0);
        let process = self.process(tracee).1;
        (process.has_stub, process.trampolines, process.stops) = (false, None, 0);
        process.stack_owners.clear();
        if let Err(escape) = self.start_loader(tracee) {
            self.escape(tracee, escape);
        }
        Ok(())
    }

    fn start_loader(&mut self, tracee: Tracee) -> Result<(), Escape> {
        // The process has been killed if its registers cannot be read.
        let Ok(initial) = tracee.registers() else { return Ok(()) };
        if initial.cs != LONG_MODE {
            return Err(Escape::Architecture);
        }
        if loses_privileges(Caller(tracee.0)) {
            self.escape(tracee, Escape::Privileged);
        }
        let clock = Arc::clone(&self.clock);
        let process = self.process(tracee).1;
        let wall_clock = process.wall_clock.as_ref().map_or(u64::MAX, |wall_clock| wall_clock.id() as u64);
        let mut start = || {
            let vdso = vdso::address(Caller(tracee.0))?.ok_or(Errno::ENOENT)?;
            let mut registers = initial;
            registers.rip = clock.vdso.write_loader(tracee, vdso)?;
            let flags = (libc::SHM_RDONLY | libc::SHM_EXEC) as u64;
            let read_real = vdso + clock.vdso.clock_gettime;
            registers.set_arguments([clock.shared.id() as u64, STUB, flags, 0, read_real, wall_clock]);
            process.starting = Some((vdso, initial));
            tracee.set_registers(&registers)
        };
        start().or_else(|_| if tracee.is_dying() { Ok(()) } else { Err(Escape::Unmapped) })
    }

    /// Lets a program start, now that the loader has ended with this result.
    fn finish_loader(&mut self, tracee: Tracee, result: i64) -> io::Result<()> {
        let (vdso, mut initial) = self.process(tracee).1.starting.take().ok_or(Errno::EINVAL)?;
        let has_stub = result > 0 && self.clock.vdso.redirect(tracee, vdso).is_ok();
        let trampolines = (has_stub && self.clock.is_compressed()).then_some(result as u64);
        let process = self.process(tracee).1;
        (process.has_stub, process.trampolines) = (has_stub, trampolines);
        if !has_stub && !tracee.is_dying() {
            self.escape(tracee, Escape::Unmapped);
        }
        (initial.number, initial.rax) = (-1, 0);
        tracee.set_registers(&initial)
    }

    /// Decides a call that the filter has stopped, and resumes the thread.
    fn call(&mut self, tracee: Tracee) -> io::Result<()> {
        let (pid, process) = self.process(tracee);
        process.stops = process.stops.saturating_add(1);
        if process.stops >= STOPS_BEFORE_SHORTCUTS && process.stops.is_power_of_two() {
            self.install_shortcuts(pid);
        }
        let mut registers = tracee.registers()?;
        let [first, second, third, ..] = registers.arguments();
        let result = match registers.number {
            number::GETPRIORITY if first as i32 == REQUEST && second == Request::Started as u64 => {
                let _ = self.finish_loader(tracee, third as i64);
                None
            }
            number::GETPRIORITY if first as i32 == REQUEST => Some(self.answer(tracee, second, third as i64)),
            _ if !self.process(tracee).1.has_stub => None,
            number::PTRACE => {
                self.escape(tracee, Escape::Debugger);
                None
            }
            // A ring has timeouts without system calls. Most programs that use one can do without, as on an older kernel.
            number::IO_URING_SETUP => {
                self.clock.has_refused_ring.store(true, Relaxed);
                Some(-i64::from(libc::ENOSYS))
            }
            number::SETSOCKOPT if rules::PACKET_TIME_OPTIONS.contains(&(third as i32)) => {
                self.escape(tracee, Escape::PacketTimes);
                None
            }
            number::LISTEN => {
                lock(&self.clock.listeners).note_listen(Caller(tracee.0), pid, first as i32);
                None
            }
            number::CONNECT => {
                let call = self.connect(tracee, &registers);
                if call.is_to_unix_socket() {
                    return tracee.finish_call();
                }
                if lock(&self.clock.listeners).is_outside(&call) {
                    self.escape(tracee, Escape::OutsideServer);
                }
                return self.redirect(tracee, registers);
            }
            number::TIMERFD_CREATE => return tracee.finish_call(),
            number if past::REPORTS.contains(&number) => {
                return if self.past(tracee).has_deviated() {
                    tracee.finish_call()
                } else {
                    tracee.resume(0)
                };
            }
            number::UTIMENSAT => {
                self.past(tracee).note_given_times(third);
                None
            }
            number::OPEN | number::OPENAT => return self.open(tracee, registers),
            number if TimerCall::NUMBERS.contains(&number) => self.use_timer(tracee, &registers),
            _ => return self.redirect(tracee, registers),
        };
        if let Some(result) = result {
            (registers.number, registers.rax) = (-1, result);
            tracee.set_registers(&registers)?;
        }
        tracee.resume(0)
    }

    fn connect(&mut self, tracee: Tracee, registers: &Registers) -> Connect {
        let [descriptor, address, ..] = registers.arguments();
        let pid = self.process(tracee).0;
        Connect { caller: Caller(tracee.0), pid, descriptor: descriptor as i32, address }
    }

    fn answer(&mut self, tracee: Tracee, request: u64, value: i64) -> i64 {
        match request {
            _ if request == Request::Join as u64 => match Shared::attach(value as i32) {
                Ok(wall_clock) => self.process(tracee).1.wall_clock = Some(Arc::new(wall_clock)),
                Err(_) => return -i64::from(libc::EINVAL),
            },
            _ if request == Request::Unwatched as u64 => self.escape(tracee, Escape::Exhausted),
            _ if request == Request::Hold as u64 => self.clock.hold(value),
            _ => return lock(&self.clock.pace).limit / RATE_UNIT,
        }
        0
    }

    /// Returns the call's result, or `None` if the kernel should carry it out.
    fn use_timer(&mut self, tracee: Tracee, registers: &Registers) -> Option<i64> {
        let (pid, process) = self.process(tracee);
        let wall_clock = process.wall_clock.clone();
        let (number, arguments) = (registers.number, registers.arguments());
        let call = TimerCall { caller: Caller(tracee.0), pid, wall_clock, number, arguments };
        call.perform(&self.clock).unwrap_or_else(|_| {
            if !tracee.is_dying() {
                self.escape(tracee, Escape::Timer);
            }
            None
        })
    }

    /// Makes the thread call the stub instead of the kernel.
    fn redirect(&mut self, tracee: Tracee, mut registers: Registers) -> io::Result<()> {
        if let Some(stack) = self.stack(tracee, &registers) {
            (registers.rax, registers.number) = (registers.number, -1);
            (registers.rcx, registers.r11, registers.rip) = (registers.rip, stack, ENTRY_CALL);
            tracee.set_registers(&registers)?;
        } else {
            self.escape(tracee, Escape::Exhausted);
        }
        tracee.resume(0)
    }

    /// The stack for the stub. A signal handler may run on it, so it is the thread's own, unless that is a goroutine's stack
    /// with little room. Go keeps the address of its bounds in r14, and handles signals on another stack.
    fn stack(&mut self, tracee: Tracee, registers: &Registers) -> Option<u64> {
        let has_little_room = |[low, high]: [u64; 2]| {
            (low..high).contains(&registers.rsp)
                && (high - low).is_power_of_two()
                && registers.rsp - low < STACK_BYTES / 2
        };
        if !Caller(tracee.0).memory().read_words(registers.r14).is_ok_and(has_little_room) {
            return Some(registers.rsp - RED_ZONE);
        }
        let owners = &mut self.process(tracee).1.stack_owners;
        owners.resize(SPARE_STACKS, 0);
        let index =
            [tracee.0, 0].into_iter().find_map(|wanted| owners.iter().position(|owner| *owner == wanted))?;
        owners[index] = tracee.0;
        Some(STUB - index as u64 * STACK_BYTES)
    }

    fn past(&mut self, tracee: Tracee) -> Past<'_> {
        let wall_clock = self.process(tracee).1.wall_clock.clone();
        Past { caller: Caller(tracee.0), clock: &self.clock, wall_clock }
    }

    /// Gives the thread an anonymous file instead, if it opens a file in `/proc` that has times.
    fn open(&mut self, tracee: Tracee, original: Registers) -> io::Result<()> {
        let [first, second, third, ..] = original.arguments();
        let (directory, path, flags) = match original.number {
            number::OPEN => (libc::AT_FDCWD, first, second),
            _ => (first as i32, second, third),
        };
        let Some(contents) = self.past(tracee).proc_file(directory, path) else { return tracee.resume(0) };
        let flags = if flags as i32 & libc::O_CLOEXEC == 0 { 0 } else { libc::MFD_CLOEXEC };
        let mut registers = original;
        registers.number = number::MEMFD_CREATE;
        registers.set_arguments([path, flags.into(), 0, 0, 0, 0]);
        tracee.set_registers(&registers)?;
        self.replaced_opens.insert(tracee.0, (original, contents));
        tracee.finish_call()
    }

    fn finish_call(&mut self, tracee: Tracee) -> io::Result<()> {
        let mut registers = tracee.registers()?;
        let result = registers.rax;
        if let Some((mut original, contents)) = self.replaced_opens.remove(&tracee.0) {
            let is_filled = result < 0 || fs::write(Caller(tracee.0).link(result as i32), contents).is_ok();
            original.rax = if is_filled { result } else { -i64::from(libc::EIO) };
            return tracee.set_registers(&original);
        }
        if registers.number == number::TIMERFD_CREATE {
            let pid = self.process(tracee).0;
            lock(&self.clock.timers).note_new_descriptor(pid, result as i32);
        } else if registers.number == number::CONNECT {
            let call = self.connect(tracee, &registers);
            if result == 0 && lock(&self.clock.listeners).has_outside_peer(&call) {
                self.escape(tracee, Escape::OutsideServer);
            }
        } else if result >= 0 {
            registers.rax = self.past(tracee).shift_report(registers.number, registers.arguments(), result);
            if registers.rax != result {
                tracee.set_registers(&registers)?;
            }
        }
        Ok(())
    }
}

/// Whether a process runs a program that would have changed its user or group, if it were not traced.
fn loses_privileges(process: Caller) -> bool {
    let Ok(program) = fs::metadata(process.entry("exe")) else { return false };
    let changes = |bit: u32, owner: u32, own: u32| program.mode() & bit != 0 && owner != own;
    let (user, group) = (nix::unistd::geteuid(), nix::unistd::getegid());
    !user.is_root()
        && (changes(libc::S_ISUID, program.uid(), user.as_raw())
            || changes(libc::S_ISGID, program.gid(), group.as_raw()))
}
