//! The rules by which the filter picks the calls that are watched.

/// A system call for the filter.
#[derive(Clone, Debug)]
pub(crate) struct Rule {
    pub number: i64,
    /// The call is watched only if all of these hold.
    pub conditions: Vec<Condition>,
    /// Whether the call fails with `ENOSYS`, as on a kernel that does not have it.
    pub is_refused: bool,
    /// See [`ONLY_FILES`](super::bpf::ONLY_FILES).
    pub is_only_for_files: bool,
}

impl Rule {
    pub(crate) fn always(number: i64) -> Self {
        Self { number, conditions: Vec::new(), is_refused: false, is_only_for_files: false }
    }

    /// Whether the filter applies this rule to a call.
    pub(crate) fn matches(&self, number: i64, arguments: [u64; 6]) -> bool {
        self.number == number && self.conditions.iter().all(|condition| condition.holds(arguments))
    }

    pub(crate) fn only_if(mut self, condition: Condition) -> Self {
        self.conditions.push(condition);
        self
    }
}

/// The condition that some of the lower 32 bits of an argument have this value, or that they do not.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Condition {
    pub index: u32,
    pub mask: u32,
    pub value: u32,
    pub is_negated: bool,
}

impl Condition {
    fn holds(self, arguments: [u64; 6]) -> bool {
        let is_equal = arguments[self.index as usize] as u32 & self.mask == self.value;
        is_equal != self.is_negated
    }

    pub(crate) fn equal(index: u32, value: i32) -> Self {
        Self { index, mask: u32::MAX, value: value as u32, is_negated: false }
    }

    pub(crate) fn not_zero(index: u32) -> Self {
        Self { is_negated: true, ..Self::equal(index, 0) }
    }

    pub(crate) fn has_flag(index: u32, flag: i32) -> Self {
        Self { mask: flag as u32, ..Self::equal(index, flag) }
    }

    /// The same condition, whether or not the argument has this flag.
    pub(crate) fn ignoring(self, flag: i32) -> Self {
        Self { mask: self.mask & !(flag as u32), ..self }
    }
}
