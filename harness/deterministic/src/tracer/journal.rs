//! Writes the [`Records`] that are used to inspect a run.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::os::fd::AsRawFd;

use ordalia_store::record::Transfer;
use serde::Serialize;

use super::state::OpenFile;
use crate::time::SECOND;
use crate::{Failure, FileWrite, Host, Output, Records, Settings};

/// Each file ends at this length, so that a guest that logs without end does not fill the disk.
const MAX_FILE_BYTES: usize = 128 << 20;

/// Once the traffic log is half full, it gets only this many bytes of each packet.
const TRIMMED_PACKET_BYTES: usize = 256;

#[derive(Debug)]
pub(super) struct Journal {
    output: BoundedFile,
    traffic: BoundedFile,
    file_writes: BoundedFile,
    quoted_files: Option<String>,
    /// The time of the last write to each file that is not quoted, by device and inode.
    last_write_ns: BTreeMap<(u64, u64), u64>,
    /// The directory of the core files, if the run is to stop.
    pub cores: Option<File>,
}

#[derive(Debug)]
struct BoundedFile {
    file: BufWriter<File>,
    bytes: usize,
}

impl Journal {
    pub fn new(settings: &Settings) -> io::Result<Self> {
        let records = Records(&settings.records);
        let create =
            |path| File::create(path).map(|file| BoundedFile { file: BufWriter::new(file), bytes: 0 });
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

    pub fn note_transmission(&mut self, mut transfer: Transfer) -> Result<(), Failure> {
        if self.traffic.bytes > MAX_FILE_BYTES / 2 {
            transfer.payload.truncate(TRIMMED_PACKET_BYTES);
        }
        let mut record = Vec::new();
        let written = transfer.write_to(&mut record).and_then(|()| self.traffic.append_bytes(&record));
        written.map_err(Failure::internal("record the traffic"))
    }

    pub fn flush(&mut self) -> Result<(), Failure> {
        for records in [&mut self.output, &mut self.traffic, &mut self.file_writes] {
            records.file.flush().map_err(Failure::internal("write its records"))?;
        }
        Ok(())
    }
}

impl BoundedFile {
    fn append(&mut self, record: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(record)?;
        line.push(b'\n');
        self.append_bytes(&line)
    }

    fn append_bytes(&mut self, record: &[u8]) -> io::Result<()> {
        if self.bytes > MAX_FILE_BYTES {
            return Ok(());
        }
        self.bytes += record.len();
        self.file.write_all(record)
    }
}
