//! Identifies one version of the system under test.
//!
//! Journals and caches store the [`Fingerprint`] under which they were written, and are used only while it still matches.
//!
//! Only the version of a built-in target is known, because it is part of this executable. An external program may depend on any
//! library or variable. Its fingerprint can therefore show a change, but only the user can vouch that there was none.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::record::binary_checksum;

/// The maximum number of changed inputs that a notice names.
const MAX_NAMED: usize = 3;

/// A larger file is identified by its length alone, so that a fingerprint never delays a test.
const MAX_READ_BYTES: u64 = 64 << 20;

/// The checksums of the known inputs of a system under test, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    build: String,
    portable: BTreeMap<String, String>,
    local: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unverifiable: Option<String>,
    /// Whether the user vouches that the unverifiable part is unchanged. That holds for one invocation only.
    #[serde(skip)]
    is_vouched_for: bool,
}

/// Whether an input of a [`Fingerprint`] must be identical on all machines that share a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Portability {
    /// The input belongs to the project, so every machine must have the same content.
    Portable,
    /// The input belongs to this machine, such as a program with an absolute path.
    Local,
}

/// Why stored state cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum StaleReason {
    /// The file cannot be read, or does not match its checksums.
    #[error("{} is damaged", .0.display())]
    Damaged(PathBuf),
    /// Another build of Ordalia wrote the state.
    #[error("the Ordalia build has changed")]
    OtherBuild,
    /// The inputs with these names were modified, added or removed. The list is never empty.
    #[error("{}", describe_changes(.0))]
    Changed(Vec<String>),
    /// The version of this part of the system cannot be determined, so it may have changed.
    #[error("{0} may have changed, and --resume was not given")]
    Unverifiable(String),
}

fn describe_changes(names: &[String]) -> String {
    match names {
        [name] => format!("{name} has changed"),
        _ if names.len() <= MAX_NAMED => format!("{} have changed", names.join(", ")),
        _ => format!("{} and {} more have changed", names[..MAX_NAMED].join(", "), names.len() - MAX_NAMED),
    }
}

impl Fingerprint {
    /// Creates a fingerprint of the running executable, which contains the built-in targets and all checkers.
    pub fn current_build() -> Self {
        let mut fingerprint = Self { build: binary_checksum(), ..Self::default() };
        if u32::from_str_radix(&fingerprint.build, 16).is_err() {
            fingerprint.mark_unverifiable("its own executable");
        }
        fingerprint
    }

    /// Adds the content of a file under `name`. Anything but a regular file is ignored, because reading a pipe could block.
    pub fn add_file(&mut self, name: &str, path: &Path, portability: Portability) {
        let Some(metadata) = fs::metadata(path).ok().filter(fs::Metadata::is_file) else { return };
        if metadata.len() > MAX_READ_BYTES {
            return self.insert(name, crc32fast::hash(&metadata.len().to_le_bytes()), portability);
        }
        match file_checksum(path) {
            Ok(checksum) => self.insert(name, checksum, portability),
            // A program may be executable without being readable.
            Err(_) => self.add_value(name, format!("{} {:?}", metadata.len(), metadata.modified().ok())),
        }
    }

    /// Adds an input that is not a file, such as a setting. It is [local](Portability::Local).
    pub fn add_value(&mut self, name: &str, value: impl AsRef<[u8]>) {
        self.insert(name, crc32fast::hash(value.as_ref()), Portability::Local);
    }

    /// Records that the version of `part`, such as "a running system", cannot be determined. The fingerprint then matches no
    /// other, and not even itself, unless the user [vouches](Self::vouched_for) for it.
    pub fn mark_unverifiable(&mut self, part: &str) {
        self.unverifiable.get_or_insert_with(|| part.to_owned());
    }

    /// Returns this fingerprint, which assumes that its unverifiable part is the same as before if `is_unchanged` is true.
    #[must_use]
    pub fn vouched_for(self, is_unchanged: bool) -> Self {
        Self { is_vouched_for: is_unchanged, ..self }
    }

    /// Returns whether the fingerprint covers the whole system.
    pub fn is_complete(&self) -> bool {
        self.unverifiable.is_none()
    }

    /// Returns the names of the inputs that both fingerprints have, but with different contents.
    pub fn modified_since(&self, stored: &Self) -> Vec<String> {
        let mut modified = Vec::new();
        for (now, before) in [(&self.portable, &stored.portable), (&self.local, &stored.local)] {
            for (name, checksum) in now {
                if before.get(name).is_some_and(|before| before != checksum) {
                    modified.push(name.clone());
                }
            }
        }
        modified
    }

    /// Returns the checksums of the [portable](Portability::Portable) inputs, by name.
    pub fn portable(&self) -> &BTreeMap<String, String> {
        &self.portable
    }

    /// Checks that state which was stored under the fingerprint `stored` belongs to this version of the system.
    ///
    /// # Errors
    /// Fails if an input differs, or if either version cannot be determined and the user has not vouched for it.
    pub fn check(&self, stored: &Self) -> Result<(), StaleReason> {
        if self.build != stored.build {
            return Err(StaleReason::OtherBuild);
        }
        let mut changed = BTreeSet::new();
        for (now, before) in [(&self.portable, &stored.portable), (&self.local, &stored.local)] {
            for name in now.keys().chain(before.keys()) {
                if now.get(name) != before.get(name) {
                    changed.insert(name.clone());
                }
            }
        }
        if !changed.is_empty() {
            return Err(StaleReason::Changed(changed.into_iter().collect()));
        }
        match self.unverifiable.as_ref().or(stored.unverifiable.as_ref()) {
            Some(part) if !self.is_vouched_for => Err(StaleReason::Unverifiable(part.clone())),
            _ => Ok(()),
        }
    }

    fn insert(&mut self, name: &str, checksum: u32, portability: Portability) {
        let inputs = match portability {
            Portability::Portable => &mut self.portable,
            Portability::Local => &mut self.local,
        };
        // Two targets of a batch may use one name for different files, and neither may hide the other.
        let checksums = inputs.entry(name.to_owned()).or_default();
        let checksum = format!("{checksum:08x}");
        if !checksums.contains(&checksum) {
            checksums.push_str(&checksum);
        }
    }
}

/// Returns the CRC-32 of a file.
///
/// # Errors
/// Fails if the file cannot be read.
#[expect(clippy::disallowed_methods, reason = "reads a test's inputs")]
pub fn file_checksum(path: &Path) -> io::Result<u32> {
    let mut file = BufReader::with_capacity(1 << 16, File::open(path)?);
    let mut hasher = crc32fast::Hasher::new();
    loop {
        let bytes = file.fill_buf()?;
        if bytes.is_empty() {
            return Ok(hasher.finalize());
        }
        hasher.update(bytes);
        let length = bytes.len();
        file.consume(length);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_values(values: &[(&str, &str)]) -> Fingerprint {
        let mut fingerprint = Fingerprint::current_build();
        for (name, value) in values {
            fingerprint.add_value(name, value);
        }
        fingerprint
    }

    #[test]
    fn modified_added_and_removed_inputs_are_named() {
        let before = with_values(&[("same", "1"), ("modified", "1"), ("removed", "1")]);
        let now = with_values(&[("same", "1"), ("modified", "2"), ("added", "1")]);
        assert_eq!(before.check(&before), Ok(()));
        assert_eq!(now.check(&before).unwrap_err().to_string(), "added, modified, removed have changed");
    }

    #[test]
    fn an_unverifiable_fingerprint_does_not_match_itself() {
        let mut fingerprint = Fingerprint::current_build();
        fingerprint.mark_unverifiable("a running system");
        assert_eq!(
            fingerprint.check(&fingerprint),
            Err(StaleReason::Unverifiable("a running system".to_owned()))
        );
    }

    #[test]
    fn the_user_can_vouch_only_for_what_is_not_known_to_have_changed() {
        let partial = |version| {
            let mut fingerprint = with_values(&[("server.py", version)]);
            fingerprint.mark_unverifiable("kv.toml");
            fingerprint.vouched_for(true)
        };
        assert_eq!(partial("1").check(&partial("1")), Ok(()));
        assert_eq!(
            partial("2").check(&partial("1")),
            Err(StaleReason::Changed(vec!["server.py".to_owned()]))
        );
    }

    #[test]
    fn two_inputs_with_one_name_both_count() {
        let before = with_values(&[("server.py", "1"), ("server.py", "2")]);
        assert!(with_values(&[("server.py", "3"), ("server.py", "2")]).check(&before).is_err());
        assert!(with_values(&[("server.py", "1"), ("server.py", "3")]).check(&before).is_err());
    }
}
