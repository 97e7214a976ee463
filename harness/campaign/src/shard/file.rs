//! The file with the result of one attempt at a shard.

use std::collections::BTreeMap;

use ordalia_store::record::Redactor;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::shard::Shard;

/// The files of one stored run: the [`checksum`] of each, by its path in the run's directory.
pub type RunFiles = BTreeMap<String, String>;

/// The first line of a shard's result. `X` is what the command records about the shard as a whole.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Header<X> {
    /// The [`checksum`] of `settings.json`, which ties the result to its tests.
    pub settings: String,
    /// The checksum of the worker's executable.
    pub build: String,
    /// The shard whose tests were run.
    pub shard: Shard,
    /// Random letters and digits that distinguish this attempt from others at the same shard.
    pub attempt: String,
    /// When the attempt began, RFC 3339 in UTC.
    pub started: String,
    /// When the attempt ended, RFC 3339 in UTC.
    pub ended: String,
    /// True if the system under test may have changed between this result and the other shards' results. This
    /// applies to real tests, unless a single scheduler submission started all shards.
    pub can_be_outdated: bool,
    /// Whether the worker was interrupted before it had run all of its tests.
    pub interrupted: bool,
    /// The runs stored alongside the result, keyed by directory: `TARGET.WORKLOAD/STAMP-SEED`.
    pub runs: BTreeMap<String, RunFiles>,
    /// Shard-wide data, such as coverage points.
    pub totals: X,
}

impl<X> Header<X> {
    /// Returns the storage key for a stored run's file, relative to the shard directory.
    pub fn run_key(&self, run: &str, file: &str) -> String {
        format!("runs/{}.{}/{run}/{file}", self.shard.file_name(), self.attempt)
    }
}

/// The last line, without which a file that lost its end would look complete.
#[derive(Serialize, Deserialize)]
struct Trailer {
    checksum: String,
}

/// Returns the CRC-32 of `content` as eight hexadecimal digits.
pub fn checksum(content: &[u8]) -> String {
    format!("{:08x}", crc32fast::hash(content))
}

/// Overwrites secrets with stars. One of fewer than eight bytes stays, because it would match other text too.
pub(super) fn hide(mut content: Vec<u8>, secrets: &[&str]) -> Vec<u8> {
    Redactor::new(secrets.iter().copied()).for_data(8).mask(&mut content);
    content
}

pub(super) fn encode(
    header: &Header<impl Serialize>,
    tests: &[impl Serialize],
    secrets: &[&str],
) -> serde_json::Result<Vec<u8>> {
    fn add(content: &mut Vec<u8>, line: &impl Serialize) -> serde_json::Result<()> {
        serde_json::to_writer(&mut *content, line).map(|()| content.push(b'\n'))
    }
    let mut content = Vec::new();
    add(&mut content, header)?;
    for test in tests {
        add(&mut content, test)?;
    }
    let mut content = hide(content, secrets);
    let trailer = Trailer { checksum: checksum(&content) };
    add(&mut content, &trailer)?;
    Ok(content)
}

/// The content of a file whose checksum is right, without its last line.
pub(super) struct VerifiedContent<'a>(&'a [u8]);

impl<'a> VerifiedContent<'a> {
    pub(crate) fn check(content: &'a [u8]) -> Result<Self, String> {
        let last = content.trim_ascii_end().iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let (lines, trailer) = content.split_at(last);
        match (serde_json::from_slice::<Trailer>(trailer), checksum(lines)) {
            (Err(_), _) => Err("the file is truncated: expected a checksum on the last line".to_owned()),
            (Ok(Trailer { checksum: expected }), found) if expected != found => {
                Err(format!("expected the checksum {expected}, found {found}"))
            }
            _ => Ok(Self(lines)),
        }
    }

    pub(crate) fn header<X: DeserializeOwned>(&self) -> Result<Header<X>, String> {
        let header = Header::deserialize(&mut serde_json::Deserializer::from_slice(self.0));
        header.map_err(|error| format!("expected a shard header: {error}"))
    }

    pub(crate) fn tests<T: DeserializeOwned>(&self) -> Result<Vec<T>, String> {
        let start = self.0.iter().position(|byte| *byte == b'\n').unwrap_or(self.0.len());
        // With the first newline, the parser counts the lines of the file.
        let tests = serde_json::Deserializer::from_slice(&self.0[start..]).into_iter();
        tests.collect::<Result<_, _>>().map_err(|error| format!("expected a test result: {error}"))
    }
}
