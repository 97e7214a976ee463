//! Identifies a history.

use std::fmt::{self, Write};

use serde::{Deserialize, Serialize};

use crate::Operation;

/// A history's operation count and a checksum of its requests and responses, in order. Timestamps and error
/// messages are excluded, so the fingerprint is independent of the file format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HistoryFingerprint {
    /// The number of operations.
    pub operations: u64,
    /// CRC-32 (as in Ethernet and gzip), as eight hexadecimal digits.
    pub crc32: String,
}

impl HistoryFingerprint {
    /// Computes a history's fingerprint.
    pub fn new(operations: &[Operation]) -> Self {
        let mut checksum = Checksum(crc32fast::Hasher::new());
        for operation in operations {
            let kind = operation.error.as_ref().map(|error| &error.kind);
            let key = operation.key.as_ref();
            // Writing to a checksum cannot fail.
            let _ = writeln!(
                checksum,
                "{} {:?} {} {} {} {:?} {kind:?} {} {:?}",
                operation.process,
                operation.f,
                key.map_or_else(|| "-".to_owned(), ToString::to_string),
                operation.input,
                operation.output,
                operation.outcome,
                operation.invoke_index,
                operation.complete_index,
            );
        }
        Self { operations: operations.len() as u64, crc32: format!("{:08x}", checksum.0.finalize()) }
    }
}

struct Checksum(crc32fast::Hasher);

impl fmt::Write for Checksum {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.update(text.as_bytes());
        Ok(())
    }
}
