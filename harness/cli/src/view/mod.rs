//! Shows tests while they run: on the whole terminal, or as plain lines. All of it goes to the standard error.

mod board;
mod draw;
mod keys;
mod screen;
mod terminal;
mod waiting;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use board::Board;
pub use board::{BatchProgress, changes};
use ordalia_history::verdict::Verdict;
use ordalia_nemesis::Schedule;
use ordalia_runner::{CommandReceiver, CommandSender, Observer, Progress};
use screen::Screen;
pub use terminal::restore;
pub use waiting::{BusyIndicator, waiting};

use crate::streams::{lock, note};

/// The time between two plain lines.
const PLAIN_PERIOD: Duration = Duration::from_secs(2);

/// The display of one command. Dropping it restores the terminal.
pub struct View {
    board: Arc<Mutex<Board>>,
    screen: Option<Screen>,
    commands: Mutex<Option<CommandReceiver>>,
    shows_live_check: bool,
    begun: Instant,
    printed: Mutex<Instant>,
}

impl View {
    /// Creates a view that shows progress. Its keys inject no faults.
    pub fn new(title: &str, plain: bool) -> Self {
        let board = Arc::new(Mutex::new(Board { title: title.to_owned(), ..Board::default() }));
        let screen = if plain { None } else { Screen::open(Arc::clone(&board)) };
        Self {
            board,
            screen,
            commands: Mutex::default(),
            shows_live_check: false,
            begun: Instant::now(),
            printed: Mutex::new(Instant::now()),
        }
    }

    /// Lets keys inject faults.
    #[must_use]
    pub fn with_keys(self) -> Self {
        if self.screen.is_some() {
            let (remote, commands) = CommandSender::new();
            (lock(&self.board).remote, *lock(&self.commands)) = (Some(remote), Some(commands));
        }
        self
    }

    /// Has the history checked while it grows, and shows how far that is.
    #[must_use]
    pub fn with_live_check(self) -> Self {
        Self { shows_live_check: true, ..self }
    }

    /// Shows the progress of many tests. If `tally` has no estimate, all tests are taken to be equally long.
    pub fn count(&self, mut tally: BatchProgress) {
        let share = tally.total.saturating_sub(tally.done) as f64 / tally.done as f64;
        tally.left =
            tally.left.or(Duration::try_from_secs_f64(self.begun.elapsed().as_secs_f64() * share).ok());
        self.print(|| format!("{} · {}", tally.line(), tally.now));
        lock(&self.board).tally = Some(tally);
    }

    fn print(&self, line: impl FnOnce() -> String) {
        let mut printed = lock(&self.printed);
        if self.screen.is_none() && printed.elapsed() >= PLAIN_PERIOD {
            *printed = Instant::now();
            note!("{}", line());
        }
    }
}

/// Prints the phases and the notes of a calibration, each as a line.
pub struct CalibrationPrinter;

impl Observer for CalibrationPrinter {
    fn phase(&self, name: &str) {
        crate::streams::note!("{name}");
    }

    fn note(&self, text: &str) {
        crate::streams::note!("{text}");
    }
}

impl Observer for View {
    fn directory(&self, root: &Path) {
        note!("recording to {}", root.display());
        lock(&self.board).begin_run();
    }

    fn phase(&self, name: &str) {
        if self.screen.is_none() {
            note!("{name}");
        }
        name.clone_into(&mut lock(&self.board).phase);
    }

    fn progress(&self, progress: &Progress) {
        self.print(|| line(progress));
        lock(&self.board).advance(progress);
    }

    fn shows_live_check(&self) -> bool {
        self.shows_live_check
    }

    fn note(&self, text: &str) {
        note!("{text}");
    }

    fn schedule(&self, schedule: &Schedule) {
        lock(&self.board).schedule =
            schedule.faults.iter().map(|timed| (timed.at_ms..timed.end_ms(), timed.fault.kind())).collect();
    }

    fn tested(&self, name: &str, verdict: Verdict, done: u64, total: u64) {
        let mut findings = lock(&self.board).tally.take().map_or_else(BTreeMap::new, |tally| tally.findings);
        if verdict != Verdict::Valid {
            *findings.entry(format!("{name} ({verdict})")).or_default() += 1;
        }
        self.count(BatchProgress { findings, ..BatchProgress::new(done, total, "run") });
    }

    fn commands(&self) -> Option<CommandReceiver> {
        lock(&self.commands).take()
    }
}

/// `12.3s of 20s · 998 ops/s · ok 12034 fail 311 info 4 · checked 12,290 · leader n2 (term 7) · kill n3`
fn line(progress: &Progress) -> String {
    let Progress { elapsed, total, ops_per_s, ok, fail, info, faults, .. } = progress;
    let faults = if faults.is_empty() { "no fault".to_owned() } else { faults.join(", ") };
    let elapsed = elapsed.min(total).as_secs_f64();
    let total = total.as_secs_f64();
    let leader = board::leader(progress);
    let check = board::check(progress).map(|check| format!(" · {check}")).unwrap_or_default();
    let headline = progress.headline.as_ref().map(|headline| format!(" · {headline}")).unwrap_or_default();
    format!(
        "{elapsed:4.1}s of {total}s{headline} · {ops_per_s:5.0} ops/s · ok {ok} fail {fail} info {info}{check} · {leader} · {faults}"
    )
}
