//! Histories: the operations of clients, their results, and when they happened.
//!
//! A history is a list of [`Event`]s in order of time. Each client operation is an `invoke`, followed by at
//! most one completion of the same process: `ok` (it happened), `fail` (it certainly did not happen) or
//! `info` (the outcome is unknown). The fields have the same meaning as in Jepsen. Faults are in the same
//! list, as events of the process `"nemesis"`. So are the events of nodes, with processes such as `"node:3"`.
//!
//! [`pair`] turns events into [`Operation`]s. [`jsonl`] reads and writes our file format, and [`edn`] and
//! [`porcupine`] read those of other tools. [`Import`] reads all usual forms. [`fault_windows`] finds the
//! time spans in which faults were active.
//!
//! This crate knows nothing of processes, networks, checkers or targets.

mod answer;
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
pub mod sessions;
#[cfg(feature = "compression")]
mod sink;
mod source;
pub mod verdict;
mod window;

pub use detect::detect;
pub use event::{Event, EventType, OpError, nanos};
pub use fault_effect::FaultEffect;
pub use faults::{FaultPhase, FaultWindow, FaultWindows, fault_event_value, fault_windows};
pub use format::Format;
pub use import::{FIELDS, Import, Streamed, coerce, read, read_auto, read_with, replace_by_nil};
pub use lines::Lines;
pub use micro_ops::{MicroOp, MicroOps, MicroVerb, Operand};
pub use name::Name;
pub use numbering::{NumberedBy, Numbering};
pub use operation::{Operation, Outcome, PairError, pair};
pub use packed::{Head, Operations, PackedEvents, PackedHistory};
pub use pairing::{Paired, Pairing};
pub use process::Process;
pub use read_error::{ParseError, ReadError, too_large};
pub use reading::{Dropped, Reading, Setting};
pub use recorded::Recorded;
pub use serde_json::Value;
#[cfg(feature = "compression")]
pub use sink::Sink;
pub use source::{decompress, open};
