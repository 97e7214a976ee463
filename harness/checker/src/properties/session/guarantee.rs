//! The four session guarantees, and their names.

/// One of the four session guarantees of Terry et al.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionGuaranteeKind {
    /// A read sees all earlier writes in its session.
    ReadYourWrites,
    /// A read sees at least what earlier reads in its session saw.
    MonotonicReads,
    /// A session's writes become visible in the order they were issued.
    MonotonicWrites,
    /// A write becomes visible only after the writes that its session had read.
    WritesFollowReads,
}

impl SessionGuaranteeKind {
    /// All four session guarantees.
    pub const ALL: [SessionGuaranteeKind; 4] = [
        SessionGuaranteeKind::ReadYourWrites,
        SessionGuaranteeKind::MonotonicReads,
        SessionGuaranteeKind::MonotonicWrites,
        SessionGuaranteeKind::WritesFollowReads,
    ];

    /// Returns the name of the guarantee's checker, such as `read-your-writes`.
    pub fn name(self) -> &'static str {
        match self {
            SessionGuaranteeKind::ReadYourWrites => "read-your-writes",
            SessionGuaranteeKind::MonotonicReads => "monotonic-reads",
            SessionGuaranteeKind::MonotonicWrites => "monotonic-writes",
            SessionGuaranteeKind::WritesFollowReads => "writes-follow-reads",
        }
    }
}
