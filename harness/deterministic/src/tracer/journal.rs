//! Writes the [`Records`] with which a person looks inside a run.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};

use serde::Serialize;

use crate::{Failure, Output, Records, Settings, Transmission};

/// Each file ends at this length, so that a guest that logs without end does not fill the disk.
const MAX_FILE_BYTES: usize = 128 << 20;

#[derive(Debug)]
pub(super) struct Journal {
    output: Lines,
    traffic: Lines,
    /// The directory of the core files, if the run is to stop.
    pub cores: Option<File>,
}

#[derive(Debug)]
struct Lines {
    file: BufWriter<File>,
    bytes: usize,
}

impl Journal {
    pub fn new(settings: &Settings) -> io::Result<Self> {
        let records = Records(&settings.records);
        let create = |path| File::create(path).map(|file| Lines { file: BufWriter::new(file), bytes: 0 });
        let mut cores = None;
        if settings.stop_at_ns.is_some() {
            fs::create_dir_all(records.cores())?;
            cores = Some(File::open(records.cores())?);
        }
        Ok(Self { output: create(records.output())?, traffic: create(records.traffic())?, cores })
    }

    pub fn note_output(&mut self, output: &Output) -> Result<(), Failure> {
        self.output.append(output).map_err(Failure::internal("record the output of a guest"))
    }

    pub fn note_transmission(&mut self, transmission: &Transmission) -> Result<(), Failure> {
        self.traffic.append(transmission).map_err(Failure::internal("record the traffic"))
    }

    pub fn flush(&mut self) -> Result<(), Failure> {
        self.output
            .file
            .flush()
            .and_then(|()| self.traffic.file.flush())
            .map_err(Failure::internal("write its records"))
    }
}

impl Lines {
    fn append(&mut self, record: &impl Serialize) -> io::Result<()> {
        if self.bytes > MAX_FILE_BYTES {
            return Ok(());
        }
        let mut line = serde_json::to_vec(record)?;
        line.push(b'\n');
        self.bytes += line.len();
        self.file.write_all(&line)
    }
}
