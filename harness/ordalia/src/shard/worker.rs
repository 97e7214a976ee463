//! One attempt at a shard.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::anyhow;
use ordalia_campaign::Record;
use ordalia_campaign::shard::{
    AttemptStart, DirectoryStorage, Header, RunFiles, SHARDS, Shard, ShardSet, Storage, checksum,
};
use ordalia_checker::Verdict;
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, Fingerprint, RecordError, directories, read_bytes, time_text,
};
use serde::Serialize;

use super::{Assignment, NoteCallback, ShardSetDefinition};
use crate::Error;

/// The files of a run that mean something only on the machine that made it.
const LOCAL_FILES: [&str; 3] = ["run.lock", "report.lock", "run.seal"];

/// Whether a directory of a run has a node's data, or a backup of it. Those files may contain anything, even a core dump,
/// so they leave the machine only with `--capture`.
fn is_node_data(directory: &str) -> bool {
    let mut names = directory.rsplit('/');
    names.next().is_some_and(|name| name.starts_with("data")) && names.nth(1) == Some("nodes")
}

/// A file in a work directory whose tests have not been published. It has the address to which they belong.
const RESUMABLE: &str = "resumable";

/// An attempt at a shard. Its tests run in a work directory, which is removed once their results are published.
pub struct Worker {
    definition: ShardSetDefinition,
    system: Fingerprint,
    set: ShardSet,
    /// The same directory on this machine. It differs from `set` only if that is in a bucket.
    local_set: ShardSet,
    local: PathBuf,
    /// The work directory, relative to `local`.
    work: PathBuf,
    lock: DirectoryLock,
    header: Header<()>,
    /// Whether the shard had a result before this attempt began, although no scheduler has started it again.
    is_repeated: bool,
}

/// The result of a shard that was published.
#[derive(Clone, Debug)]
pub struct PublishedShard {
    /// The path or URL of the result.
    pub address: String,
    /// The verdict on each test that was run.
    pub verdicts: Vec<Verdict>,
    /// The number of tests that belong to the shard.
    pub planned: u64,
    /// Whether the worker was interrupted.
    pub interrupted: bool,
    /// The worst verdict among this shard's tests, or at best unknown if some did not run. Requirements that
    /// span all shards, such as coverage points, are ignored.
    pub verdict: Verdict,
}

/// What a worker has to publish.
pub(crate) struct Outcome<'a, X, T> {
    pub totals: X,
    /// The run of each row with a directory is uploaded from the work directory.
    pub tests: &'a [T],
    pub planned: u64,
    pub interrupted: bool,
}

impl<X, T> Outcome<'_, X, T> {
    /// A shard whose budget ended before its first test must not count as one that has finished.
    fn is_interrupted(&self) -> bool {
        self.interrupted || self.planned > 0 && self.tests.is_empty()
    }
}

impl Worker {
    /// Checks that results can be written, and locks a work directory. If the system is unchanged and the
    /// assignment is not fresh, this reuses the directory of any earlier attempt that has not published to the same destination.
    ///
    /// # Errors
    /// Fails if the worker does not match its submitter, or if the storage or work directory is not writable.
    pub fn begin(assignment: &Assignment, definition: ShardSetDefinition) -> Result<Self, Error> {
        let Assignment { shard, destination, submission, fresh, is_unchanged } = assignment;
        if let Some(submission) = &submission {
            definition.check(submission)?;
        }
        let name = definition.directory(submission.as_ref());
        let local = destination.local.clone();
        let set = ShardSet::new(&destination.storage, &name);
        definition.write(&set)?;
        let is_repeated = submission.is_none() && set.finished()?.contains(&shard.number());
        let attempt = format!("{:012x}", rand::random::<u64>() >> 16);
        let parent = Path::new(SHARDS).join(&name).join("work");
        let system = definition.system().clone().vouched_for(*is_unchanged);
        let continues = !fresh && (*is_unchanged || system.is_complete());
        // Otherwise a later attempt could count an older version's tests for this one.
        while !continues && let Some((work, _lock)) = abandoned(&local, &parent, *shard, &set) {
            let marker = ConfinedPath::new(&local).join(work).join(RESUMABLE);
            marker.remove().map_err(RecordError::at(&marker))?;
        }
        let (work, lock) = match abandoned(&local, &parent, *shard, &set) {
            Some(found) => found,
            None => create(&local, parent.join(format!("{}.{attempt}", shard.file_name())), &set)?,
        };
        let header = Header {
            settings: definition.checksum.clone(),
            build: definition.build.clone(),
            shard: *shard,
            attempt,
            started: time_text(),
            ended: String::new(),
            can_be_outdated: definition.has_real_tests && submission.is_none(),
            interrupted: false,
            runs: BTreeMap::new(),
            totals: (),
        };
        if header.can_be_outdated {
            set.put_start(&AttemptStart { continues, ..AttemptStart::of(&header) })?;
        }
        let local_set = ShardSet::new(&(Arc::new(DirectoryStorage::new(&local)) as Arc<dyn Storage>), &name);
        Ok(Self { definition, system, set, local_set, local, work, lock, header, is_repeated })
    }

    /// Returns the shard that this worker runs.
    pub fn shard(&self) -> Shard {
        self.header.shard
    }

    /// The version of the system that this worker tests.
    pub(crate) fn system(&self) -> &Fingerprint {
        &self.system
    }

    /// Returns the work directory, which acts as the results directory until the shard is published.
    pub fn directory(&self) -> PathBuf {
        self.local.join(&self.work)
    }

    /// Uploads the runs, then the result. If that fails, nothing is removed, and the error says where the results are.
    pub(crate) fn publish<X: Serialize, T: Record>(
        self,
        outcome: &Outcome<'_, X, T>,
        note: NoteCallback<'_>,
    ) -> Result<PublishedShard, Error> {
        let verdicts: Vec<Verdict> = outcome.tests.iter().map(|test| test.row().verdict).collect();
        let mut left_out = Vec::new();
        let address = self.upload(&self.set, outcome, &mut left_out);
        let address = address.map_err(|error| self.keep_here(&error, outcome))?;
        if self.is_repeated {
            note(&format!(
                "{} already contains a result for this shard; unless this attempt replaces a lost one with \
                 --resume, rerun all the other shards too",
                self.set.address()
            ));
        }
        for error in &left_out {
            note(&format!("not uploaded, but kept in the work directory: {error}"));
        }
        // Another attempt continues in the work directory of one that was interrupted.
        if !outcome.interrupted {
            self.finish_work(left_out.is_empty(), note);
        }
        let interrupted = outcome.is_interrupted();
        let judged = outcome.tests.iter().filter(|test| test.is_judged());
        let without_evidence = if verdicts.is_empty() { Verdict::Valid } else { Verdict::Unknown };
        let mut verdict = judged.map(|test| test.row().verdict).max().unwrap_or(without_evidence);
        if interrupted || (verdicts.len() as u64) < outcome.planned {
            verdict = verdict.max(Verdict::Unknown);
        }
        Ok(PublishedShard { address, verdicts, planned: outcome.planned, interrupted, verdict })
    }

    fn upload<X: Serialize, T: Record>(
        &self,
        set: &ShardSet,
        outcome: &Outcome<'_, X, T>,
        left_out: &mut Vec<RecordError>,
    ) -> Result<String, RecordError> {
        let mut runs = BTreeMap::new();
        for run in outcome.tests.iter().filter_map(|test| test.row().directory.as_ref()) {
            runs.insert(run.clone(), self.upload_run(set, run, left_out)?);
        }
        let Header { settings, build, shard, attempt, started, can_be_outdated, .. } = self.header.clone();
        let header = Header {
            settings,
            build,
            shard,
            attempt,
            started,
            ended: time_text(),
            can_be_outdated,
            interrupted: outcome.is_interrupted(),
            runs,
            totals: &outcome.totals,
        };
        set.put_result(&header, outcome.tests)
    }

    /// A node may leave sockets, links or huge files. They are added to `left_out`, because they must not cost the verdict.
    fn upload_run(
        &self,
        set: &ShardSet,
        run: &str,
        left_out: &mut Vec<RecordError>,
    ) -> Result<RunFiles, RecordError> {
        let root = ConfinedPath::new(self.directory()).join(run);
        let has_capture = root.join("capture.bin.zst").exists();
        let mut files = RunFiles::new();
        let mut waiting = vec![String::new()];
        while let Some(prefix) = waiting.pop() {
            let directory = root.join(&prefix);
            let entries =
                directory.entries().map_err(|error| left_out.push(RecordError::at(&directory)(error)));
            for (name, is_directory) in entries.unwrap_or_default() {
                let file = format!("{prefix}{name}");
                if is_directory {
                    if has_capture || !is_node_data(&file) {
                        waiting.push(file + "/");
                    }
                } else if !LOCAL_FILES.contains(&file.as_str())
                    && let Ok(content) = read_bytes(&root.join(&file)).map_err(|error| left_out.push(error))
                {
                    let content = self.set.without_secrets(content);
                    set.put(&self.header.run_key(run, &file), &content)?;
                    files.insert(file, checksum(&content));
                }
            }
        }
        Ok(files)
    }

    /// Publishes on this machine what the storage has refused, and returns the error that says so.
    fn keep_here<X: Serialize, T: Record>(&self, error: &RecordError, outcome: &Outcome<'_, X, T>) -> Error {
        let written = self.definition.write(&self.local_set);
        let remedy = match written.and_then(|()| self.upload(&self.local_set, outcome, &mut Vec::new())) {
            Ok(_) => {
                format!(
                    "its results are in {}, which you can also pass to `results merge`",
                    self.local_set.address()
                )
            }
            Err(_) => format!("its finished runs are in {}", self.directory().display()),
        };
        anyhow!("shard {} cannot be published: {error}; {remedy}", self.shard()).into()
    }

    /// Makes sure that no later attempt takes the published tests for its own, because the system may have changed by then.
    fn finish_work(self, removes: bool, note: NoteCallback<'_>) {
        let Self { local, work, lock, .. } = self;
        let mut finished =
            ConfinedPath::new(&local).join(&work).join(RESUMABLE).remove().map_err(Error::from);
        drop(lock);
        if removes {
            finished = crate::results::remove(
                &local,
                &work.to_string_lossy(),
                None,
                None,
                "its shard was published",
            )
            .map(drop);
        }
        if let Some(failure) = &finished.err() {
            note(&format!("cannot remove the work directory: {failure}"));
        }
    }
}

/// Locks the work directory of an earlier attempt at the shard. One that still runs, here or elsewhere, holds the lock.
fn abandoned(local: &Path, parent: &Path, shard: Shard, set: &ShardSet) -> Option<(PathBuf, DirectoryLock)> {
    let names = directories(&ConfinedPath::new(local).join(parent)).ok()?;
    let own = names.into_iter().filter(|name| name.split('.').next() == Some(&shard.file_name()));
    own.map(|name| parent.join(name)).find_map(|work| {
        let lock = DirectoryLock::new(&local.join(&work)).ok()?;
        let address = read_bytes(&ConfinedPath::new(local).join(&work).join(RESUMABLE)).ok()?;
        (address == set.address().as_bytes()).then_some((work, lock))
    })
}

fn create(local: &Path, work: PathBuf, set: &ShardSet) -> Result<(PathBuf, DirectoryLock), RecordError> {
    let directory = ConfinedPath::new(local).join(&work);
    directory.create_dir_all().map_err(RecordError::at(&directory))?;
    let lock = DirectoryLock::new(directory.path())?;
    directory.join(RESUMABLE).write(set.address()).map_err(RecordError::at(&directory))?;
    Ok((work, lock))
}
