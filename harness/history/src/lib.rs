//! Histories of client operations, with their results and timing.
//!
//! The `ordalia-history` package is internal. Depend on `ordalia`, and use this API as `ordalia::history`.
//!
//! A history is a chronological list of [`Event`]s. Each client operation is an `invoke`, followed by at most
//! one completion from the same process: `ok` (it took effect), `fail` (it definitely did not) or `info` (it
//! is indeterminate). The fields have the same meaning as in Jepsen. The list also contains faults, as events
//! from the `"nemesis"` process, and node events, from processes such as `"node:3"`.
//!
//! [`pair`] converts events into [`Operation`]s. [`jsonl`] reads and writes Ordalia's file format, while
//! [`edn`] and [`porcupine`] read other tools' formats. [`ImportOptions`] reads all common formats.
//! [`fault_windows`] finds the intervals during which faults were active.
//!
//! This crate is independent of processes, networks, checkers and targets.

mod detect;
mod digits;
pub mod edn;
mod encoding;
mod event;
mod fault_effect;
mod faults;
mod format;
mod import;
mod jepsen_faults;
pub mod jsonl;
mod lines;
mod micro_ops;
mod name;
mod nil_reads;
mod numbering;
pub mod numbers;
mod operation;
mod packed;
mod pairing;
mod parallel;
pub mod porcupine;
mod process;
mod read_error;
mod reading;
mod recorded;
mod response;
pub mod sessions;
#[cfg(feature = "compression")]
mod sink;
mod source;
pub mod verdict;
mod window;

pub use detect::detect;
pub use encoding::decode;
pub use event::{Event, EventType, OpError, nanos};
pub use fault_effect::FaultEffect;
pub use faults::{FaultPhase, FaultWindow, FaultWindowTracker, fault_event_value, fault_windows};
pub use format::Format;
pub use import::{FIELDS, ImportOptions, StreamItem, coerce, read, read_auto, read_with, replace_by_nil};
pub use lines::EventLineNumbers;
pub use micro_ops::{MicroOp, MicroOpKind, MicroOpValue, MicroOps};
pub use name::Name;
pub use numbering::{EventNumbering, NumberingScheme};
pub use operation::{EventPairingError, Operation, Outcome, pair};
pub use packed::{EventHeader, Operations, PackedEvents, PackedHistory};
pub use pairing::{EventPairer, PairingUpdate};
pub use process::Process;
pub use read_error::{ParseError, ReadError, too_large};
pub use reading::{ImportReport, ImportSetting, RecordDropReason};
pub use recorded::LoadedHistory;
pub use serde_json::Value;
#[cfg(feature = "compression")]
pub use sink::HistoryFileWriter;
pub use source::{decompress, open};
