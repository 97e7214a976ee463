//! Changes to the files of a node that is down, and their repair.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Component, Path, PathBuf};

use glob::{MatchOptions, Pattern};
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::data::{Entry, Inode};
use crate::{DataDirectory, SupervisorError};

/// The maximum number of bytes truncated from the used part of a file.
const MAX_CUT: u64 = 4096;

/// Glob patterns for files in a data directory, such as `wal/*.log` or `**/*.sst`. An empty list matches all
/// files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct FilePatterns(Vec<Pattern>);

impl TryFrom<Vec<String>> for FilePatterns {
    type Error = SupervisorError;

    fn try_from(patterns: Vec<String>) -> Result<Self, SupervisorError> {
        let parse = |text: String| {
            let wrong = |why| SupervisorError::Pattern { pattern: text.clone(), why };
            let relative = text.strip_prefix("{data}/").unwrap_or(&text);
            if !Path::new(relative).components().all(|part| matches!(part, Component::Normal(_))) {
                return Err(wrong("it is absolute or contains a . or .. component"));
            }
            Pattern::new(relative).map_err(|error| wrong(error.msg))
        };
        patterns.into_iter().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

impl From<FilePatterns> for Vec<String> {
    fn from(patterns: FilePatterns) -> Self {
        patterns.0.iter().map(Pattern::to_string).collect()
    }
}

impl FilePatterns {
    fn matches(&self, path: &Path) -> bool {
        let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
        self.0.is_empty() || self.0.iter().any(|pattern| pattern.matches_path_with(path, options))
    }
}

/// A way to damage a node's data. Top-level entries listed in `spared` are treated as configuration and left
/// intact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Damage {
    /// One bit in the used part of one file is flipped.
    Flip {
        /// The files to choose from.
        files: FilePatterns,
        /// The names that are left alone.
        spared: Vec<PathBuf>,
    },
    /// One file is truncated within its used part.
    Truncate {
        /// The files to choose from.
        files: FilePatterns,
        /// The names that are left alone.
        spared: Vec<PathBuf>,
    },
    /// The directory is rolled back to a copy made by [`DataDirectory::copy_to`].
    Rollback {
        /// The directory that contains the older copy.
        older: PathBuf,
    },
    /// The contents are removed.
    Wipe {
        /// The names that are left alone.
        spared: Vec<PathBuf>,
    },
}

/// What was damaged.
#[derive(Clone, Debug)]
pub struct DamageRecord {
    /// The damaged file, relative to the data directory, or `None` if the whole directory is affected.
    pub file: Option<String>,
    /// The offset of the flipped bit, or the new length, in bytes.
    pub offset: Option<u64>,
    original: OriginalData,
}

/// The data that a repair restores.
#[derive(Clone, Debug)]
enum OriginalData {
    Byte { inode: Inode, offset: u64, right: u8, wrong: u8 },
    Tail { inode: Inode, offset: u64, used: Vec<u8>, length: u64 },
    Contents { backup: PathBuf },
}

/// A file that is open for a damage.
struct Victim {
    entry: Entry,
    file: File,
    /// Its length without the zeros at its end. A change in space that is only reserved would mean nothing.
    used: u64,
}

impl Damage {
    pub(crate) fn apply(
        &self,
        data: &DataDirectory,
        backup: PathBuf,
        seed: u64,
    ) -> io::Result<Option<DamageRecord>> {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let is_spared = |spared: &[PathBuf], path: &Path| spared.iter().any(|name| name == path);
        match self {
            Self::Flip { files, spared } | Self::Truncate { files, spared } => {
                let victim =
                    Victim::choose(data, |path| files.matches(path) && !is_spared(spared, path), rng)?;
                let is_flip = matches!(self, Self::Flip { .. });
                return victim
                    .map(|victim| if is_flip { victim.flip(rng) } else { victim.truncate(rng) })
                    .transpose();
            }
            Self::Rollback { older } if data.equals(older)? => return Ok(None),
            Self::Rollback { older } => data.copy_to(&backup).and_then(|()| data.restore(older))?,
            Self::Wipe { spared } if data.entries()?.iter().all(|entry| is_spared(spared, &entry.path)) => {
                return Ok(None);
            }
            Self::Wipe { spared } => {
                data.copy_to(&backup).and_then(|()| data.remove(|path| !is_spared(spared, path)))?
            }
        }
        Ok(Some(DamageRecord { file: None, offset: None, original: OriginalData::Contents { backup } }))
    }
}

impl Victim {
    fn choose(
        data: &DataDirectory,
        is_meant: impl Fn(&Path) -> bool,
        rng: &mut ChaCha8Rng,
    ) -> io::Result<Option<Self>> {
        let mut entries = data.entries()?;
        entries.retain(|entry| is_changeable(entry) && is_meant(&entry.path));
        entries.shuffle(rng);
        for entry in entries {
            let file = File::options().read(true).write(true).open(data.path().join(&entry.path))?;
            let used = used_length(&file, entry.metadata.len())?;
            if used > 0 {
                return Ok(Some(Self { entry, file, used }));
            }
        }
        Ok(None)
    }

    fn flip(self, rng: &mut ChaCha8Rng) -> io::Result<DamageRecord> {
        let offset = rng.random_range(0..self.used);
        let mut byte = [0];
        self.file.read_exact_at(&mut byte, offset)?;
        let inode = Inode::new(&self.entry.metadata);
        let right = byte[0];
        let wrong = byte[0] ^ 1 << rng.random_range(0..8);
        self.file.write_all_at(&[wrong], offset)?;
        Ok(self.damaged(offset, OriginalData::Byte { inode, offset, right, wrong }))
    }

    fn truncate(self, rng: &mut ChaCha8Rng) -> io::Result<DamageRecord> {
        let mut used = vec![0; rng.random_range(1..=self.used.min(MAX_CUT)) as usize];
        let inode = Inode::new(&self.entry.metadata);
        let offset = self.used - used.len() as u64;
        self.file.read_exact_at(&mut used, offset)?;
        self.file.set_len(offset)?;
        Ok(self
            .damaged(offset, OriginalData::Tail { inode, offset, used, length: self.entry.metadata.len() }))
    }

    fn damaged(&self, offset: u64, original: OriginalData) -> DamageRecord {
        DamageRecord { file: Some(self.entry.path.display().to_string()), offset: Some(offset), original }
    }
}

/// A hard-linked file may have another name outside the data directory.
fn is_changeable(entry: &Entry) -> bool {
    entry.metadata.is_file() && entry.metadata.nlink() == 1 && !entry.metadata.permissions().readonly()
}

fn used_length(file: &File, mut end: u64) -> io::Result<u64> {
    const CHUNK: usize = 1 << 16;
    let mut buffer = vec![0; CHUNK];
    let zeros = vec![0; CHUNK];
    while end > 0 {
        let start = end.saturating_sub(CHUNK as u64);
        let chunk = &mut buffer[..(end - start) as usize];
        file.read_exact_at(chunk, start)?;
        if *chunk != zeros[..chunk.len()] {
            return Ok(end - chunk.iter().rev().take_while(|byte| **byte == 0).count() as u64);
        }
        end = start;
    }
    Ok(0)
}

impl DamageRecord {
    /// Only the damage is undone, so all that the node has written since stays.
    pub(crate) fn repair(&self, data: &DataDirectory) -> io::Result<bool> {
        let open = |inode: Inode| {
            let mut entries = data.entries()?.into_iter();
            let entry = entries.find(|entry| is_changeable(entry) && Inode::new(&entry.metadata) == inode);
            entry
                .map(|entry| File::options().read(true).write(true).open(data.path().join(entry.path)))
                .transpose()
        };
        match &self.original {
            OriginalData::Byte { inode, offset, right, wrong } => {
                let (Some(file), mut byte) = (open(*inode)?, [0]) else { return Ok(false) };
                if file.read_at(&mut byte, *offset)? == 0 || byte != [*wrong] {
                    return Ok(false);
                }
                file.write_all_at(&[*right], *offset)?;
            }
            OriginalData::Tail { inode, offset, used, length } => {
                let Some(file) = open(*inode)? else { return Ok(false) };
                if file.metadata()?.len() != *offset {
                    return Ok(false);
                }
                file.write_all_at(used, *offset).and_then(|()| file.set_len(*length))?;
            }
            OriginalData::Contents { backup } => data.restore(backup)?,
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn patterns(texts: &[&str]) -> Result<FilePatterns, SupervisorError> {
        Vec::from_iter(texts.iter().map(|text| (*text).to_owned())).try_into()
    }

    #[test]
    fn a_pattern_cannot_leave_the_directory() {
        for wrong in ["../x", "/etc/*", "a/../../x", "{data}/../x", "a**"] {
            assert!(patterns(&[wrong]).is_err(), "{wrong}");
        }
        let right = patterns(&["{data}/wal/*.log"]).unwrap();
        assert!(right.matches(Path::new("wal/1.log")) && !right.matches(Path::new("wal/old/1.log")));
    }

    #[test]
    fn each_damage_changes_only_data_and_can_be_repaired() {
        let top = tempfile::tempdir().unwrap();
        let data = DataDirectory::open(&top.path().join("data")).unwrap();
        let outside = top.path().join("outside");
        let log = data.path().join("log");
        let older = top.path().join("older");
        let contents = [&b"abc"[..], &[0; 99]].concat();
        fs::write(&outside, "outside").unwrap();
        fs::write(data.path().join("start.sh"), "spared").unwrap();
        std::os::unix::fs::symlink(top.path(), data.path().join("link")).unwrap();
        data.copy_to(&older).unwrap();
        fs::write(&log, &contents).unwrap();
        fs::hard_link(&outside, data.path().join("second name")).unwrap();
        let files = FilePatterns::default();
        let spared = vec![PathBuf::from("start.sh")];
        let flip = Damage::Flip { files: files.clone(), spared: spared.clone() };
        let of_one = [flip, Damage::Truncate { files, spared: spared.clone() }].into_iter().cycle().take(20);
        for (seed, damage) in (0..).zip(of_one.chain([Damage::Rollback { older }, Damage::Wipe { spared }])) {
            let damaged = damage.apply(&data, top.path().join(seed.to_string()), seed).unwrap().unwrap();
            assert!(!fs::read(&log).is_ok_and(|found| found.starts_with(b"abc")), "{damage:?}");
            assert_eq!(fs::read(data.path().join("start.sh")).unwrap(), b"spared");
            assert!(damaged.repair(&data).unwrap());
            assert_eq!(
                (fs::read(&log).unwrap(), fs::read(&outside).unwrap()),
                (contents.clone(), b"outside".to_vec())
            );
        }
    }

    #[test]
    fn a_repair_leaves_alone_what_was_written_after_the_damage() {
        let top = tempfile::tempdir().unwrap();
        let data = DataDirectory::open(top.path()).unwrap();
        let files = FilePatterns::default();
        let log = top.path().join("log");
        for damage in [
            Damage::Flip { files: files.clone(), spared: vec![] },
            Damage::Truncate { files, spared: vec![] },
        ] {
            fs::write(&log, [0xFF; 9]).unwrap();
            let damaged = damage.apply(&data, PathBuf::new(), 1).unwrap().unwrap();
            fs::write(&log, [1; 20]).unwrap();
            assert!(!damaged.repair(&data).unwrap() && fs::read(&log).unwrap() == [1; 20]);
        }
    }
}
