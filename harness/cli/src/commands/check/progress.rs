//! Displays the progress of a check: a live line, or plain lines without a terminal or with `--plain`. A check of less
//! than a second displays nothing. From then on Ctrl-C ends the check with an unknown verdict, and not the process.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Once};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use ordalia_checker::linearizable::CheckProgress;

use crate::commands::interrupt::on_interrupt;
use crate::streams::{is_live, note};

/// When the first line is displayed.
const FIRST_LINE: Duration = Duration::from_secs(1);

/// The time between two updates of the live line.
const LIVE_PERIOD: Duration = Duration::from_millis(150);

/// The time between two plain lines.
const PLAIN_PERIOD: Duration = Duration::from_secs(3);

/// A thread that displays the progress until this value is dropped.
pub struct Display {
    end: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Display {
    /// Starts the thread.
    pub fn start(progress: Arc<CheckProgress>, plain: bool) -> Self {
        let live = is_live(plain);
        let (end, ended) = channel::<()>();
        let started = Instant::now();
        let thread = Builder::new().spawn(move || {
            let runs_on = |wait| matches!(ended.recv_timeout(wait), Err(RecvTimeoutError::Timeout));
            if !runs_on(FIRST_LINE) {
                return;
            }
            stop_at_interrupt(Arc::clone(&progress));
            if live {
                render(&progress, started, runs_on);
            } else {
                write(&progress, started, runs_on);
            }
        });
        // Without a thread, no progress is displayed, but the check continues.
        Self { end: Some(end), thread: thread.ok() }
    }
}

impl Drop for Display {
    fn drop(&mut self) {
        drop(self.end.take());
        if let Some(thread) = self.thread.take() {
            // A panic there does not change the verdict.
            let _ = thread.join();
        }
    }
}

/// Waiting for a signal needs a runtime and a thread, which take longer to start than a small history takes to check.
fn stop_at_interrupt(progress: Arc<CheckProgress>) {
    static WAITING: Once = Once::new();
    // After an error, Ctrl-C still ends the process.
    WAITING.call_once(|| drop(on_interrupt("stopping the check", move || progress.interrupt())));
}

fn render(progress: &CheckProgress, started: Instant, runs_on: impl Fn(Duration) -> bool) {
    let bar = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{spinner} {wide_msg}") {
        bar.set_style(style);
    }
    loop {
        bar.set_message(line(progress.read(), progress.steps(), started.elapsed()));
        bar.tick();
        if !runs_on(LIVE_PERIOD) {
            break bar.finish_and_clear();
        }
    }
}

fn write(progress: &CheckProgress, started: Instant, runs_on: impl Fn(Duration) -> bool) {
    loop {
        note!("{}", line(progress.read(), progress.steps(), started.elapsed()));
        if !runs_on(PLAIN_PERIOD) {
            break;
        }
    }
}

/// `checking: 1200 of 50000 operations ordered (2 %), 41 million search steps, 3.2 s`
fn line((ordered, total): (u64, u64), steps: u64, elapsed: Duration) -> String {
    let seconds = elapsed.as_secs_f64();
    if total == 0 {
        return format!("checking: {seconds:.1} s");
    }
    let percent = u128::from(ordered) * 100 / u128::from(total);
    let steps = match steps / 1_000_000 {
        0 => String::new(),
        millions => format!(", {millions} million search steps"),
    };
    format!("checking: {ordered} of {total} operations ordered ({percent} %){steps}, {seconds:.1} s")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_shows_progress_and_time() {
        let text = line((500, 2_000), 41_200_000, Duration::from_millis(3_210));
        assert_eq!(text, "checking: 500 of 2000 operations ordered (25 %), 41 million search steps, 3.2 s");
        assert_eq!(line((0, 0), 0, Duration::from_secs(1)), "checking: 1.0 s");
    }

    #[test]
    fn the_thread_ends_when_the_display_is_dropped() {
        drop(Display::start(Arc::default(), true));
    }
}
