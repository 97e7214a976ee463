//! State that outlives a process: journals, from which batches resume, and snapshots, such as a cached calibration.
//!
//! Both begin with the [`Fingerprint`] of the system, and are [`StaleReason`] for any other version. Every line is a JSON object whose
//! last member is a checksum of the file up to there, so a line that was modified, removed or duplicated is detected.
//!
//! Each line of a journal is durable before the work continues. A writer that is killed may leave a part of its last line. The next
//! writer removes that part, because its own first line would otherwise be joined to it.

use std::fs::{File, TryLockError};
use std::io::{self, Write};
use std::marker::PhantomData;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::record::{ConfinedPath, Fingerprint, RecordError, StaleReason, each_line, read_bytes};

/// The first line of a journal, or the only line of a snapshot.
#[derive(Serialize, Deserialize)]
struct Header<F, T> {
    system: F,
    #[serde(default = "Option::default", skip_serializing_if = "Option::is_none")]
    state: Option<T>,
}

/// The CRC-32 of the lines so far.
#[derive(Clone, Copy, Debug, Default)]
struct Chain(u32);

impl Chain {
    /// Serializes the next line, with its checksum and its newline.
    fn encode(&mut self, value: &impl Serialize) -> io::Result<Vec<u8>> {
        let mut line = serde_json::to_vec(value)?;
        if line.pop() != Some(b'}') {
            return Err(io::Error::other("expected a JSON object"));
        }
        let suffix = self.advance(&line);
        line.extend(suffix.bytes());
        Ok(line)
    }

    /// Parses the next line, or returns `None` if it is damaged.
    fn decode<T: DeserializeOwned>(&mut self, line: &[u8]) -> Option<T> {
        let (members, suffix) = line.split_at(line.len().checked_sub(Self(0).suffix().len())?);
        if self.advance(members).as_bytes() != suffix {
            return None;
        }
        serde_json::from_slice(&[members, b"}"].concat()).ok()
    }

    /// Adds the members of a line to the checksum, and returns the end of that line.
    fn advance(&mut self, members: &[u8]) -> String {
        let mut hasher = crc32fast::Hasher::new_with_initial(self.0);
        hasher.update(members);
        self.0 = hasher.finalize();
        self.suffix()
    }

    fn suffix(self) -> String {
        format!(",\"checksum\":\"{:08x}\"}}\n", self.0)
    }
}

/// A journal that is locked for writing. Its lines have the type `T`, which must serialize as a JSON object with members.
#[derive(Debug)]
pub struct Journal<T> {
    file: File,
    path: ConfinedPath,
    /// The fingerprint, until it has been written together with the first line.
    header: Option<Fingerprint>,
    chain: Chain,
    lines: PhantomData<fn(&T)>,
}

/// The lines that earlier processes wrote to a journal, or the reason why they were discarded.
pub type RestoredEntries<T> = Result<Vec<T>, StaleReason>;

impl<T: Serialize + DeserializeOwned> Journal<T> {
    /// Opens or creates the journal of this version of a system, and returns it with its lines. An incomplete last line is removed.
    /// A journal that is damaged, or belongs to another version, is emptied.
    ///
    /// # Errors
    /// Fails with [`RecordError::UnderWay`] if another process has the journal open, and otherwise if it cannot be written.
    pub fn open(
        path: &ConfinedPath,
        system: &Fingerprint,
    ) -> Result<(Self, RestoredEntries<T>), RecordError> {
        let io_error = RecordError::at(path);
        let file = path.open_to_append().map_err(io_error)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(RecordError::UnderWay { path: path.path().to_owned() });
            }
            Err(TryLockError::Error(source)) => return Err(io_error(source)),
        }

        let (content, stale) = match Content::read(path, system) {
            Ok(content) => (content, None),
            Err(stale) => (Content::default(), Some(stale)),
        };
        file.set_len(content.length).map_err(io_error)?;
        let header = (content.length == 0).then(|| system.clone());
        let journal = Self { file, path: path.clone(), header, chain: content.chain, lines: PhantomData };
        Ok((journal, stale.map_or(Ok(content.lines), Err)))
    }

    /// Adds a line. It is durable when this returns.
    ///
    /// # Errors
    /// Fails if the journal cannot be written. The journal stays valid, and later lines can still be added.
    pub fn add(&mut self, line: &T) -> Result<(), RecordError> {
        let io_error = RecordError::at(&self.path);
        let mut text = Vec::new();
        let mut chain = Chain(self.chain.0);
        if let Some(system) = &self.header {
            text = chain.encode(&Header { system, state: None::<()> }).map_err(io_error)?;
        }
        text.extend(chain.encode(line).map_err(io_error)?);
        let length = self.file.metadata().map_err(io_error)?.len();
        if let Err(error) = self.file.write_all(&text) {
            // A full disk can leave part of a line. Followed by another line, it would invalidate the whole journal.
            self.file.set_len(length).map_err(io_error)?;
            return Err(io_error(error));
        }
        self.header = None;
        self.chain = chain;
        self.file.sync_data().map_err(io_error)
    }

    /// Removes the journal file once the work has finished.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn remove(&self) -> Result<(), RecordError> {
        self.path.remove().map_err(RecordError::at(&self.path))
    }
}

/// The complete lines of a journal.
struct Content<T> {
    lines: Vec<T>,
    /// Their length in bytes, including the header.
    length: u64,
    chain: Chain,
}

impl<T> Default for Content<T> {
    fn default() -> Self {
        Self { lines: Vec::new(), length: 0, chain: Chain::default() }
    }
}

impl<T: DeserializeOwned> Content<T> {
    fn read(path: &ConfinedPath, system: &Fingerprint) -> Result<Self, StaleReason> {
        let mut content = Self::default();
        let mut stale = None;
        let read = each_line(path, |number, line| {
            if stale.is_none() {
                stale = content.add(number, line, path, system).err();
            }
            Ok(())
        });
        read.map_err(|_| damaged(path))?;
        stale.map_or(Ok(content), Err)
    }

    fn add(
        &mut self,
        number: usize,
        line: &[u8],
        path: &ConfinedPath,
        system: &Fingerprint,
    ) -> Result<(), StaleReason> {
        if number == 1 {
            let header: Header<Fingerprint, ()> = self.chain.decode(line).ok_or_else(|| damaged(path))?;
            system.check(&header.system)?;
        } else if line.ends_with(b"\n") {
            self.lines.push(self.chain.decode(line).ok_or_else(|| damaged(path))?);
        } else {
            // The writer was killed during its last line.
            return Ok(());
        }
        self.length += line.len() as u64;
        Ok(())
    }
}

fn damaged(path: &ConfinedPath) -> StaleReason {
    StaleReason::Damaged(path.path().to_owned())
}

/// Atomically replaces a snapshot of some state that belongs to this version of a system.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_snapshot(
    path: &ConfinedPath,
    system: &Fingerprint,
    state: &impl Serialize,
) -> Result<(), RecordError> {
    let line = Chain::default().encode(&Header { system, state: Some(state) });
    line.and_then(|line| path.write(line)).map_err(RecordError::at(path))
}

/// Reads the state that [`write_snapshot`] has stored, or returns `None` if the file does not exist.
///
/// # Errors
/// Fails if the file is damaged, or belongs to another version of the system.
pub fn read_snapshot<T: DeserializeOwned>(
    path: &ConfinedPath,
    system: &Fingerprint,
) -> Result<Option<T>, StaleReason> {
    if !path.exists() {
        return Ok(None);
    }
    let line = read_bytes(path).map_err(|_| damaged(path))?;
    let header: Header<Fingerprint, T> = Chain::default().decode(&line).ok_or_else(|| damaged(path))?;
    system.check(&header.system)?;
    Ok(header.state)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::{Value, json};
    use tempfile::TempDir;

    use super::*;

    fn version(name: &str) -> Fingerprint {
        let mut system = Fingerprint::default();
        system.add_value("server.py", name);
        system
    }

    fn open(path: &ConfinedPath) -> (Journal<Value>, RestoredEntries<Value>) {
        Journal::open(path, &version("old")).unwrap()
    }

    /// Writes a journal with the seeds 1 and 2, and returns its path and its text.
    fn written(directory: &TempDir) -> (ConfinedPath, String) {
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let (mut journal, _) = open(&path);
        for seed in [1, 2] {
            journal.add(&json!({"seed": seed})).unwrap();
        }
        let text = fs::read_to_string(&path).unwrap();
        (path, text)
    }

    #[test]
    fn a_journal_can_be_continued_wherever_it_was_torn() {
        let directory = tempfile::tempdir().unwrap();
        let (path, text) = written(&directory);
        for length in (0..=text.len()).rev().step_by(3) {
            fs::write(&path, &text[..length]).unwrap();
            open(&path).0.add(&json!({"seed": 3})).unwrap();
            let mut expected = vec![json!({"seed": 1}), json!({"seed": 2})];
            expected.truncate(text[..length].matches('\n').count().saturating_sub(1));
            expected.push(json!({"seed": 3}));
            assert_eq!(open(&path).1, Ok(expected));
        }
    }

    #[test]
    fn a_journal_with_a_modified_missing_or_duplicated_line_is_discarded() {
        let directory = tempfile::tempdir().unwrap();
        let (path, text) = written(&directory);
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        let modified = text.replace("\"seed\":1", "\"seed\":7");
        for damage in [modified, [lines[0], lines[2]].concat(), text.clone() + lines[2], "garbage".to_owned()]
        {
            fs::write(&path, &damage).unwrap();
            assert_eq!(open(&path).1, Err(damaged(&path)), "{damage}");
            assert_eq!(open(&path).1, Ok(Vec::new()));
        }
    }

    #[test]
    fn a_journal_of_another_version_is_discarded() {
        let directory = tempfile::tempdir().unwrap();
        let (path, _) = written(&directory);
        let (_, restored) = Journal::<Value>::open(&path, &version("new")).unwrap();
        assert_eq!(restored.unwrap_err().to_string(), "server.py has changed");
    }

    #[test]
    fn a_snapshot_is_read_only_if_it_is_intact_and_of_this_version() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("state.json");
        let read = |name| read_snapshot::<String>(&path, &version(name));
        assert_eq!(read("old"), Ok(None));
        write_snapshot(&path, &version("old"), &"15s").unwrap();
        assert_eq!(read("old"), Ok(Some("15s".to_owned())));
        assert!(matches!(read("new"), Err(StaleReason::Changed(_))));
        fs::write(&path, fs::read_to_string(&path).unwrap().replace("15s", "1ms")).unwrap();
        assert_eq!(read("old"), Err(damaged(&path)));
    }

    #[test]
    fn a_failed_write_does_not_invalidate_later_lines() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let line = serde_json::json!({"seed": 1});
        let (mut journal, _) = open(&path);
        let full = File::options().write(true).open("/dev/full").unwrap();
        let file = std::mem::replace(&mut journal.file, full);
        assert!(journal.add(&line).is_err());
        journal.file = file;
        journal.add(&line).unwrap();
        drop(journal);
        assert_eq!(open(&path).1.unwrap().len(), 1);
    }
}
