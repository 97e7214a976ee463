//! The live view, through a pseudo-terminal.

use std::fs::File;
use std::io::{Read, Write};
use std::process::Command;
use std::sync::{Arc, Mutex};

use nix::pty::openpty;
use nix::sys::termios::{LocalFlags, tcgetattr};
use ordalia_tiers::second_tier;
use tempfile::TempDir;

use crate::support::{Background, eventually, expect_in, json, results};

struct Terminal {
    program: Background,
    keyboard: File,
    device: File,
    parser: Arc<Mutex<vt100::Parser>>,
    directory: TempDir,
}

fn set_size(device: &File, rows: u16, columns: u16) {
    let words = format!("rows {rows} cols {columns}");
    assert!(
        Command::new("stty")
            .args(words.split(' '))
            .stdin(device.try_clone().unwrap())
            .status()
            .unwrap()
            .success()
    );
}

impl Terminal {
    fn run(command: &str, locale: &str, no_colour: &str) -> Self {
        let pty = openpty(None, None).unwrap();
        let directory = results();
        let keyboard = File::from(pty.master);
        let device = File::from(pty.slave);
        set_size(&device, 24, 80);
        let mut program = Command::new("setsid");
        let end = || device.try_clone().unwrap();
        program
            .args(["--ctty", env!("CARGO_BIN_EXE_ordalia")])
            .args(command.split(' '))
            .current_dir(&directory);
        program
            .envs([("TERM", "xterm"), ("LC_ALL", locale), ("NO_COLOR", no_colour)])
            .stdin(end())
            .stdout(end())
            .stderr(end());
        let parser =
            Arc::new(Mutex::new(vt100::Parser::new(24.try_into().unwrap(), 80.try_into().unwrap(), 0)));
        let mut output = keyboard.try_clone().unwrap();
        let shared = Arc::clone(&parser);
        let mut bytes = [0; 4096];
        std::thread::spawn(move || {
            while let Ok(length @ 1..) = output.read(&mut bytes) {
                shared.lock().unwrap().process(&bytes[..length]);
            }
        });
        Self { program: Background(program.spawn().unwrap()), keyboard, device, parser, directory }
    }

    fn screen(&self) -> vt100::Screen {
        self.parser.lock().unwrap().screen().clone()
    }

    /// Types, and waits for a text.
    fn keys(&mut self, keys: &str, text: &str) {
        self.keyboard.write_all(keys.as_bytes()).unwrap();
        eventually(text, || self.screen().contents().contains(text).then_some(()));
    }

    fn resize(&mut self, rows: u16, columns: u16, text: &str) {
        self.parser
            .lock()
            .unwrap()
            .screen_mut()
            .set_size(rows.try_into().unwrap(), columns.try_into().unwrap());
        set_size(&self.device, rows, columns);
        self.keys("", text);
    }

    fn has_colours(&self) -> bool {
        let screen = self.screen();
        (0..24 * 80).any(|at| screen.cell(at / 80, at % 80).unwrap().fgcolor() != vt100::Color::Default)
    }

    /// Waits for the exit status, and expects the terminal as it was.
    fn ended(&mut self) -> i32 {
        let status = eventually("the end", || self.program.0.try_wait().unwrap());
        eventually("the usual screen", || {
            Some(self.screen()).filter(|screen| !screen.alternate_screen() && !screen.hide_cursor())
        });
        assert!(
            tcgetattr(&self.keyboard).unwrap().local_flags.contains(LocalFlags::ICANON | LocalFlags::ECHO)
        );
        status.code().unwrap()
    }
}

#[second_tier]
#[test]
fn keys_inject_faults_that_are_recorded_and_end_the_run_with_a_verdict() {
    let mut terminal = Terminal::run("run raft-kv -n 3 -r 200 -t 10m --faults none", "C.UTF-8", "");
    terminal.keys("", "follower");
    assert!(terminal.has_colours());
    terminal.keys("2k", "killed");
    terminal.keys("p", "cannot inject");
    terminal.keys("h", "healed: kill n2");
    terminal.keys(" ", "frozen");
    terminal.resize(8, 50, "too small");
    terminal.resize(40, 120, "recent events");
    terminal.keys("3c", "n1 n2 | n3");
    terminal.keys("q", "verdict");
    // Whether so few operations prove enough depends on the machine.
    assert!(matches!(terminal.ended(), 0 | 2));
    let run = terminal.directory.path().join("results/latest");
    let faults = &json(&run.join("schedule.json"))["faults"];
    let checkers = &json(&run.join("verdict.json"))["checkers"];
    assert_eq!([&faults[0]["kind"], &faults[1]["kind"]], ["kill", "partition"]);
    assert!(checkers["run"]["valid"] == true && checkers["faults"]["valid"] == true, "{checkers}");
    expect_in(
        terminal.directory.path(),
        "sim raft-kv -w register -r 50 --seed 1 --schedule results/latest/schedule.json",
        0,
        "faults=kill,partition",
    );
}

#[second_tier]
#[test]
fn a_sweep_needs_no_colours_and_no_utf_8_and_ends_at_ctrl_c() {
    let mut terminal = Terminal::run(
        "sim raft-kv --reads local -w register -t 2s -j 1 --seeds 0..100000 --shrink-time 1ms",
        "C",
        "1",
    );
    terminal.keys("", "linearizable");
    terminal.keys("", "left");
    assert!(terminal.screen().contents().is_ascii() && !terminal.has_colours());
    terminal.keys("\x03", "");
    assert_eq!(terminal.ended(), 1);
}

#[second_tier]
#[test]
fn a_terminated_program_restores_the_terminal() {
    let mut terminal = Terminal::run("run echo -t 10m -r 10 --faults none", "C", "");
    terminal.keys("", "ops/s");
    nix::sys::signal::kill(
        nix::unistd::Pid::from_raw(terminal.program.0.id() as i32),
        nix::sys::signal::SIGTERM,
    )
    .unwrap();
    assert_eq!(terminal.ended(), 143);
}
