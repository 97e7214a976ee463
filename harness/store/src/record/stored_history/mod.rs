//! The history of a stored run, which may be too long for the memory.
//!
//! A short history is loaded. A long one stays in its file, and is read again for each pass over its operations. Both are an
//! [`OperationSource`], so verdicts, metrics and reports have the same code for both.

mod order;
#[cfg(test)]
mod tests;

use std::cell::{OnceCell, RefCell};
use std::io;

use ordalia_history::verdict::{History, OperationSource};
use ordalia_history::{
    Event, EventPairer, EventPairingError, FaultWindow, FaultWindowTracker, Operation, PairingUpdate,
    ReadError, fault_windows, pair,
};
use order::{InvocationOrder, Stragglers};

use crate::record::history::stream_history;
use crate::record::{ConfinedPath, JudgeError};

/// The maximum number of events in an eagerly loaded history. With their operations, they use about 90 MB.
const MAX_LOADED_EVENTS: usize = 200_000;

/// The largest file that is loaded without need, in bytes. Large values make a few events large.
const MAX_LOADED_BYTES: u64 = 32 << 20;

/// The history of a stored run, as it was when it was opened. Events that are appended later are ignored.
#[derive(Debug, Default)]
pub struct StoredHistory {
    file: ConfinedPath,
    loaded: OnceCell<History>,
    /// The number of events that can be paired, and of their operations.
    events: u64,
    operations: usize,
    faults: Vec<FaultWindow>,
    stragglers: Stragglers,
    end_ns: u64,
    is_torn: bool,
    /// The first event that cannot be paired, with its place in the file.
    unpaired: Option<(String, EventPairingError)>,
    /// Why a pass has missed operations.
    failure: RefCell<Option<ReadError>>,
}

impl From<History> for StoredHistory {
    /// A history that is in memory, and has no file.
    fn from(history: History) -> Self {
        Self {
            events: history.events.len() as u64,
            operations: history.operations.len(),
            faults: fault_windows(&history.events),
            end_ns: history.events.last().map_or(0, |last| last.time),
            loaded: history.into(),
            ..Self::default()
        }
    }
}

impl StoredHistory {
    /// Opens the history of a run, and reads it once.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not a history, or if its events cannot be paired.
    pub fn open(file: &ConfinedPath) -> Result<Self, JudgeError> {
        let mut history = Self::open_valid_part(file)?;
        match history.unpaired.take() {
            Some((location, source)) => Err(JudgeError::Pairing { location, source }),
            None => Ok(history),
        }
    }

    /// Opens the history of a run up to the first event that [cannot be paired](Self::unpaired).
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is not a history.
    pub fn open_valid_part(file: &ConfinedPath) -> Result<Self, ReadError> {
        let is_large = file.bytes().is_some_and(|bytes| bytes > MAX_LOADED_BYTES);
        Self::open_with_limit(file, if is_large { 0 } else { MAX_LOADED_EVENTS })
    }

    /// Does what [`open_valid_part`](Self::open_valid_part) does, but loads the history only if it has at most `most_loaded`
    /// events.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is not a history.
    pub fn open_with_limit(file: &ConfinedPath, most_loaded: usize) -> Result<Self, ReadError> {
        let mut survey = Survey::default();
        let mut first = Some(Vec::new());
        let recorded = stream_history(file, &mut |mut block| match &mut first {
            Some(events) if events.len() + block.len() <= most_loaded => events.append(&mut block),
            _ => {
                for event in first.take().into_iter().flatten().chain(block) {
                    survey.add(&event);
                }
            }
        })?;
        let is_torn = recorded.torn_tail;
        if let Some(events) = first {
            match pair(&events) {
                Ok(operations) => return Ok(Self { is_torn, ..History { events, operations }.into() }),
                Err(_) => {
                    for event in events {
                        survey.add(&event);
                    }
                }
            }
        }
        let Survey { pairing, faults, unpaired, mut history } = survey;
        history.stragglers.add_open(pairing.finish());
        let unpaired = unpaired.map(|error| (recorded.lines.location(file.path(), error.index()), error));
        Ok(Self { file: file.clone(), faults: faults.finish(), is_torn, unpaired, ..history })
    }

    /// Returns true if the last line is truncated because its writer was killed.
    pub fn is_torn(&self) -> bool {
        self.is_torn
    }

    /// Returns the pairing error that cut the history short, or `None` if all events can be paired.
    pub fn unpaired(&self) -> Option<&EventPairingError> {
        self.unpaired.as_ref().map(|(_, error)| error)
    }

    /// Returns the time of the last event in nanoseconds since the start of the load, or 0 if there are no
    /// events.
    pub fn end_ns(&self) -> u64 {
        self.end_ns
    }

    /// Returns the whole history if it is short or has already been [loaded](Self::whole).
    pub fn in_memory(&self) -> Option<&History> {
        self.loaded.get()
    }

    /// Returns the whole history, loading it if necessary. This takes about 900 bytes per register operation.
    pub fn whole(&self) -> &History {
        self.loaded.get_or_init(|| {
            let mut events = Vec::new();
            self.replay(&mut |event, _| events.push(event));
            // The events were paired while they were read.
            History { operations: pair(&events).unwrap_or_default(), events }
        })
    }

    /// Confirms that all passes so far saw all operations.
    ///
    /// # Errors
    /// Fails if the file could not be reread or has changed, in which case anything computed from it must be
    /// discarded.
    pub fn confirm_passes(&self) -> Result<(), ReadError> {
        self.failure.take().map_or(Ok(()), Err)
    }

    /// Reads the file again, and visits each event with what it has done to the operations. Returns the operations without a
    /// completion, each with its position.
    pub fn replay(&self, visit: &mut dyn FnMut(Event, PairingUpdate<'_>)) -> Vec<(usize, Operation)> {
        let mut pairing = EventPairer::default();
        let mut visited = 0;
        let read = stream_history(&self.file, &mut |block| {
            for event in block {
                if event.index == visited
                    && visited < self.events
                    && let Ok(paired) = pairing.push(&event)
                {
                    visit(event, paired);
                    visited += 1;
                }
            }
        });
        if visited < self.events {
            let source = io::Error::other("the history changed while it was being read");
            let changed = ReadError::Io { path: self.file.path().to_owned(), source };
            self.failure.replace(Some(read.err().unwrap_or(changed)));
        }
        pairing.finish()
    }
}

impl OperationSource for StoredHistory {
    fn each(&self, visit: &mut dyn FnMut(&Operation)) {
        if let Some(history) = self.in_memory() {
            return history.each(visit);
        }
        let mut order = InvocationOrder::new(&self.stragglers);
        self.replay(&mut |_, paired| order.add(paired, visit));
    }

    fn operation_count(&self) -> usize {
        self.operations
    }

    fn faults(&self) -> Vec<FaultWindow> {
        self.faults.clone()
    }
}

/// The first pass over a history that is not loaded.
#[derive(Default)]
struct Survey {
    history: StoredHistory,
    pairing: EventPairer,
    faults: FaultWindowTracker,
    unpaired: Option<EventPairingError>,
}

impl Survey {
    fn add(&mut self, event: &Event) {
        let history = &mut self.history;
        if self.unpaired.is_none() {
            match self.pairing.push(event) {
                Ok(PairingUpdate::Invoked(..)) => history.operations += 1,
                Ok(PairingUpdate::Completed(at, one)) => {
                    history.stragglers.add_if_late(at, one, history.operations)
                }
                Ok(PairingUpdate::Nemesis) => {}
                Err(error) => self.unpaired = Some(error),
            }
            history.events += u64::from(self.unpaired.is_none());
        }
        history.end_ns = history.end_ns.max(event.time);
        self.faults.add(event);
    }
}
