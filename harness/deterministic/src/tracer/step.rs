//! Runs one thread until its next stop.

use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use nix::unistd::Pid;

use super::breakpoints::Hits;
use super::call::{self, Action, Call, CallError};
use super::names::call_name;
use super::spin::{self, CpuMeter, Halt};
use super::state::Stop;
use super::watchdog::Watchdog;
use super::{Tracer, sys};
use crate::Failure;
use crate::time::NEVER;

/// The time that a thread lets others run first after [`Action::Yield`].
const YIELD_NS: u64 = 100;

impl Tracer {
    pub(super) fn step(&mut self, tid: i32) -> Result<(), Failure> {
        self.schedule(tid, NEVER);
        self.unwatch(tid);
        let Some(thread) = self.threads.get_mut(&tid) else { return Ok(()) };
        thread.is_blocked = false;
        if self.processes.get(&thread.pid).is_some_and(|process| process.is_paused) {
            thread.is_parked = true;
            return Ok(());
        }
        match std::mem::take(&mut thread.stop) {
            Stop::Ready => self.run_thread(tid, 0),
            Stop::Signal(signal) => self.run_thread(tid, signal),
            Stop::Call(call) => self.decide(call),
        }
    }

    /// Asks the handler of a call, and carries out its decision.
    fn decide(&mut self, mut call: Box<Call>) -> Result<(), Failure> {
        let tid = call.tid;
        let action = match self.handle(&mut call) {
            Ok(action) => action,
            Err(CallError::Guest(errno)) => Action::Return(-(errno as i64)),
            Err(CallError::Engine(failure)) => return Err(failure),
        };
        match action {
            Action::Kernel => {}
            Action::Return(result) | Action::Yield(result) => call.set_result(result)?,
            Action::Interrupt => call.set_interrupted()?,
            Action::Repeat => call.rewind()?,
            Action::Gone => return Ok(()),
            Action::Block => {
                self.block(call);
                return Ok(());
            }
        }

        if let Err(expected) = self.trace.record(&call, action, self.now_ns)? {
            return Err(self.trace.divergence(&self.guest(tid), &call, expected, self.now_ns));
        }
        // The guest may close its file next, and the engine's copy must not keep it open.
        drop(call);
        if let Action::Yield(_) = action {
            self.schedule(tid, self.now_ns + YIELD_NS);
            return Ok(());
        }
        self.run_thread(tid, 0)
    }

    fn block(&mut self, mut call: Box<Call>) {
        let tid = call.tid;
        self.alert_sysmon(&call);
        self.schedule(tid, call.deadline_ns.unwrap_or(NEVER).min(call.retry_ns.take().unwrap_or(NEVER)));
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        // A thread that only yields does not wait for anything.
        if call.number != libc::SYS_sched_yield {
            thread.streak = 0;
        }
        thread.is_blocked = true;
        thread.stop = Stop::Call(call);
    }

    /// Resumes a thread, and waits until it stops again or ends.
    fn run_thread(&mut self, tid: i32, signal: i32) -> Result<(), Failure> {
        let pid = self.threads.get(&tid).map_or(0, |thread| thread.pid);
        self.page.set_time(self.now_ns, self.skew_ns(pid, self.now_ns));
        let spinning_since_ns = self.threads.get_mut(&tid).and_then(|thread| thread.spinning_since_ns.take());
        let halt = self.run_past_breakpoints(tid, signal, spinning_since_ns.is_some())?;
        self.note_wall_readings(pid, self.page.wall_readings());
        let (stopped, status) = match halt {
            Halt::Event(stopped, status) => (stopped, status),
            Halt::Spinning => return self.park_spinner(tid, spinning_since_ns.unwrap_or(self.now_ns)),
        };
        if !libc::WIFSTOPPED(status) {
            return self.note_death(stopped, status);
        }
        match status >> 16 {
            libc::PTRACE_EVENT_SECCOMP => self.note_call(tid),
            libc::PTRACE_EVENT_EXEC => self.note_exec(tid, stopped),
            libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK => self.note_birth(tid, false),
            libc::PTRACE_EVENT_VFORK => self.note_birth(tid, true),
            _ => self.note_signal(tid, libc::WSTOPSIG(status)),
        }
    }

    /// Runs a thread until it has an event, or is found to spin.
    fn run_past_breakpoints(
        &mut self,
        tid: i32,
        mut signal: i32,
        was_spinning: bool,
    ) -> Result<Halt, Failure> {
        // A thread that has spun will probably continue to, so it is examined without delay.
        let mut examined = if was_spinning { spin::examine_briefly(tid)? } else { None };
        let mut hits = Hits::default();
        loop {
            let halt = match examined.take() {
                Some(halt) => halt,
                None => self.resume_and_wait(tid, std::mem::take(&mut signal))?,
            };
            if halt != Halt::Event(tid, spin::TRAPPED) {
                return Ok(halt);
            }
            if let Some(halt) = self.pass_breakpoint(tid, &mut hits)? {
                return Ok(halt);
            }
        }
    }

    fn resume_and_wait(&mut self, tid: i32, signal: i32) -> Result<Halt, Failure> {
        sys::resume(tid, signal).map_err(Failure::internal("resume a thread"))?;
        let last_number = self.threads.get(&tid).map_or(-1, |thread| thread.last_number);
        // If the whole process may end, its other threads must be reaped first.
        let mut may_end_others = signal != 0
            || [libc::SYS_exit_group, libc::SYS_execve, libc::SYS_execveat].contains(&last_number);
        let mut meter = CpuMeter::default();
        let mut watchdog = Watchdog::default();
        loop {
            match sys::wait((!may_end_others).then_some(tid), 0) {
                Ok((other, status)) if other != tid && !libc::WIFSTOPPED(status) => self.bury(other, status),
                Ok((stopped, status)) => return Ok(Halt::Event(stopped, status)),
                Err(Errno::EINTR) => {
                    if watchdog.is_stuck(tid) {
                        return Err(Failure::Blocked {
                            guest: self.guest(tid),
                            call: call_name(last_number),
                        });
                    }
                    if let Some(halt) = self.check_for_spin(tid, &mut meter)? {
                        return Ok(halt);
                    }
                    // A tick alone must change nothing: during a `clone`, the next event could come from the
                    // new thread.
                    may_end_others |= watchdog.is_zombie;
                }
                Err(errno) => {
                    return Err(Failure::Internal(format!("cannot wait for thread {tid}: {errno}")));
                }
            }
        }
    }

    /// A thread has stopped before a system call.
    fn note_call(&mut self, tid: i32) -> Result<(), Failure> {
        let (pid, process) = self.process_of(tid)?;
        let mut call = Call::new(tid, pid, process.host, call::registers(tid)?);
        process.calls += 1;
        if process.listener.is_some() {
            let data = ptrace::getevent(Pid::from_raw(tid)).map_err(Failure::internal("read an event"))?;
            call.is_watched = self.is_watched(&call, data as u32);
        }

        let host = call.host;
        if let Some(thread) = self.threads.get_mut(&tid) {
            thread.yields =
                if call.number == libc::SYS_sched_yield { thread.yields.saturating_add(1) } else { 0 };
            thread.last_number = call.number;
            thread.stop = Stop::Call(Box::new(call));
        }
        self.schedule_call(tid, host);
        Ok(())
    }

    /// A thread has stopped before the delivery of a signal.
    fn note_signal(&mut self, tid: i32, signal: i32) -> Result<(), Failure> {
        let (pid, process) = self.process_of(tid)?;
        let host = process.host;
        let stop = if signal == libc::SIGSEGV && self.emulate_instruction(tid)? {
            Stop::Ready
        } else if self.stops_process(tid, signal) {
            self.set_paused(pid, true);
            Stop::Ready
        } else {
            Stop::Signal(signal)
        };
        if let Some(thread) = self.threads.get_mut(&tid) {
            thread.stop = stop;
        }
        self.schedule_call(tid, host);
        Ok(())
    }
}
