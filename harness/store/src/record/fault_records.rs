//! Reading the records of the faults of a run.

use ordalia_nemesis::Evidence;

use crate::record::reading::each_json_line_within_limit;
use crate::record::{ConfinedPath, FaultRecord, RecordError};

/// The number of records that keep their evidence in any case. A fault has up to four records.
const MAX_WITH_EVIDENCE: usize = 2_000;

/// Reads `faults.jsonl`. A missing file is treated as empty.
///
/// Evidence uses kilobytes of memory per fault, and a long run has many thousands of faults. After the first
/// 2,000 records, it is therefore kept only for faults that had no effect.
///
/// # Errors
/// Fails if the file cannot be read or is too large, or if a line is not a record.
pub fn read_fault_records(path: &ConfinedPath) -> Result<Vec<FaultRecord>, RecordError> {
    let mut records = Vec::new();
    each_json_line_within_limit(path, "a fault record", |mut record: FaultRecord| {
        if records.len() >= MAX_WITH_EVIDENCE && record.effective != Some(false) {
            record.evidence = Evidence::default();
        }
        records.push(record);
    })?;
    Ok(records)
}
