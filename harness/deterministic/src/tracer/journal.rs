//! Writes the [`Records`] that are used to inspect a run.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::fd::AsRawFd;

use serde::Serialize;

use super::state::OpenFile;
use crate::time::SECOND;
use crate::{Failure, FileWrite, Host, Output, Records, Settings, Transmission};

/// Each file ends at this length, so that a guest that logs without end does not fill the disk.
const MAX_FILE_BYTES: usize = 128 << 20;

#[derive(Debug)]
pub(super) struct Journal {
    output: Lines,
    traffic: Lines,
    file_writes: Lines,
    quoted_files: Option<String>,
    /// The time of the last write to each file that is not quoted, by device and inode.
    last_write_ns: BTreeMap<(u64, u64), u64>,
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
        Ok(Self {
            output: create(records.output())?,
            traffic: create(records.traffic())?,
            file_writes: create(records.file_writes())?,
            quoted_files: settings.quoted_files.clone(),
            last_write_ns: BTreeMap::new(),
            cores,
        })
    }

    /// Records a write to a file, unless it closely follows another write to that file.
    pub fn note_write(
        &mut self,
        time_ns: u64,
        host: Host,
        file: &OpenFile,
        bytes: &[u8],
    ) -> Result<(), Failure> {
        let identity = (file.stat.st_dev, file.stat.st_ino);
        let previous_ns = self.last_write_ns.insert(identity, time_ns);
        if previous_ns.is_some_and(|previous_ns| time_ns < previous_ns + SECOND) {
            return Ok(());
        }

        let path = fs::read_link(format!("/proc/self/fd/{}", file.copy.as_raw_fd())).unwrap_or_default();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut text = None;
        if self.quoted_files.as_ref().is_some_and(|prefix| name.starts_with(prefix)) {
            self.last_write_ns.remove(&identity);
            text = Some(String::from_utf8_lossy(bytes).into_owned());
        }
        let write = FileWrite { time_ns, host, name, text };
        self.file_writes.append(&write).map_err(Failure::internal("record a write to a file"))
    }

    pub fn note_output(&mut self, output: &Output) -> Result<(), Failure> {
        self.output.append(output).map_err(Failure::internal("record the output of a guest"))
    }

    pub fn note_transmission(&mut self, transmission: &Transmission) -> Result<(), Failure> {
        self.traffic.append(transmission).map_err(Failure::internal("record the traffic"))
    }

    pub fn flush(&mut self) -> Result<(), Failure> {
        for lines in [&mut self.output, &mut self.traffic, &mut self.file_writes] {
            lines.file.flush().map_err(Failure::internal("write its records"))?;
        }
        Ok(())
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
