//! Takes over the terminal, and restores it at the end, after a panic, and at a signal.

use std::io::{self, IsTerminal};
use std::sync::{Mutex, Once};

use nix::unistd::{getpgrp, tcgetpgrp};
use ratatui::crossterm::terminal::{self, EnterAlternateScreen, LeaveAlternateScreen};
use ratatui::crossterm::{cursor, execute};
use tokio::signal::unix::{SignalKind, signal};

use crate::streams::{hold_notes, lock, note, release_notes};

static IS_TAKEN: Mutex<bool> = Mutex::new(false);
/// The last panics. Their messages vanish with the screen.
static PANICS: Mutex<[String; 2]> = Mutex::new([String::new(), String::new()]);

/// A guard that restores the terminal when it is dropped.
pub(super) struct TerminalGuard;

impl Drop for TerminalGuard {
    fn drop(&mut self) {
        restore();
    }
}

/// Takes over the terminal. `None` in a pipeline or in the background, where it belongs to another program.
#[expect(clippy::disallowed_methods, reason = "writes nothing to standard output")]
pub(super) fn take() -> Option<TerminalGuard> {
    static GUARDS: Once = Once::new();
    let is_ours =
        io::stdout().is_terminal() && io::stderr().is_terminal() && tcgetpgrp(io::stdin()) == Ok(getpgrp());
    let has_size = || terminal::window_size().is_ok_and(|size| size.columns > 0 && size.rows > 0);
    if !is_ours || !has_size() || std::env::var("TERM").is_ok_and(|kind| kind == "dumb") {
        return None;
    }
    GUARDS.call_once(|| {
        remember_panics();
        // Without it, only a terminated program leaves the terminal changed.
        let _ = restore_when_terminated();
    });
    terminal::enable_raw_mode().ok()?;
    *lock(&IS_TAKEN) = true;
    hold_notes();
    execute!(io::stderr(), EnterAlternateScreen).ok().and(Some(TerminalGuard))
}

/// Gives the terminal back if it is taken, and prints the notes of that time.
pub fn restore() {
    if std::mem::take(&mut *lock(&IS_TAKEN)) {
        // A terminal that is gone cannot be restored.
        let _ = (execute!(io::stderr(), LeaveAlternateScreen, cursor::Show), terminal::disable_raw_mode());
        release_notes();
    }
}

/// Draws, unless another thread has given the terminal back.
pub(super) fn while_taken(draw: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let is_taken = lock(&IS_TAKEN);
    if *is_taken { draw() } else { Ok(()) }
}

/// Installs a hook that keeps panic messages. It leaves the terminal alone, because the simulator survives panics of nodes.
fn remember_panics() {
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let mut panics = lock(&PANICS);
        *panics = [std::mem::take(&mut panics[1]), panic.to_string()];
        default_hook(panic);
    }));
}

pub(super) fn repeat_panic() {
    note!("{}", lock(&PANICS).join("\n").trim());
}

fn restore_when_terminated() -> io::Result<()> {
    let runtime = ordalia_host::runtime()?;
    let mut terminated = runtime.block_on(async { signal(SignalKind::terminate()) })?;
    let wait = move || {
        runtime.block_on(terminated.recv());
        restore();
        std::process::exit(128 + SignalKind::terminate().as_raw_value());
    };
    std::thread::Builder::new().spawn(wait).map(drop)
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    /// The test runs itself in a pseudo-terminal.
    #[ordalia_tiers::needs("script")]
    #[test]
    fn a_panic_restores_the_terminal_and_is_shown() {
        if std::env::var_os("IN_TERMINAL").is_some() {
            let _view = crate::view::View::new("test", false);
            panic!("on purpose");
        }
        let inner = "stty rows 24 cols 80; \"$IN_TERMINAL\" a_panic_restores --ignored --nocapture; stty -a";
        let mut script = Command::new("script");
        script.args(["-qc", inner, "/dev/null"]).env("IN_TERMINAL", std::env::current_exe().unwrap());
        let output = script
            .envs([("TERM", "xterm"), ("SHELL", "/bin/sh")])
            .stdin(Stdio::null())
            .output()
            .unwrap()
            .stdout;
        let output = String::from_utf8_lossy(&output);
        let (_, after) = output.split_once("\x1b[?1049l").expect(&output);
        assert!(after.contains("on purpose") && after.contains(" icanon"), "{after}");
    }
}
