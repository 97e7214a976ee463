//! The judge's input.

use ordalia_history::verdict::{History, OperationSource};
use ordalia_nemesis::Schedule;

use ordalia_store::record::{FaultRecord, RunInfo};

/// The recorded data used to judge a run.
#[derive(Debug)]
pub struct RecordedRun<'a, H: ?Sized = History> {
    /// The run's settings and outcome.
    pub info: &'a RunInfo,
    /// The planned faults.
    pub schedule: &'a Schedule,
    /// What each fault did.
    pub faults: &'a [FaultRecord],
    /// The client operations and node events.
    pub history: &'a H,
    /// Whether the last line of the history is truncated because its writer was killed.
    pub is_torn: bool,
}

/// A recorded run whose history may be streamed from disk, because it is too large for memory.
pub(crate) type StreamedRun<'a> = RecordedRun<'a, dyn OperationSource + 'a>;
