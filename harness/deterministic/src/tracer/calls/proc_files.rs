//! The `/proc` files. A few are real, a few are synthetic, and the rest are hidden because they would expose
//! the real machine.

use std::fmt::Write;
use std::fs;
use std::path::Path;

use super::machine::{FREE_BYTES, MEMORY_BYTES, RESIDENT_BYTES};
use crate::network::Protocol;
use crate::time::{MILLISECOND, SECOND};
use crate::tracer::Tracer;
use crate::tracer::call::Call;

/// The entries of a process that depend only on what the guests have done. Some of them are directories or links.
const REAL_ENTRIES: &str = "auxv children cmdline comm coredump_filter cwd environ exe fd fdinfo limits maps mem oom_score_adj root syscall task";

/// The directories and files of `/proc/sys` that change only if an administrator changes them.
const REAL_SETTINGS: &str = "sys/net/ sys/vm/ sys/fs/file-max sys/fs/nr_open sys/fs/pipe-max-size sys/kernel/osrelease \
                             sys/kernel/ostype sys/kernel/hostname sys/kernel/pid_max sys/kernel/ngroups_max \
                             sys/kernel/cap_last_cap version filesystems";

/// The lines of `status` that are kept.
const STATUS_LINES: &str = "Name Umask Tgid Pid PPid Uid Gid Threads SigPnd ShdPnd SigBlk SigIgn SigCgt";

const PAGE_BYTES: u64 = 4096;

pub(super) enum ProcFile {
    Real,
    MadeUp(String),
    Missing,
}

impl Tracer {
    /// `name` is the path below `/proc`, without links.
    pub(super) fn proc_file(&mut self, call: &Call, name: &str) -> ProcFile {
        let parts = Vec::from_iter(name.split('/').filter(|part| !part.is_empty()));
        let Some(first) = parts.first() else { return ProcFile::Real };
        let Ok(owner) = first.parse() else { return self.machine_file(call, name) };
        let (tid, entry) = match parts[1..] {
            [] => return ProcFile::Real,
            ["task", tid, entry, ..] => (tid.parse().unwrap_or(0), entry),
            [entry, ..] => (owner, entry),
        };
        let made_up = match entry {
            _ if REAL_ENTRIES.split(' ').any(|real| real == entry) => return ProcFile::Real,
            "net" => self.network_file(call, parts.last().unwrap_or(first)),
            "stat" => self.thread_stat(tid),
            "status" => thread_status(tid, self.state_of(tid)),
            "statm" => Some(format!("{pages} {pages} 0 0 0 0 0\n", pages = RESIDENT_BYTES / PAGE_BYTES)),
            "cgroup" => Some("0::/\n".to_owned()),
            "mountinfo" => Some("1 1 0:1 / / rw - tmpfs tmpfs rw\n".to_owned()),
            "mounts" => return self.machine_file(call, entry),
            _ => None,
        };
        made_up.map_or(ProcFile::Missing, ProcFile::MadeUp)
    }

    /// A file in `/proc/net`.
    fn network_file(&self, call: &Call, name: &str) -> Option<String> {
        let protocol = match name {
            "tcp" | "tcp6" => Protocol::Tcp,
            "udp" | "udp6" => Protocol::Udp,
            "if_inet6" => return Some(format!("{:032x} 01 80 10 80       lo\n", 1)),
            _ => return None,
        };
        let mut open = Vec::new();
        for (id, key) in &self.descriptors.by_socket {
            open.push((*id, self.descriptors.all.get(key)?.inode));
        }
        Some(self.network.table(call.host, protocol, name.ends_with('6'), &open))
    }

    fn machine_file(&mut self, call: &Call, name: &str) -> ProcFile {
        let kilobytes = |bytes: u64| bytes / 1024;
        ProcFile::MadeUp(match name {
            _ if REAL_SETTINGS.split_whitespace().any(|real| name.starts_with(real)) => {
                return ProcFile::Real;
            }
            "meminfo" => format!(
                "MemTotal: {total} kB\nMemFree: {free} kB\nMemAvailable: {free} kB\nBuffers: 0 kB\nCached: 0 kB\nSwapTotal: 0 kB\n\
                 SwapFree: 0 kB\nActive: 0 kB\nInactive: 0 kB\n",
                total = kilobytes(MEMORY_BYTES),
                free = kilobytes(FREE_BYTES),
            ),
            "cpuinfo" => "processor\t: 0\nmodel name\t: virtual\ncpu MHz\t\t: 2000.000\n\n".to_owned(),
            "stat" => {
                let times = "0 0 0 0 0 0 0 0 0 0";
                format!("cpu  {times}\ncpu0 {times}\nctxt 0\nbtime {}\n", self.page.wall_offset_ns / SECOND)
            }
            "loadavg" => "0.00 0.00 0.00 1/1 1\n".to_owned(),
            "uptime" => format!("{}.00 0.00\n", self.now_ns / SECOND),
            "mounts" => "tmpfs / tmpfs rw 0 0\n".to_owned(),
            "sys/kernel/random/boot_id" => "00000000-0000-4000-8000-000000000000\n".to_owned(),
            "sys/kernel/random/uuid" => uuid(self.random_bytes(call.host, 16)),
            _ => return ProcFile::Missing,
        })
    }

    /// The state of a thread as Linux would show it. In truth all are stopped by the engine.
    fn state_of(&mut self, tid: i32) -> char {
        let Some(thread) = self.threads.get(&tid) else { return 'Z' };
        if self.processes.get(&thread.pid).is_some_and(|process| process.is_paused) {
            'T'
        } else if !thread.is_blocked {
            'R'
        } else if thread.is_held() && self.is_interrupted(tid) {
            'D'
        } else {
            'S'
        }
    }

    /// See `proc_pid_stat(5)`.
    fn thread_stat(&mut self, tid: i32) -> Option<String> {
        const FIELDS: usize = 50;
        let real = fs::read_to_string(format!("/proc/{tid}/stat")).ok()?;
        let (id_and_name, rest) = real.rsplit_once(") ")?;
        let real = Vec::from_iter(rest.split(' '));
        let pid = self.threads.get(&tid).map_or(tid, |thread| thread.pid);

        let mut line = format!("{id_and_name}) {}", self.state_of(tid));
        for index in 1..FIELDS {
            let field = match index {
                // The parent, the process group, the session, and the number of threads.
                1..=3 | 17 => (*real.get(index)?).to_owned(),
                11 => (self.cpu_time_ns(pid) / (10 * MILLISECOND)).to_string(),
                20 => RESIDENT_BYTES.to_string(),
                21 => (RESIDENT_BYTES / PAGE_BYTES).to_string(),
                _ => "0".to_owned(),
            };
            write!(line, " {field}").ok()?;
        }
        Some(line + "\n")
    }
}

fn thread_status(tid: i32, state: char) -> Option<String> {
    let real = fs::read_to_string(Path::new("/proc").join(tid.to_string()).join("status")).ok()?;
    let mut status = String::new();
    for line in real.lines() {
        let name = line.split(':').next()?;
        if name == "State" {
            writeln!(status, "State:\t{state}").ok()?;
        } else if ["VmSize", "VmHWM", "VmRSS"].contains(&name) {
            writeln!(status, "{name}:\t{} kB", RESIDENT_BYTES / 1024).ok()?;
        } else if STATUS_LINES.split(' ').any(|kept| kept == name) {
            writeln!(status, "{line}").ok()?;
        }
    }
    Some(status)
}

/// A random UUID (version 4) of 16 random bytes.
fn uuid(mut bytes: Vec<u8>) -> String {
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let digits = String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")));
    format!("{}-{}-{}-{}-{}\n", &digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..])
}
