//! The four session guarantees, and their names.

/// One of the four session guarantees of Terry et al.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// A read sees all earlier writes in its session.
    ReadYourWrites,
    /// A read sees at least what earlier reads in its session saw.
    MonotonicReads,
    /// A session's writes become visible in the order they were issued.
    MonotonicWrites,
    /// A write becomes visible only after the writes that its session had read.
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

    /// Returns the name of the guarantee's checker, such as `read-your-writes`.
    pub fn name(self) -> &'static str {
        match self {
            Guarantee::ReadYourWrites => "read-your-writes",
            Guarantee::MonotonicReads => "monotonic-reads",
            Guarantee::MonotonicWrites => "monotonic-writes",
            Guarantee::WritesFollowReads => "writes-follow-reads",
        }
    }
}
