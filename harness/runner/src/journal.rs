//! The log of the faults. It is written to `faults.jsonl` with evidence, and to the history as events.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use ordalia_history::FaultPhase;
use ordalia_nemesis::Injection;
use ordalia_store::record::FaultRecord;

use crate::Recorder;

/// The log of all faults of a test.
#[derive(Debug)]
pub struct Journal {
    recorder: Arc<Recorder>,
    file: Mutex<File>,
    in_force: Mutex<BTreeMap<u64, (String, Injection)>>,
}

impl Journal {
    /// Creates an empty log.
    ///
    /// # Errors
    /// The file cannot be created.
    pub fn create(path: &Path, recorder: Arc<Recorder>) -> io::Result<Self> {
        let file = Mutex::new(File::create(path)?);
        Ok(Self { recorder, file, in_force: Mutex::default() })
    }

    /// Sets the time of a record, writes its event to the history and the record to `faults.jsonl`, and flushes both.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write(&self, mut record: FaultRecord) -> io::Result<()> {
        record.time = self.recorder.record(record.event())?;
        self.recorder.flush()?;
        self.track(&record);
        let mut line = serde_json::to_vec(&record)?;
        line.push(b'\n');
        self.file.lock().unwrap_or_else(PoisonError::into_inner).write_all(&line)
    }

    /// The labels of the current faults, in order of their numbers.
    pub fn in_force(&self) -> Vec<String> {
        self.in_force
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .values()
            .map(|(label, _)| label.clone())
            .collect()
    }

    /// What they do, in the same order.
    pub fn injections(&self) -> Vec<Injection> {
        self.in_force
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .values()
            .map(|(_, injection)| injection.clone())
            .collect()
    }

    /// Makes everything durable.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn sync(&self) -> io::Result<()> {
        self.file.lock().unwrap_or_else(PoisonError::into_inner).sync_all()
    }

    fn track(&self, record: &FaultRecord) {
        let mut in_force = self.in_force.lock().unwrap_or_else(PoisonError::into_inner);
        match record.phase {
            FaultPhase::Healed => in_force.remove(&record.fault),
            _ => serde_json::from_value(record.resolved.clone())
                .ok()
                .and_then(|injection| in_force.insert(record.fault, (record.label.clone(), injection))),
        };
    }
}
