//! Measures how busy the processes on a clock are, from the scheduler statistics in `/proc`.

use std::collections::HashMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;

/// The threads of all processes on a clock.
#[derive(Debug, Default)]
pub(super) struct Load {
    threads: HashMap<i32, Thread>,
    /// The CPU time that each family has used since the last measurement.
    families: HashMap<i32, i64>,
}

#[derive(Debug)]
struct Thread {
    /// The thread's directory in `/proc`.
    directory: String,
    statistics: File,
    family: i32,
    /// The time that it has run, and the time that it has waited for a processor.
    times_ns: [i64; 2],
    /// Whether it was seen to sleep since it last ran.
    is_asleep: bool,
}

impl Thread {
    /// Returns how much both times have grown. `None` if the thread is gone.
    fn advance(&mut self) -> Option<[i64; 2]> {
        let mut text = [0; 64];
        let length = self.statistics.read_at(&mut text, 0).ok()?;
        let mut numbers = str::from_utf8(&text[..length]).ok()?.split(' ').map(|number| number.parse().ok());
        let times_ns = [numbers.next()??, numbers.next()??];
        let before_ns = std::mem::replace(&mut self.times_ns, times_ns);
        Some([times_ns[0] - before_ns[0], times_ns[1] - before_ns[1]])
    }

    /// Whether a thread that has not run for a whole tick is waiting for a disk or a processor.
    fn is_held_up(&mut self) -> bool {
        if !self.is_asleep {
            let stat = fs::read(format!("{}/stat", self.directory)).unwrap_or_default();
            // The state follows the name, which is in parentheses and may contain some.
            let after_name = stat.rsplit(|byte| *byte == b')').next().unwrap_or_default();
            self.is_asleep = !matches!(after_name.get(1), Some(b'D' | b'R'));
        }
        !self.is_asleep
    }
}

impl Load {
    pub fn add(&mut self, pid: i32, thread: i32, family: i32) {
        let directory = format!("/proc/{pid}/task/{thread}");
        if let Ok(statistics) = File::open(format!("{directory}/schedstat")) {
            self.threads
                .insert(thread, Thread { directory, statistics, family, times_ns: [0; 2], is_asleep: false });
        }
    }

    /// A script's commands may not live until the next measurement, so their time is counted when they exit.
    pub fn remove(&mut self, thread: i32) {
        if let Some(mut thread) = self.threads.remove(&thread)
            && let Some([run_ns, _]) = thread.advance()
        {
            *self.families.entry(thread.family).or_default() += run_ns;
        }
    }

    /// Returns the share of the time since the last call for which the busiest thread or family was busy. A family counts too,
    /// because work that passes from one of its threads to the next saturates none of them.
    pub fn measure(&mut self, elapsed_ns: i64) -> f64 {
        let mut busiest_ns = 0;
        self.threads.retain(|_, thread| {
            let Some([run_ns, wait_ns]) = thread.advance() else { return false };
            if run_ns > 0 {
                thread.is_asleep = false;
                *self.families.entry(thread.family).or_default() += run_ns;
            }
            let is_held_up = run_ns == 0 && thread.is_held_up();
            busiest_ns = busiest_ns.max(if is_held_up { elapsed_ns } else { run_ns + wait_ns });
            true
        });
        let busiest_ns = self.families.drain().map(|(_, run_ns)| run_ns).fold(busiest_ns, i64::max);
        busiest_ns as f64 / elapsed_ns.max(1) as f64
    }
}
