//! The names and formats of the files in a run directory.
//!
//! | file | content |
//! |---|---|
//! | `run.json` | [`RunInfo`]: every setting, the seed, the command that reproduces it |
//! | `run.seal` | proves to the run's creator that `run.json` is unchanged: `RunDirectory::was_made_here` |
//! | `schedule.json` | the fault schedule |
//! | `history.jsonl` | the history, one event per line, in time order; `history.jsonl.zst` if compressed |
//! | `faults.jsonl` | [`FaultRecord`]: the injected faults, with evidence |
//! | `status.jsonl` | [`StatusSample`]: the status of each node, several times a second |
//! | `controller.log` | only real runs: the controller's commands, probes and decisions, as text |
//! | `links.json` | [`LinkTotals`]: messages and bytes of each directed link |
//! | `disks.json` | [`DiskTotals`]: the fsync calls of each node; absent if they are not counted |
//! | `sim.json`, `trace.jsonl` | only simulated runs: the settings that reproduce it exactly, and its events |
//! | `node-events.json` | [`NodeEventsInfo`]: only real runs: whether the events of nodes were merged into the history |
//! | `nodes/nI/` | a node's log, its data, `events.jsonl` with the events that it adds to the history, and one file `assertions-*.jsonl` per process that asserted something |
//! | `capture.bin.zst` | [`Capture`]: the latest traffic and file operations of an invalid real run |
//! | `verdict.json` | the verdict, by checker |
//! | `linearization.json` | if the history is not linearizable: visualization data |
//! | `minimal.jsonl` | if the history is not linearizable: a minimal history that still fails |
//! | `experiment.json`, `shrink/` | only real runs that were shrunk: [`ShrinkExperiment`], and the smaller tests |
//! | `report/index.html` | the report |
//! | `report/traffic.pcapng` | the captured traffic, for Wireshark |
//! | `report/space-time.html`, `report/shiviz.log` | only simulated runs: the space–time diagram, and its data for ShiViz |
//! | `run.lock`, `report.lock` | empty; locked by the process that writes to the directory: [`DirectoryLock`] |
//!
//! Runners write these files, reports and comparisons read them, and the `judge` crate computes the verdict
//! from them. This crate does not run anything. Stored runs are untrusted, so their files are opened only
//! through [`ConfinedPath`].
//!
//! # Stored files are not trusted
//! Files may be corrupt or come from elsewhere. A single reader (`record::reading`) limits how much is read.
//! Stored values undergo the same validation as command-line values (`TestPlan::check`,
//! `SimSettings::check`), and stored paths must stay inside the results directory. Within a run directory,
//! `record::ConfinedPath` never follows links, opens only regular files with a single hard link, and writes
//! by renaming. `run --replay` asks for confirmation before starting programs from a run recorded elsewhere.
//! Origin is proven by an HMAC whose key is stored outside the results, so an archive cannot supply it.

mod assertions;
mod capture;
mod commit;
mod compress;
mod compression;
mod confined;
mod determinism;
mod directory;
mod error;
mod executable;
mod experiment;
mod fault_records;
mod fingerprint;
mod history;
mod info;
mod journal;
mod latest;
mod lock;
mod matched;
mod node_events;
mod nodes;
#[cfg(feature = "seal")]
mod origin;
mod preload;
mod programs;
mod reading;
mod redaction;
mod samples;
mod space;
mod stamp;
mod stored_history;
mod test_rules;
mod trace;
mod traffic;

pub use assertions::{ASSERTIONS, CLIENT_LOG, SHARED_ASSERTIONS_EXTENSION, read_assertions};
pub use capture::{
    Capture, CaptureLog, CapturedEvent, FileEvent, FileOperation, Framing, PeerTransfer, TrafficExcerpt,
    Transfer,
};
pub use commit::Commit;
pub use compress::{CompressionStats, append_line, plain_or_compressed};
pub use compression::CompressedTime;
pub use confined::ConfinedPath;
pub use determinism::{CrossCheck, DeterministicRunInfo, ReplayOutcome};
pub use directory::{
    RunDirectory, create_directory, directories, inside, write_history, write_json, write_json_lines,
    write_whole,
};
pub use error::{JudgeError, RecordError};
pub use executable::{UNOPTIMISED_NOTE, binary_checksum, is_optimised};
pub use experiment::{FaultAblation, ReproductionCounts, ShrinkExperiment};
pub use fault_records::{read_fault_records, struck_ns};
pub use fingerprint::{Fingerprint, Portability, StaleReason, file_checksum};
pub use history::{history_file, read_history};
pub use info::{
    EventualWait, HealInfo, NodeDeath, Phase, PlacementInfo, PlacementKind, RunFormat, RunInfo,
    TargetSettings,
};
pub use journal::{Journal, RestoredEntries, read_snapshot, write_snapshot};
pub use latest::link_latest;
pub use lock::DirectoryLock;
pub use matched::{
    ACCESS_DENIED, CLIENT_ASSERTION, CLIENT_CONNECTION, CLIENT_ENDED, CLIENT_EXCEPTION, MALFORMED_RESPONSE,
    ParsedResponses, SuspectedConfigError,
};
pub use node_events::{
    MergedNodeEvents, NodeEventConverter, NodeEventSource, NodeEventsInfo, StoredEvent, merge_node_events,
};
pub use nodes::{ExitReason, NodeLog, Retry};
pub use ordalia_history::verdict::Finding;
pub use ordalia_nemesis::FaultRecord;
pub use preload::{PreloadCheck, PreloadKeys, PreloadReads};
pub use programs::{Program, Programs};
pub use reading::{
    each_json_line, each_line, last_lines, max_file_bytes, read_bytes, read_generated_text, read_json,
    read_json_lines, read_text, read_versioned,
};
pub use redaction::{RedactedStream, Redactor, ShortSecrets, inherited_secrets};
pub use samples::{DiskTotals, LinkTotals, LogSizeSample, ReportedStatusField, StateHash, StatusSample};
pub use space::{DiskFull, has_room_for};
pub use stamp::{time_stamp, time_stamp_before, time_text};
pub use stored_history::StoredHistory;
pub use test_rules::TestRules;
pub use trace::{TraceEvent, TraceEventKind};
pub use traffic::Traffic;
