//! Runs one checker against a history as it grows.

use std::collections::HashSet;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use ordalia_history::verdict::{Budget, Checker, History, OnlineChecker, OnlineCheckerStatus, Verdict};
use ordalia_history::{Operation, Value};

use super::tail::Tail;
use super::{LiveCheck, PAUSE_FACTOR};

/// The time limit for checking one prefix.
const PREFIX_TIME: Duration = Duration::from_secs(10);

/// The minimum interval between prefix checks.
const PREFIX_PERIOD: Duration = Duration::from_millis(500);

/// The approximate ratio of a history's size in memory to its size on disk.
const EXPANSION: u64 = 8;

/// Runs one checker during a test. Operations are fed to the checker's [`OnlineChecker`], if it has one. Whatever
/// cannot be decided incrementally is covered by running the full checker on ever longer prefixes of the history.
pub(super) struct LiveChecker<'a> {
    checker: &'a dyn Checker,
    online: Option<Box<dyn OnlineChecker + 'a>>,
    history: &'a Path,
    budget: Budget,
    status: OnlineCheckerStatus,
    completed: u64,
    /// The index of the latest client event.
    last_index: u64,
    /// When the next prefix check is due, or `None` if prefix checks are disabled.
    prefix_due: Option<Instant>,
}

impl<'a> LiveChecker<'a> {
    pub(super) fn new(
        checker: &'a dyn Checker,
        history: &'a Path,
        budget: Budget,
        checks_prefixes: bool,
    ) -> Self {
        Self {
            checker,
            online: checker.online(&budget),
            history,
            budget: Budget { time: budget.time.min(PREFIX_TIME), ..budget },
            status: OnlineCheckerStatus::default(),
            completed: 0,
            last_index: 0,
            prefix_due: checks_prefixes.then(Instant::now),
        }
    }

    pub(super) fn invoked(&mut self, operation: &Operation) {
        self.last_index = operation.invoke_index;
        if let Some(online) = &mut self.online {
            online.invoked(operation);
        }
    }

    pub(super) fn completed(&mut self, operation: &Operation) {
        self.completed += 1;
        self.last_index = operation.complete_index.unwrap_or(self.last_index);
        if let Some(online) = &mut self.online {
            online.completed(operation);
        }
    }

    /// Lets the online checker process the operations that it has received, and stores its status.
    pub(super) fn catch_up(&mut self) {
        if let Some(online) = &mut self.online {
            self.status = online.status();
        }
    }

    /// Checks a prefix if one is due, and merges the results so far with the other checkers' results.
    pub(super) fn report(&mut self, check: &mut LiveCheck) -> io::Result<()> {
        let is_needed = self.online.is_none() || !self.status.deferred.is_empty();
        let has_violation = check.violation.is_some() || self.status.violation.is_some();
        if is_needed && !has_violation && self.prefix_due.is_some_and(|due| due <= Instant::now()) {
            self.check_prefix(check)?;
        }
        check.checked = check.checked.min(self.status.checked);
        check.violation = check.violation.take().or(self.status.violation.take());
        Ok(())
    }

    fn check_prefix(&mut self, check: &mut LiveCheck) -> io::Result<()> {
        let begun = Instant::now();
        let Some(prefix) = self.read_prefix()? else {
            let part = if self.online.is_some() { "some keys" } else { "the rest of the history" };
            let name = self.checker.name();
            check.notes.push(format!(
                "{name} will check {part} only at the end; increase --check-memory to continue \
                     checking during the test"
            ));
            self.prefix_due = None;
            return Ok(());
        };
        let judgement = self.checker.check(&prefix, &self.budget);
        self.status.violation =
            judgement.findings.into_iter().find(|finding| finding.valid == Verdict::Invalid);
        if self.online.is_none() && judgement.valid != Verdict::Unknown {
            self.status.checked = self.completed;
        }
        self.prefix_due = Some(Instant::now() + PREFIX_PERIOD.max(begun.elapsed() * PAUSE_FACTOR));
        Ok(())
    }

    /// Reads the history so far. If there is an online checker, keeps only the keys that it has deferred. Returns
    /// `None` if the events exceed the memory budget.
    fn read_prefix(&self) -> io::Result<Option<History>> {
        let deferred: HashSet<&Option<Value>> = self.status.deferred.iter().collect();
        let mut tail = Tail::open(self.history)?;
        let mut events = Vec::new();
        let mut bytes = 0;
        while let Some((event, length)) =
            tail.next_event()?.filter(|(event, _)| event.index <= self.last_index)
        {
            if self.online.is_none() || deferred.contains(&event.key) {
                bytes += length as u64;
                events.push(event);
            }
            if bytes > self.budget.memory_bytes / EXPANSION {
                return Ok(None);
            }
        }
        History::new(events).map(Some).map_err(io::Error::other)
    }
}
