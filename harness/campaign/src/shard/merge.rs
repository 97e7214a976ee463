//! Collects the results of shards, so that each test counts once.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use ordalia_history::verdict::text::many;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Record;
use crate::shard::file::VerifiedContent;
use crate::shard::outdated::outdated_attempts;
use crate::shard::{
    AttemptStart, FORMAT, Header, SETTINGS, Settings, Shard, ShardError, ShardSet, checksum, ranges,
};

/// A reason why merged results are incomplete, which makes the verdict unknown at best.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MissingResults {
    /// No attempt at these shards has finished.
    Missing {
        /// The numbers of the shards, in ascending order.
        shards: Vec<u32>,
        /// The total number of shards.
        of: u32,
    },
    /// A result cannot be used. It may have had a violation, even if another attempt at its shard has none.
    Damaged {
        /// The path or URL of the file.
        address: String,
        /// What was expected and what was found.
        why: String,
    },
}

impl fmt::Display for MissingResults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing { shards, of } => {
                write!(f, "{} of {} did not finish: {}", shards.len(), many(*of, "shard"), ranges(shards))
            }
            Self::Damaged { address, why } => {
                write!(f, "{address} cannot be used: {why}; restore it, or remove it and run its shard again")
            }
        }
    }
}

/// An attempt at a shard whose result is intact.
pub struct Attempt<X> {
    /// The directory of the result, which also has its runs.
    pub set: ShardSet,
    /// The first line of the result.
    pub header: Header<X>,
}

/// The results of all shards.
pub struct MergedResults<X, T> {
    /// All intact attempts, including those that were interrupted or repeated.
    pub attempts: Vec<Attempt<X>>,
    /// One result per test, sorted by ID and paired with the index of its attempt.
    pub tests: Vec<(usize, T)>,
    /// The number of duplicate results that were dropped.
    pub repeated: usize,
    /// The number of attempts that were dropped because they belong to an earlier submission.
    pub outdated: usize,
    /// Why the results are incomplete. Empty if every shard has finished and every file is intact.
    pub gaps: Vec<MissingResults>,
}

/// Directories of shards that all have the same settings.
pub struct Shards {
    first: ShardSet,
    sets: Vec<ShardSet>,
    content: Vec<u8>,
    checksum: String,
    common: Settings<IgnoredAny>,
}

/// The member of the settings that every format has.
#[derive(Deserialize)]
struct FormatHeader {
    format: u32,
}

impl Shards {
    /// Reads the sets' settings and checks that they match. `places` describes the searched locations, for
    /// use in the error message.
    ///
    /// # Errors
    /// Fails if there are no sets, or if settings are missing, malformed or differ between sets.
    pub fn open(sets: Vec<ShardSet>, places: &str) -> Result<Self, ShardError> {
        let first = sets.first().cloned().ok_or_else(|| ShardError::Absent { places: places.to_owned() })?;
        let content = first.get(SETTINGS)?;
        let common = common_settings(&first, &content)?;
        let shards = Self { first, sets, checksum: checksum(&content), content, common };
        for set in &shards.sets[1..] {
            let content = set.get(SETTINGS)?;
            if content != shards.content {
                let other = common_settings(set, &content)?;
                let member = first_difference(&shards.content, &content);
                return Err(shards.mixed(set.address(), &other.build, other.shards, member));
            }
        }
        Ok(shards)
    }

    /// Returns the shared settings, including the tests.
    ///
    /// # Errors
    /// Fails if the tests are malformed.
    pub fn settings<T: DeserializeOwned>(&self) -> Result<Settings<T>, ShardError> {
        parse(&self.first, &self.content)
    }

    /// Returns the [`checksum`] of the settings.
    pub fn checksum(&self) -> &str {
        &self.checksum
    }

    /// Creates an error for invalid settings.
    pub fn wrong_settings(&self, why: String) -> ShardError {
        ShardError::Settings { address: self.first.address_of(SETTINGS), why }
    }

    /// Returns the first directory, for reading files that are common to all of them.
    pub fn first(&self) -> &ShardSet {
        &self.first
    }

    fn mixed(&self, second: String, build: &str, shards: u32, member: Option<String>) -> ShardError {
        let why = match &self.common {
            own if own.build != build => format!("they are from different builds, {} and {build}", own.build),
            own if own.shards != shards => {
                format!("they are divided into {} and {shards} shards", own.shards)
            }
            _ => {
                let place = member.map(|member| format!(", starting with {member} in {SETTINGS}"));
                format!("they have different tests or settings{}", place.unwrap_or_default())
            }
        };
        ShardError::Mixed { first: self.first.address(), second, why }
    }

    /// Reads the results of all attempts. `belongs` returns whether a test is assigned to a shard.
    ///
    /// # Errors
    /// Fails if a directory cannot be listed, or if a result was produced with different settings. A missing,
    /// unreadable or corrupt result is reported as a [`MissingResults`] rather than an error, because the other results
    /// may still prove a violation.
    pub fn merge<X: DeserializeOwned, T: Record>(
        &self,
        belongs: impl Fn(Shard, &T) -> bool,
    ) -> Result<MergedResults<X, T>, ShardError> {
        let mut merged = MergedResults {
            attempts: Vec::new(),
            tests: Vec::new(),
            repeated: 0,
            outdated: 0,
            gaps: Vec::new(),
        };
        let mut results = Vec::new();
        let mut starts = Vec::new();
        for set in &self.sets {
            for name in set.starts()? {
                match serde_json::from_slice::<AttemptStart>(&set.get(&name)?) {
                    Ok(start) => starts.push(start),
                    Err(error) => merged.gaps.push(MissingResults::Damaged {
                        address: set.address_of(&name),
                        why: format!("expected the start of an attempt: {error}"),
                    }),
                }
            }
            for name in set.results()? {
                let address = set.address_of(&name);
                match self.read(set, &name, &belongs) {
                    Ok((header, tests)) => results.push((Attempt { set: set.clone(), header }, tests)),
                    Err(UnusableResult::Damaged(why)) => {
                        merged.gaps.push(MissingResults::Damaged { address, why })
                    }
                    Err(UnusableResult::Foreign(build, shards)) => {
                        return Err(self.mixed(address, &build, shards, None));
                    }
                }
            }
        }
        let headers: Vec<&Header<X>> = results.iter().map(|(attempt, _)| &attempt.header).collect();
        let outdated = outdated_attempts(starts, &headers, self.common.shards);
        merged.outdated = outdated.len();
        // A growing vector would leave its former copies behind, and the allocator returns them to the system only later.
        merged.tests.reserve_exact(results.iter().map(|(_, tests)| tests.len()).sum());
        for (position, (attempt, tests)) in results.into_iter().enumerate() {
            if !outdated.contains(&position) {
                merged.add(attempt, tests);
            }
        }
        merged.count_each_test_once();
        merged.find_missing(self.common.shards);
        Ok(merged)
    }

    fn read<X: DeserializeOwned, T: Record>(
        &self,
        set: &ShardSet,
        name: &str,
        belongs: impl Fn(Shard, &T) -> bool,
    ) -> Result<(Header<X>, Vec<T>), UnusableResult> {
        let content = set.get(name).map_err(|error| error.to_string())?;
        let verified = VerifiedContent::check(&content)?;
        // The result of another command has other totals, and must not be taken for a damaged one.
        let Header { settings, build, shard, .. } = verified.header::<IgnoredAny>()?;
        if (&settings, &build, shard.count()) != (&self.checksum, &self.common.build, self.common.shards) {
            return Err(UnusableResult::Foreign(build, shard.count()));
        }
        let tests: Vec<T> = verified.tests()?;
        match tests.iter().position(|test| !belongs(shard, test)) {
            Some(at) => Err(format!("expected a test from shard {shard} on line {}", at + 2).into()),
            None => Ok((verified.header()?, tests)),
        }
    }
}

enum UnusableResult {
    Damaged(String),
    /// With the build and the number of shards of the result.
    Foreign(String, u32),
}

impl From<String> for UnusableResult {
    fn from(why: String) -> Self {
        Self::Damaged(why)
    }
}

fn parse<T: DeserializeOwned>(set: &ShardSet, content: &[u8]) -> Result<T, ShardError> {
    serde_json::from_slice(content).map_err(|error| ShardError::Settings {
        address: set.address_of(SETTINGS),
        why: format!("expected shard settings: {error}"),
    })
}

/// The JSON pointer of the first member in which two documents differ.
fn first_difference(first: &[u8], other: &[u8]) -> Option<String> {
    fn below(first: &Value, other: &Value) -> Option<String> {
        let inner = match (first, other) {
            _ if first == other => return None,
            (Value::Object(members), _) => members
                .iter()
                .find_map(|(name, value)| Some(format!("/{name}{}", below(value, &other[name])?))),
            (Value::Array(items), _) => items
                .iter()
                .enumerate()
                .find_map(|(at, value)| Some(format!("/{at}{}", below(value, &other[at])?))),
            _ => None,
        };
        Some(inner.unwrap_or_default())
    }
    below(&serde_json::from_slice(first).ok()?, &serde_json::from_slice(other).ok()?)
}

/// Parses and checks the settings, apart from their tests.
fn common_settings(set: &ShardSet, content: &[u8]) -> Result<Settings<IgnoredAny>, ShardError> {
    let wrong = |why| Err(ShardError::Settings { address: set.address_of(SETTINGS), why });
    let FormatHeader { format } = parse(set, content)?;
    if format != FORMAT {
        return wrong(format!(
            "expected format {FORMAT}, found {format}; merge with the same build that the workers used"
        ));
    }
    match parse::<Settings<IgnoredAny>>(set, content)? {
        settings if (1..=Shard::MAX).contains(&settings.shards) => Ok(settings),
        Settings { shards, .. } => wrong(format!("expected 1 to {} shards, found {shards}", Shard::MAX)),
    }
}

impl<X, T: Record> MergedResults<X, T> {
    fn add(&mut self, attempt: Attempt<X>, tests: Vec<T>) {
        let position = self.attempts.len();
        self.tests.extend(tests.into_iter().map(|test| (position, test)));
        self.attempts.push(attempt);
    }

    /// Keeps the worst result of each test. Real runs differ each time, and a second one does not undo a violation.
    fn count_each_test_once(&mut self) {
        let count_before = self.tests.len();
        self.tests.sort_unstable_by(|(one_attempt, one), (other_attempt, other)| {
            let [one, other] = [one.row(), other.row()];
            (one.id(), Reverse(one.verdict), one_attempt).cmp(&(
                other.id(),
                Reverse(other.verdict),
                other_attempt,
            ))
        });
        self.tests.dedup_by(|(_, later), (_, kept)| {
            let is_repeated = later.row().id() == kept.row().id();
            if is_repeated {
                kept.row_mut().absorb(later.row());
            }
            is_repeated
        });
        self.repeated = count_before - self.tests.len();
    }

    fn find_missing(&mut self, of: u32) {
        let headers = self.attempts.iter().map(|attempt| &attempt.header);
        let finished: BTreeSet<u32> =
            headers.filter(|header| !header.interrupted).map(|header| header.shard.number()).collect();
        let shards: Vec<u32> = (1..=of).filter(|number| !finished.contains(number)).collect();
        if !shards.is_empty() {
            self.gaps.insert(0, MissingResults::Missing { shards, of });
        }
    }
}
