//! One checker that follows a running test.

use std::collections::HashSet;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use ordalia_history::verdict::{Budget, Checker, History, OnlineChecker, OnlineCheckerStatus, Verdict};
use ordalia_history::{Operation, Value};

use super::tail::Tail;
use super::{LiveCheck, REST};

/// The time limit for the check of one prefix.
const PREFIX_TIME: Duration = Duration::from_secs(10);

/// The shortest time between the checks of two prefixes.
const PREFIX_PERIOD: Duration = Duration::from_millis(500);

/// A history in memory is about so many times as large as its lines.
const EXPANSION: u64 = 8;

/// Follows a history with the online form of a checker. What that does not decide is checked in ever longer prefixes.
pub(super) struct Follower<'a> {
    checker: &'a dyn Checker,
    online: Option<Box<dyn OnlineChecker + 'a>>,
    history: &'a Path,
    budget: Budget,
    status: OnlineCheckerStatus,
    completed: u64,
    /// The index of the last event of a client.
    last_index: u64,
    /// When the next prefix is due; `None` if none is checked.
    prefix_due: Option<Instant>,
}

impl<'a> Follower<'a> {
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

    /// Lets the online checker decide all that it has seen.
    pub(super) fn catch_up(&mut self) {
        if let Some(online) = &mut self.online {
            self.status = online.status();
        }
    }

    /// Checks a prefix if one is due, and merges the results so far with the other followers' results.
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
        self.prefix_due = Some(Instant::now() + PREFIX_PERIOD.max(begun.elapsed() * REST));
        Ok(())
    }

    /// The events so far that the online checker does not decide; `None` if they do not fit into the memory.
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
