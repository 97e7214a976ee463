//! A node with a supervisor and a directory.

use std::fs;
use std::io::{BufRead, BufReader, Lines, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Output, Stdio};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use ordalia_supervisor::{
    DataLossMode, InterceptOptions, PowerLossReport, Skew, Supervisor, SyscallFault, clock,
};
use rustix::fs::{IFlags, ioctl_getflags, ioctl_setflags};
use tempfile::TempDir;

pub const IMPORTS: &str =
    "import ctypes, errno, mmap, os, subprocess, sys, threading, time\nfrom os import *\n";

/// The path of the interpreter itself. `python3` may be a script of a version manager, which is slow under a supervisor.
pub static PYTHON: LazyLock<String> = LazyLock::new(|| {
    let output =
        Command::new("python3").args(["-ISc", "import sys; print(sys.executable)"]).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
});

pub const ALL_LOSSES: [DataLossMode; 5] = [
    DataLossMode::Everything,
    DataLossMode::Suffix,
    DataLossMode::Torn,
    DataLossMode::Blocks,
    DataLossMode::Growth,
];

pub struct Machine {
    pub supervisor: Supervisor,
    pub top: TempDir,
}

impl Machine {
    pub fn new() -> Self {
        Self::start(false)
    }

    /// A machine whose wall clock can be skewed. All its processes are traced.
    pub fn with_clock() -> Self {
        Self::start(true)
    }

    fn start(clock: bool) -> Self {
        let top = tempfile::tempdir().unwrap();
        let watched = InterceptOptions { files: true, directories: true, clock, steps: true, stalls: true };
        Self { supervisor: Supervisor::start(&top.path().join("data"), watched).unwrap(), top }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.supervisor.data().path().join(name)
    }

    /// A program that runs in the data directory.
    pub fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).current_dir(self.path(""));
        self.supervisor.entrance().admit(&mut command);
        command
    }

    /// Runs a program to its end, and returns its output.
    #[track_caller]
    pub fn run(&self, words: &[&str]) -> String {
        let output = output_of(&mut self.command(words));
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a script that has all names of the module `os`.
    #[track_caller]
    pub fn python(&self, script: &str) -> String {
        self.run(&[PYTHON.as_str(), "-ISc", &format!("{IMPORTS}{script}")])
    }

    /// Starts such a script, or a program, for a dialogue in lines.
    pub fn talk_to_python(&self, script: &str) -> Dialogue {
        self.talk_to(&[PYTHON.as_str(), "-ISuc", &format!("{IMPORTS}{script}")])
    }

    /// Starts a Python script below another process, like a node below its guard. Only then can it be traced.
    pub fn talk_to_guarded_python(&self, script: &str) -> Dialogue {
        let script = format!("{IMPORTS}{script}");
        self.talk_to(&["timeout", "--signal=KILL", "60", PYTHON.as_str(), "-ISuc", &script])
    }

    pub fn talk_to(&self, words: &[&str]) -> Dialogue {
        let mut child = self.command(words).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        Dialogue { lines: BufReader::new(child.stdout.take().unwrap()).lines(), child }
    }

    /// Compiles a static program in Go, and returns its path.
    pub fn compile_go(&self, source: &str) -> String {
        fs::write(self.top.path().join("main.go"), source).unwrap();
        let mut go = Command::new("go");
        assert!(
            go.args(["build", "main.go"])
                .env("CGO_ENABLED", "0")
                .current_dir(&self.top)
                .status()
                .unwrap()
                .success()
        );
        self.top.path().join("main").display().to_string()
    }

    /// Gives a file an attribute, as `chattr` does. False if its file system does not have it.
    pub fn set_attribute(&self, name: &str, attribute: IFlags) -> bool {
        let file = fs::File::open(self.path(name)).unwrap();
        ioctl_getflags(&file).and_then(|flags| ioctl_setflags(&file, flags | attribute)).is_ok()
    }

    /// Begins the fault 0, which sets the wall clock so many seconds ahead.
    pub fn set_clock_ahead(&self, seconds: i64) {
        self.supervisor.begin(0, SyscallFault::Clock(Skew { offset_ms: seconds * 1000, ..Skew::default() }));
    }

    pub fn lose_everything(&self) -> PowerLossReport {
        self.supervisor.lose_power(DataLossMode::Everything, false, 0).unwrap()
    }

    /// The text of a file without zeros, or `absent`.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).map_or("absent".to_owned(), |text| text.replace('\0', ""))
    }
}

/// Runs a command that may be on a clock, and that prints little.
pub fn output_of(command: &mut Command) -> Output {
    clock::wait(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
        .unwrap()
}

/// A running program. It is killed when this is dropped.
pub struct Dialogue {
    child: Child,
    pub lines: Lines<BufReader<ChildStdout>>,
}

impl Dialogue {
    pub fn tell(&mut self, line: &str) {
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
    }

    pub fn hear(&mut self) -> String {
        self.lines.next().unwrap().unwrap()
    }

    pub fn ask(&mut self, line: &str) -> String {
        self.tell(line);
        self.hear()
    }

    pub fn kill(&mut self) {
        let _ = self.child.kill();
        // The tracer of a clock may have collected the process.
        let _ = self.child.wait();
    }
}

impl Drop for Dialogue {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Waits for a condition that another process brings about.
#[track_caller]
pub fn eventually(what: &str, is_done: impl Fn() -> bool) {
    let begun = Instant::now();
    while !is_done() {
        assert!(begun.elapsed() < Duration::from_secs(60), "timed out waiting for {what}");
        std::thread::yield_now();
    }
}
