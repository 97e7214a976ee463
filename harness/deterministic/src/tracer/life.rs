//! Threads and processes, from birth to death.
//!
//! Death takes real time: the kernel closes files and sends signals while a process ends. So no guest runs until every dying
//! thread is gone.

use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::call;
use super::state::{Process, Thread};
use super::{Tracer, sandbox, sys, watchdog};
use crate::Failure;
use crate::time::NEVER;

/// Kills all guests, and waits until they are gone.
pub(super) fn kill_all() {
    // In a PID namespace, this reaches all processes but process 1.
    let _ = kill(Pid::from_raw(-1), Signal::SIGKILL);
    while matches!(sys::wait(None, 0), Ok(_) | Err(Errno::EINTR)) {}
}

impl Tracer {
    /// The id and the state of the process of a thread.
    pub(super) fn process_of(&mut self, tid: i32) -> Result<(i32, &mut Process), Failure> {
        let unknown = || Failure::Internal(format!("unknown thread {tid}"));
        let pid = self.threads.get(&tid).ok_or_else(unknown)?.pid;
        Ok((pid, self.processes.get_mut(&pid).ok_or_else(unknown)?))
    }

    /// The threads of a process, in the order of their ids.
    pub(super) fn threads_of(&self, pid: i32) -> Vec<i32> {
        self.threads.iter().filter(|(_, thread)| thread.pid == pid).map(|(tid, _)| *tid).collect()
    }

    pub(super) fn adopt_first(&mut self, pid: i32) -> Result<(), Failure> {
        if !libc::WIFSTOPPED(watchdog::wait_briefly(pid)?) {
            return Err(Failure::Unavailable("its first guest exited before it could be traced".to_owned()));
        }
        let options = Options::PTRACE_O_TRACESECCOMP
            | Options::PTRACE_O_TRACECLONE
            | Options::PTRACE_O_TRACEFORK
            | Options::PTRACE_O_TRACEVFORK
            | Options::PTRACE_O_TRACEEXEC
            | Options::PTRACE_O_TRACESYSGOOD
            | Options::PTRACE_O_EXITKILL;
        ptrace::setoptions(Pid::from_raw(pid), options).map_err(Failure::unavailable("trace a process"))?;
        self.processes.insert(pid, Process::new(pid, None)?);
        self.add_thread(pid, pid);
        Ok(())
    }

    /// A thread has stopped in `clone`, after the kernel has made the new thread or process.
    pub(super) fn note_birth(&mut self, parent_tid: i32, is_vfork: bool) -> Result<(), Failure> {
        let tid =
            ptrace::getevent(Pid::from_raw(parent_tid)).map_err(Failure::internal("read an event"))? as i32;
        // The new thread begins with a SIGSTOP, which it never gets.
        watchdog::wait_briefly(tid)?;
        let registers = call::registers(parent_tid)?;
        let is_thread =
            registers.orig_rax as i64 == libc::SYS_clone && registers.rdi & libc::CLONE_THREAD as u64 != 0;

        let (parent_pid, parent) = self.process_of(parent_tid)?;
        let host = parent.host;
        if is_thread {
            self.add_thread(tid, parent_pid);
        } else {
            let process = Process {
                parent_pid,
                vfork_parent: is_vfork.then_some(parent_tid),
                ..Process::new(tid, Some(parent))?
            };
            self.processes.insert(tid, process);
            self.add_thread(tid, tid);
            self.threads.entry(parent_tid).and_modify(|parent| parent.has_forked = true);
        }
        if !is_vfork {
            self.schedule_call(parent_tid, host);
        }
        Ok(())
    }

    fn add_thread(&mut self, tid: i32, pid: i32) {
        self.threads.insert(tid, Thread { pid, due_ns: NEVER, is_blocked: true, ..Thread::default() });
        self.processes.entry(pid).and_modify(|process| process.threads += 1);
        self.wake(tid);
    }

    /// The running thread has ended, perhaps with its whole process.
    pub(super) fn note_death(&mut self, tid: i32, status: i32) -> Result<(), Failure> {
        let Some(thread) = self.threads.get(&tid) else { return Ok(()) };
        let pid = thread.pid;
        let ends_alone = thread.last_number == libc::SYS_exit && !thread.has_forked && tid != pid;
        self.bury(tid, status);
        if ends_alone {
            // The kernel has cleared the word for which `pthread_join` waits.
            self.wake_changed_futexes(Some(pid));
            return Ok(());
        }
        self.settle()
    }

    /// Kills a process, and waits until it is gone.
    pub(super) fn kill_process(&mut self, pid: i32) -> Result<(), Failure> {
        kill(Pid::from_raw(pid), Signal::SIGKILL).map_err(Failure::internal("kill a process"))?;
        self.settle()
    }

    /// Waits until all dying threads are gone, and wakes those that their deaths concern.
    fn settle(&mut self) -> Result<(), Failure> {
        // A thread that has got SIGKILL is no longer stopped. A death may kill further processes, by `PR_SET_PDEATHSIG`.
        let is_dying = |tid: &i32| ptrace::getevent(Pid::from_raw(*tid)).is_err();
        while let Some(dying) = self.threads.keys().copied().find(is_dying) {
            let (pid, _) = self.process_of(dying)?;
            // The kernel reports the main thread only after all others.
            let mut threads = self.threads_of(pid);
            threads.sort_by_key(|tid| *tid == pid);
            for tid in threads {
                let status = watchdog::wait_briefly(tid)?;
                self.bury(tid, status);
            }
        }
        // Orphans that had ended before their parents are now children of the engine.
        while let Ok((1.., _)) = sys::wait(None, libc::WNOHANG) {}

        self.wake_changed_futexes(None);
        for pid in Vec::from_iter(self.processes.keys().copied()) {
            self.notice_signals(pid, None)?;
        }
        Ok(())
    }

    /// Forgets a thread that has ended, and its process if that has no other thread.
    pub(super) fn bury(&mut self, tid: i32, status: i32) {
        if tid == self.first_pid {
            self.first_status = Some(sandbox::exit_status(status));
        }
        let Some(pid) = self.remove_thread(tid) else { return };
        let Some(process) = self.processes.get(&pid) else { return };
        if process.threads > 0 {
            // The main thread may wait to be the last one.
            return self.wake(pid);
        }
        // A parent that ignores SIGCHLD is not woken by it.
        for thread in self.threads_of(process.parent_pid) {
            if [libc::SYS_wait4, libc::SYS_waitid].contains(&self.threads[&thread].last_number) {
                self.wake(thread);
            }
        }
        self.release_vfork_parent(pid);
        self.timers.retain(|id, _| !id.belongs_to(pid));
        if let Some(listener) = self.processes.remove(&pid).and_then(|process| process.listener) {
            self.leave_listener(listener);
        }
    }

    /// Returns the id of the thread's process.
    pub(super) fn remove_thread(&mut self, tid: i32) -> Option<i32> {
        self.schedule(tid, NEVER);
        self.unwatch(tid);
        self.waiters.retain(|waiter| waiter.tid != tid);
        let pid = self.threads.remove(&tid)?.pid;
        let process = self.processes.get_mut(&pid)?;
        process.threads -= 1;
        if let Some(listener) = process.listener {
            self.withdraw_notification(listener, tid);
        }
        Some(pid)
    }

    pub(super) fn release_vfork_parent(&mut self, pid: i32) {
        if let Some(parent) = self.processes.get_mut(&pid).and_then(|process| process.vfork_parent.take()) {
            self.schedule(parent, self.now_ns);
        }
    }

    /// Pauses a process, or lets it continue.
    pub(super) fn set_paused(&mut self, pid: i32, is_paused: bool) {
        let Some(process) = self.processes.get_mut(&pid) else { return };
        process.is_paused = is_paused;
        if is_paused {
            return;
        }
        for tid in self.threads_of(pid) {
            if let Some(thread) = self.threads.get_mut(&tid)
                && std::mem::take(&mut thread.is_parked)
            {
                thread.is_blocked = true;
                self.wake(tid);
            }
        }
    }
}
