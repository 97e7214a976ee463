//! The four session guarantees, and their names.

/// One of the four session guarantees of Terry et al.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// A read sees the earlier writes of its session.
    ReadYourWrites,
    /// A read sees at least what earlier reads of its session saw.
    MonotonicReads,
    /// The writes of a session are seen in their order.
    MonotonicWrites,
    /// A write is seen after the writes that its session had read.
    WritesFollowReads,
}

impl Guarantee {
    /// All four session guarantees.
    pub const ALL: [Guarantee; 4] = [
        Guarantee::ReadYourWrites,
        Guarantee::MonotonicReads,
        Guarantee::MonotonicWrites,
        Guarantee::WritesFollowReads,
    ];

    /// The name of the guarantee's checker, such as `read-your-writes`.
    pub fn name(self) -> &'static str {
        match self {
            Guarantee::ReadYourWrites => "read-your-writes",
            Guarantee::MonotonicReads => "monotonic-reads",
            Guarantee::MonotonicWrites => "monotonic-writes",
            Guarantee::WritesFollowReads => "writes-follow-reads",
        }
    }
}
