//! The fault log. Faults are written to `faults.jsonl` with their evidence, and to the history as events.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};

use ordalia_history::FaultPhase;
use ordalia_store::record::FaultRecord;

use crate::{Recorder, lock};

/// The log of all faults injected during a test.
#[derive(Debug)]
pub struct Journal {
    recorder: Arc<Recorder>,
    file: Mutex<File>,
}

impl Journal {
    /// Creates an empty log.
    ///
    /// # Errors
    /// Fails if the file cannot be created.
    pub fn create(path: &Path, recorder: Arc<Recorder>) -> io::Result<Self> {
        let file = Mutex::new(File::create(path)?);
        Ok(Self { recorder, file })
    }

    /// Timestamps a record, writes it to both the history and `faults.jsonl`, and flushes them.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn write(&self, mut record: FaultRecord) -> io::Result<()> {
        // The evidence names the node's files, whose names may contain anything.
        let redactor = self.recorder.value_redactor();
        if !redactor.is_empty() {
            let mut fields = serde_json::to_value(&record)?;
            redactor.redact_value(&mut fields);
            record = serde_json::from_value(fields)?;
        }
        record.time = self.recorder.record(record.event())?;
        self.recorder.flush()?;
        let seconds = record.time as f64 / 1e9;
        let step = match record.phase {
            FaultPhase::Start => "injecting",
            FaultPhase::Started => "injected",
            FaultPhase::Heal => "healing",
            FaultPhase::Healed => "finished healing",
        };
        let error = record.error.as_ref().map(|error| format!("; error: {error}")).unwrap_or_default();
        tracing::info!("fault {} at {seconds:.3} s: {step} {}{error}", record.fault, record.label);

        let mut line = serde_json::to_vec(&record)?;
        line.push(b'\n');
        lock(&self.file).write_all(&line)
    }

    /// Syncs `faults.jsonl` to disk.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn sync(&self) -> io::Result<()> {
        lock(&self.file).sync_all()
    }
}
