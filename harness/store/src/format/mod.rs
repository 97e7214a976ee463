//! The versions of stored files, and the migrations that let this build read the older ones.
//!
//! Each [`Format`] has one version number. A reader applies every later [`Migration`] to the JSON in memory, and then
//! deserializes the current type. The file itself never changes. `CONTRIBUTING.md` describes how to change a format.

pub mod engine_setting;
mod runs;

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use ordalia_history::verdict::text::shorten;
use ordalia_nemesis::Schedule;
use serde::Deserialize;
use serde_json::Value;
use thiserror::Error;

/// A run directory. The version in `run.json` also covers the other files in the directory, except for `sim.json`.
pub const RUN: Format = Format {
    name: "run",
    file: "run.json",
    key: VersionKey::Format,
    oldest: 1,
    current: 2,
    migrations: &[
        Migration { from: 1, file: "run.json", apply: runs::info_1 },
        Migration { from: 1, file: "verdict.json", apply: runs::verdict_1 },
        Migration { from: 1, file: "faults.jsonl", apply: runs::fault_record_1 },
        Migration { from: 1, file: "experiment.json", apply: runs::experiment_1 },
        Migration { from: 1, file: "engine/job.json", apply: runs::engine_job_1 },
    ],
};

/// A simulated test. It has its own version, because it can be replayed without the rest of its run.
pub const SIMULATION: Format = Format {
    name: "simulated test",
    file: "sim.json",
    key: VersionKey::Version,
    oldest: 2,
    current: 3,
    migrations: &[Migration { from: 2, file: "sim.json", apply: runs::simulation_2 }],
};

/// A fault schedule. Runs and simulated tests contain one, so a new version of it is also a new version of theirs.
pub const SCHEDULE: Format = Format {
    name: "schedule",
    file: "schedule.json",
    key: VersionKey::Version,
    oldest: 1,
    current: Schedule::VERSION,
    migrations: &[],
};

/// The result of a comparison.
pub const COMPARISON: Format = Format {
    name: "comparison",
    file: "compare.json",
    key: VersionKey::Version,
    oldest: 2,
    // Version 3 only adds optional fields and values.
    current: 3,
    migrations: &[],
};

/// A kind of stored result that every later release can read.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// What the result is called in messages.
    pub name: &'static str,
    /// The usual name of the file that holds the version.
    pub file: &'static str,
    /// The member of that file that holds the version. A file without it has the oldest version.
    pub key: VersionKey,
    /// The oldest version that this build reads.
    pub oldest: u32,
    /// The version that this build writes.
    pub current: u32,
    /// The migrations, oldest first.
    pub migrations: &'static [Migration],
}

/// The name of the member that holds a format's version.
#[derive(Clone, Copy, Debug)]
pub enum VersionKey {
    /// `format`, in files whose `version` is Ordalia's own.
    Format,
    /// `version`.
    Version,
}

impl VersionKey {
    /// Returns the name of the member.
    pub fn name(self) -> &'static str {
        match self {
            Self::Format => "format",
            Self::Version => "version",
        }
    }
}

/// Converts one file, or one line of it, to the next version of its format.
#[derive(Clone, Copy, Debug)]
pub struct Migration {
    /// The version that it converts from.
    pub from: u32,
    /// The file that it converts: [`Format::file`], or the path of another file in a run directory.
    pub file: &'static str,
    /// The conversion. It must leave malformed content for the parser to report. It must also leave the content of later
    /// versions unchanged, because `results report` and `shrink` add current files to old runs.
    pub apply: fn(&mut Value),
}

/// A stored result whose version this build cannot read.
#[derive(Debug, Error)]
#[error(
    "{}: this {name} has format version {found}{}, but Ordalia {} reads {}",
    path.display(),
    writer.as_ref().map(|writer| format!(" and was written by Ordalia {writer}")).unwrap_or_default(),
    env!("CARGO_PKG_VERSION"),
    self.limit()
)]
pub struct VersionError {
    path: PathBuf,
    name: &'static str,
    found: u64,
    writer: Option<String>,
    oldest: u32,
    current: u32,
}

impl VersionError {
    fn limit(&self) -> String {
        if self.found < self.oldest.into() {
            return format!("only version {} and later", self.oldest);
        }
        format!("only up to version {}; open it with a newer Ordalia", self.current)
    }
}

/// The members that say how a file was written. They are read first, because other versions have other members.
#[derive(Deserialize)]
struct Header {
    format: Option<Value>,
    version: Option<Value>,
    ordalia: Option<Value>,
}

impl Format {
    /// Returns the version of the file at `path`, which contains `text`. Malformed text counts as current, so that its parser
    /// reports the error.
    ///
    /// # Errors
    /// Fails if this build cannot read that version.
    pub fn version(&self, path: &Path, text: &[u8]) -> Result<u32, VersionError> {
        let Ok(header) = serde_json::from_slice::<Header>(text) else { return Ok(self.current) };
        let (version, writer) = match self.key {
            VersionKey::Format => (header.format, header.version),
            VersionKey::Version => (header.version, header.ordalia),
        };
        let Some(version) = version else { return Ok(self.oldest) };
        let Some(found) = version.as_u64() else { return Ok(self.current) };
        let Self { name, oldest, current, .. } = *self;
        u32::try_from(found).ok().filter(|found| (oldest..=current).contains(found)).ok_or_else(|| {
            let writer = writer.as_ref().and_then(Value::as_str).map(|writer| shorten(writer, 40));
            VersionError { path: path.to_owned(), name, found, writer, oldest, current }
        })
    }

    /// Converts `text`, the content of the file at `path`, to the current version.
    ///
    /// # Errors
    /// Fails if this build cannot read the file's version.
    pub fn upgrade<'a>(&self, path: &Path, text: &'a [u8]) -> Result<Cow<'a, [u8]>, VersionError> {
        Ok(self.migrate(self.version(path, text)?, Path::new(self.file), text))
    }

    /// Converts one JSON value of `file` from `version` to the current version. Malformed text is returned unchanged.
    pub fn migrate<'a>(&self, version: u32, file: &Path, text: &'a [u8]) -> Cow<'a, [u8]> {
        let is_pending = |step: &&Migration| step.from >= version && Path::new(step.file) == file;
        let mut pending = self.migrations.iter().filter(is_pending).peekable();
        let holds_version = Path::new(self.file) == file;
        if version == self.current || (pending.peek().is_none() && !holds_version) {
            return text.into();
        }
        let Ok(mut value) = serde_json::from_slice::<Value>(text) else { return text.into() };
        for step in pending {
            (step.apply)(&mut value);
        }
        if holds_version && let Some(members) = value.as_object_mut() {
            members.insert(self.key.name().to_owned(), self.current.into());
        }
        value.to_string().into_bytes().into()
    }
}

/// Renames a member of an object, if it is present.
pub fn rename(object: &mut Value, old: &str, new: &str) {
    if let Some(members) = object.as_object_mut()
        && let Some(value) = members.remove(old)
    {
        members.insert(new.to_owned(), value);
    }
}

/// Calls `visit` on each value at a path such as `runs/*/coverage`, in which `*` stands for all elements or members.
pub fn for_each_at(value: &mut Value, path: &str, visit: &mut dyn FnMut(&mut Value)) {
    if path.is_empty() {
        return visit(value);
    }
    let (step, rest) = path.split_once('/').unwrap_or((path, ""));
    let children = match value {
        Value::Array(elements) if step == "*" => Vec::from_iter(elements),
        Value::Object(members) if step == "*" => Vec::from_iter(members.values_mut()),
        _ => Vec::from_iter(value.get_mut(step)),
    };
    for child in children {
        for_each_at(child, rest, visit);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const NOTES: Format = Format {
        name: "note",
        file: "note.json",
        key: VersionKey::Version,
        oldest: 2,
        current: 4,
        migrations: &[
            Migration { from: 2, file: "note.json", apply: |note| rename(note, "a", "b") },
            Migration { from: 3, file: "note.json", apply: |note| rename(note, "b", "c") },
        ],
    };

    fn upgrade(note: &Value) -> Result<Value, String> {
        let text = note.to_string();
        let upgraded = NOTES.upgrade(Path::new("n.json"), text.as_bytes()).map_err(|why| why.to_string())?;
        Ok(serde_json::from_slice(&upgraded).unwrap())
    }

    #[test]
    fn only_the_later_migrations_apply_and_in_order() {
        assert_eq!(upgrade(&json!({"a": 1})), Ok(json!({"version": 4, "c": 1})));
        assert_eq!(
            upgrade(&json!({"version": 3, "a": 1, "b": 2})),
            Ok(json!({"version": 4, "a": 1, "c": 2}))
        );
        assert_eq!(upgrade(&json!({"version": 4, "b": 1})), Ok(json!({"version": 4, "b": 1})));
    }

    #[test]
    fn an_unknown_version_is_refused_by_name() {
        let newer = upgrade(&json!({"version": 1_u64 << 32 | 4, "ordalia": "9.0.0"})).unwrap_err();
        let expected =
            "n.json: this note has format version 4294967300 and was written by Ordalia 9.0.0, but";
        assert!(newer.starts_with(expected), "{newer}");
        assert!(newer.ends_with("up to version 4; open it with a newer Ordalia"), "{newer}");
        assert!(upgrade(&json!({"version": 1})).unwrap_err().ends_with("only version 2 and later"));
    }

    #[test]
    fn malformed_text_is_left_to_the_parser() {
        for text in ["{\"version\": 2,\n", "7", "{\"version\": \"2\", \"a\": 1}"] {
            assert_eq!(NOTES.upgrade(Path::new("n.json"), text.as_bytes()).unwrap(), text.as_bytes());
        }
    }
}
