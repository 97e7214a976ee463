//! Displays the progress of tests.

use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use ordalia_runner::{Observer, Progress};
use ordalia_verdict::text::printable;

use crate::streams::{is_live, note};

/// Displays one test: with a live line, or with plain lines without a terminal or with `--plain`. Everything goes to
/// the standard error, so the standard output has only the result.
pub fn observer(plain: bool) -> Box<dyn Observer> {
    if is_live(plain) { Box::new(Live::new()) } else { Box::new(Plain::default()) }
}

/// A line that is updated in place.
struct Live {
    bar: ProgressBar,
}

impl Live {
    fn new() -> Self {
        let bar = ProgressBar::new_spinner();
        if let Ok(style) = ProgressStyle::with_template("{spinner} {wide_msg}") {
            bar.set_style(style);
        }
        animate(&bar);
        Self { bar }
    }
}

/// Turns the spinner of a bar until the bar is finished. If no thread can be started, it stands still. Indicatif's own
/// thread would panic then.
fn animate(bar: &ProgressBar) {
    let bar = bar.downgrade();
    let _ = thread::Builder::new().spawn(move || {
        while let Some(bar) = bar.upgrade().filter(|bar| !bar.is_finished()) {
            bar.tick();
            drop(bar);
            thread::sleep(Duration::from_millis(120));
        }
    });
}

impl Drop for Live {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

impl Observer for Live {
    fn folder(&self, root: &Path) {
        self.note(&format!("recording to {}", root.display()));
    }

    fn phase(&self, name: &str) {
        self.bar.set_message(name.to_owned());
    }

    fn progress(&self, progress: &Progress) {
        self.bar.set_message(line(progress));
    }

    fn note(&self, text: &str) {
        self.bar.println(printable(text));
    }
}

/// A line every few seconds.
#[derive(Default)]
struct Plain {
    last: Mutex<Option<Duration>>,
}

/// The time between two plain lines.
const PLAIN_PERIOD: Duration = Duration::from_secs(2);

impl Observer for Plain {
    fn folder(&self, root: &Path) {
        note!("recording to {}", root.display());
    }

    fn phase(&self, name: &str) {
        note!("{name}");
    }

    fn progress(&self, progress: &Progress) {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.is_none_or(|last| progress.elapsed >= last + PLAIN_PERIOD) {
            *last = Some(progress.elapsed);
            note!("{}", line(progress));
        }
    }

    fn note(&self, text: &str) {
        note!("{text}");
    }
}

/// Displays how many tests are done: a progress bar, or a plain line every few seconds.
pub enum Counter {
    /// On a terminal.
    Bar(ProgressBar),
    /// Without a terminal, or with `--plain`.
    Lines {
        /// The number of tests.
        total: u64,
        /// When the last line was printed.
        last: Mutex<Instant>,
    },
}

impl Counter {
    /// A counter for `total` tests, of which none is done yet.
    pub fn new(plain: bool, total: u64) -> Self {
        if !is_live(plain) {
            return Counter::Lines { total, last: Mutex::new(Instant::now()) };
        }
        let bar = ProgressBar::new(total);
        if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} · {wide_msg} · {eta} left") {
            bar.set_style(style);
        }
        Counter::Bar(bar)
    }

    /// Displays that this number of tests is done, with a message.
    pub fn update(&self, done: u64, message: &str) {
        match self {
            Counter::Bar(bar) => {
                bar.set_position(done);
                bar.set_message(message.to_owned());
            }
            Counter::Lines { total, last } => {
                let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
                if last.elapsed() >= PLAIN_PERIOD {
                    *last = Instant::now();
                    note!("{done}/{total} · {message}");
                }
            }
        }
    }
}

impl Drop for Counter {
    fn drop(&mut self) {
        if let Counter::Bar(bar) = self {
            bar.finish_and_clear();
        }
    }
}

/// `12.3s of 20s · 998 ops/s · ok 12034 fail 311 info 4 · leader n2 (term 7) · kill n3`
fn line(progress: &Progress) -> String {
    let leader = match progress.leader {
        Some((node, Some(term))) => format!("leader {node} (term {term})"),
        Some((node, None)) => format!("leader {node}"),
        None => "no known leader".to_owned(),
    };
    let faults = if progress.faults.is_empty() { "no fault".to_owned() } else { progress.faults.join(", ") };
    format!(
        "{:4.1}s of {}s · {:5.0} ops/s · ok {} fail {} info {} · {leader} · {faults}",
        progress.elapsed.as_secs_f64(),
        progress.total.as_secs(),
        progress.ops_per_s,
        progress.ok,
        progress.fail,
        progress.info,
    )
}
