//! Checks the history while the test runs.
//!
//! A background thread tails `history.jsonl`, so clients never wait for the checkers and a backlog uses no memory. The
//! live check does not determine the verdict: the stored history is always judged after the run.

mod checker;
mod tail;

use std::path::Path;
use std::time::{Duration, Instant};
use std::{io, thread};

use checker::LiveChecker;
use ordalia_history::verdict::{Budget, Checker, CheckerScope, Finding};
use ordalia_history::{EventPairer, PairingUpdate};
use tail::Tail;
use tokio::sync::watch;

/// The minimum and maximum pause between status reports.
const MIN_PERIOD: Duration = Duration::from_millis(100);
const MAX_PERIOD: Duration = Duration::from_secs(1);

/// The maximum number of events between two reports.
const BATCH: usize = 10_000;

/// After each check, the thread sleeps for this multiple of the check's duration, to leave CPU time for the nodes.
const PAUSE_FACTOR: u32 = 4;

/// The progress of the live check during a test.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LiveCheck {
    /// The number of completed client operations that every live checker has finished checking.
    pub checked: u64,
    /// The first violation found, which stops the live check.
    pub violation: Option<Finding>,
    /// User-facing messages about what is no longer being checked, oldest first.
    pub notes: Vec<String>,
}

/// How much work the live check does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effort {
    /// Runs only online checkers, once per second. Used in the deterministic engine, where every poll makes costly
    /// intercepted system calls, and where a prefix check would never time out because time is virtual.
    Minimal,
    /// Runs only online checkers.
    Online,
    /// Also checks growing prefixes of the history for anything that the online checkers cannot decide.
    Thorough,
}

/// Returns whether a checker can judge a running test. Node events are merged into the history only at the end, so the
/// checker must not need them.
fn is_live(checker: &dyn Checker) -> bool {
    checker.judges_prefixes() && checker.scope() == CheckerScope::Clients
}

/// Spawns a thread that checks a growing history. It exits at the first violation, or when all receivers are dropped.
///
/// Returns `None` if no checker can run at this effort level.
///
/// # Errors
/// Fails if the thread cannot be started.
pub(crate) fn start(
    mut checkers: Vec<Box<dyn Checker>>,
    history: &Path,
    budget: Budget,
    effort: Effort,
) -> io::Result<Option<watch::Receiver<LiveCheck>>> {
    let is_thorough = effort == Effort::Thorough;
    let period = if effort == Effort::Minimal { MAX_PERIOD } else { MIN_PERIOD };
    checkers
        .retain(|checker| is_live(checker.as_ref()) && (is_thorough || checker.online(&budget).is_some()));
    if checkers.is_empty() {
        return Ok(None);
    }
    let (sender, receiver) = watch::channel(LiveCheck::default());
    let history = history.to_owned();
    thread::Builder::new().name("live check".to_owned()).spawn(move || {
        let live = |checker| LiveChecker::new(Box::as_ref(checker), &history, budget, is_thorough);
        if let Err(error) = follow(&mut Vec::from_iter(checkers.iter().map(live)), &history, period, &sender)
        {
            let note = format!(
                "the history cannot be read during the test, so it will be checked only at the \
                     end: {error}"
            );
            sender.send_modify(|check| check.notes.push(note));
        }
    })?;
    Ok(Some(receiver))
}

fn follow(
    checkers: &mut [LiveChecker<'_>],
    history: &Path,
    period: Duration,
    sender: &watch::Sender<LiveCheck>,
) -> io::Result<()> {
    let mut tail = Tail::open(history)?;
    let mut pairing = EventPairer::default();
    let mut check = LiveCheck::default();
    while check.violation.is_none() && !sender.is_closed() {
        let has_caught_up = feed(checkers, &mut tail, &mut pairing)?;
        let begun = Instant::now();
        checkers.iter_mut().for_each(LiveChecker::catch_up);
        let pause = (begun.elapsed() * PAUSE_FACTOR)
            .clamp(crate::compressed::chore_interval(period).min(MAX_PERIOD), MAX_PERIOD);
        check.checked = u64::MAX;
        for checker in checkers.iter_mut() {
            checker.report(&mut check)?;
        }
        sender.send_replace(check.clone());
        if has_caught_up {
            thread::sleep(pause);
        }
    }
    Ok(())
}

/// Passes a batch of new events to the checkers. Returns true if it reached the end of the file.
fn feed(checkers: &mut [LiveChecker<'_>], tail: &mut Tail, pairing: &mut EventPairer) -> io::Result<bool> {
    for _ in 0..BATCH {
        let Some((event, _)) = tail.next_event()? else { return Ok(true) };
        match pairing.push(&event).map_err(io::Error::other)? {
            PairingUpdate::Invoked(_, operation) if operation.is_client() => {
                for checker in checkers.iter_mut() {
                    checker.invoked(operation);
                }
            }
            PairingUpdate::Completed(_, operation) if operation.is_client() => {
                for checker in checkers.iter_mut() {
                    checker.completed(&operation);
                }
            }
            _ => {}
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests;
