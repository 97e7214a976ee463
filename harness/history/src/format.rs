//! The formats of recorded histories.

/// A history file format. Files may be compressed with gzip or zstd.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Format {
    /// Ordalia's native format, with one JSON event per line.
    #[default]
    Jsonl,
    /// EDN operation maps, as written by Jepsen and Knossos.
    Edn,
    /// Porcupine's test logs.
    Porcupine,
    /// Jepsen's `history.txt` or `jepsen.log`.
    Jepsen,
    /// CSV with a header row.
    Csv,
    /// The text format used by Plume and AWDIT, or the one used in AWDIT's tests.
    Plume,
    /// dbcop's bincode or JSON format.
    Dbcop,
    /// A directory containing one Cobra log per session.
    Cobra,
}

impl Format {
    /// Returns whether the format records sessions of transactions without timestamps.
    pub fn has_only_sessions(self) -> bool {
        matches!(self, Format::Plume | Format::Dbcop | Format::Cobra)
    }
}
