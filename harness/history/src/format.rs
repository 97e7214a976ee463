//! The formats of recorded histories.

/// A format of recorded histories. Files may be compressed with gzip or zstd.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Format {
    /// One JSON event in each line: the format that Ordalia writes.
    #[default]
    Jsonl,
    /// Operation maps in EDN, as Jepsen and Knossos write them.
    Edn,
    /// The logs of Porcupine's tests.
    Porcupine,
    /// Jepsen's `history.txt` or `jepsen.log`.
    Jepsen,
    /// A table with a header.
    Csv,
    /// The text of Plume and AWDIT, or that of AWDIT's own tests.
    Plume,
    /// The bincode or JSON of dbcop.
    Dbcop,
    /// A directory with a log of Cobra for each session.
    Cobra,
}

impl Format {
    /// Whether the format has sessions of transactions, but no times.
    pub fn has_only_sessions(self) -> bool {
        matches!(self, Format::Plume | Format::Dbcop | Format::Cobra)
    }
}
