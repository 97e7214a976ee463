//! Measures how busy the processes on a clock are.
//!
//! The CPU time of a whole process is cheap to read. Only the statistics of single threads show waits for a processor or a disk,
//! and a database has hundreds of threads, so the quiet ones are looked at less often.

use std::collections::HashMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use nix::time::ClockId;
use nix::unistd::{Pid, SysconfVar, sysconf};

use super::layout::BILLION;

/// A thread is quiet if it was busy for less than this share of the time. It is then looked at once in so many measurements.
const QUIET_SHARE: f64 = 0.1;
const QUIET_PERIOD: u32 = 6;

/// The processes and threads on a clock.
#[derive(Debug, Default)]
pub(super) struct Load {
    processes: HashMap<i32, Process>,
    threads: HashMap<i32, Thread>,
    /// The CPU time that each family has used since the last measurement.
    families: HashMap<i32, i64>,
    measurements: u32,
    /// The average number of the machine's other runnable threads for each processor.
    crowding: f64,
}

#[derive(Debug)]
struct Process {
    family: i32,
    clock: ClockId,
    used_ns: i64,
}

#[derive(Debug)]
struct Thread {
    /// The thread's directory in `/proc`.
    directory: String,
    statistics: File,
    /// The time that it had run and had waited for a processor at the last look, and the real time since.
    times_ns: [i64; 2],
    unseen_ns: i64,
    is_quiet: bool,
    /// Whether it has slept since it last ran. `None` if that is not known.
    is_asleep: Option<bool>,
}

impl Process {
    /// Adds the CPU time since the last call to the process's family. Returns false if the process is gone.
    fn advance(&mut self, families: &mut HashMap<i32, i64>) -> bool {
        let Ok(used) = self.clock.now() else { return false };
        let used_ns = used.tv_sec() * BILLION + used.tv_nsec();
        *families.entry(self.family).or_default() += used_ns - std::mem::replace(&mut self.used_ns, used_ns);
        true
    }
}

impl Thread {
    /// Returns the share of the time since the last look for which the thread was busy. `None` if it is gone.
    fn look(&mut self) -> Option<f64> {
        let mut text = [0; 64];
        let length = self.statistics.read_at(&mut text, 0).ok()?;
        let mut numbers = str::from_utf8(&text[..length]).ok()?.split(' ').map(|number| number.parse().ok());
        let [run_ns, wait_ns] = [numbers.next()??, numbers.next()??];
        let [ran_ns, waited_ns] = std::mem::replace(&mut self.times_ns, [run_ns, wait_ns]);
        let mut share =
            (run_ns - ran_ns + wait_ns - waited_ns) as f64 / std::mem::take(&mut self.unseen_ns) as f64;

        if run_ns > ran_ns {
            self.is_asleep = None;
        } else if self.is_asleep != Some(true) {
            // The statistics miss a wait until it has ended. A thread that is seen to wait only once may just have woken up.
            let is_asleep = self.read_is_asleep();
            if self.is_asleep.replace(is_asleep) == Some(false) && !is_asleep {
                share = 1.0;
            }
        }
        self.is_quiet = share < QUIET_SHARE && self.is_asleep != Some(false);
        Some(share)
    }

    /// False if the thread is waiting for a disk or a processor.
    fn read_is_asleep(&self) -> bool {
        let stat = fs::read(format!("{}/stat", self.directory)).unwrap_or_default();
        // The state follows the name, which is in parentheses and may contain some.
        let after_name = stat.rsplit(|byte| *byte == b')').next().unwrap_or_default();
        !matches!(after_name.get(1), Some(b'D' | b'R'))
    }
}

impl Load {
    pub fn add_process(&mut self, pid: i32, family: i32) {
        if let Ok(clock) = ClockId::pid_cpu_clock_id(Pid::from_raw(pid)) {
            self.processes.insert(pid, Process { family, clock, used_ns: 0 });
        }
    }

    pub fn add_thread(&mut self, pid: i32, id: i32) {
        let directory = format!("/proc/{pid}/task/{id}");
        if let Ok(statistics) = File::open(format!("{directory}/schedstat")) {
            let thread = Thread {
                directory,
                statistics,
                times_ns: [0; 2],
                unseen_ns: 0,
                is_quiet: false,
                is_asleep: None,
            };
            self.threads.insert(id, thread);
        }
    }

    /// A script's commands may not live until the next measurement, so their time is counted when they begin to exit.
    pub fn note_exit(&mut self, pid: i32) {
        if let Some(process) = self.processes.get_mut(&pid) {
            process.advance(&mut self.families);
        }
    }

    /// Returns the share of the last `elapsed_ns` for which the busiest thread or family was busy. A family counts too, because
    /// work that passes from one of its threads to the next saturates none of them.
    pub fn measure(&mut self, elapsed_ns: i64) -> f64 {
        self.processes.retain(|_, process| process.advance(&mut self.families));
        let busiest_ns = self.families.drain().map(|(_, used_ns)| used_ns).max().unwrap_or(0);
        self.crowding += (crowding().unwrap_or(0.0) - self.crowding) / f64::from(QUIET_PERIOD);
        // On a crowded machine, a family that is never idle gets only a part of a processor.
        let mut busiest = busiest_ns as f64 / elapsed_ns as f64 * self.crowding.max(1.0);

        self.measurements = self.measurements.wrapping_add(1);
        self.threads.retain(|id, thread| {
            thread.unseen_ns += elapsed_ns;
            if thread.is_quiet && !self.measurements.wrapping_add_signed(*id).is_multiple_of(QUIET_PERIOD) {
                return true;
            }
            let share = thread.look();
            busiest = busiest.max(share.unwrap_or(0.0));
            share.is_some()
        });
        busiest
    }
}

/// The number of runnable threads for each processor, apart from this one; see `proc_loadavg(5)`.
fn crowding() -> Option<f64> {
    static PROCESSORS: LazyLock<Option<i64>> =
        LazyLock::new(|| sysconf(SysconfVar::_NPROCESSORS_ONLN).ok()?);
    let text = fs::read_to_string("/proc/loadavg").ok()?;
    let runnable: f64 = text.split([' ', '/']).nth(3)?.parse().ok()?;
    Some((runnable - 1.0) / (*PROCESSORS)? as f64)
}
