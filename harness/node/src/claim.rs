//! What a target claims: its guarantees, and the counts that theory predicts.

/// A guarantee of a target. `ordalia bench claims` tests it twice: within the assumptions of the target it must
/// hold, and beyond them it must be seen to fail. A test that passes in both cases has no power.
///
/// ```
/// use ordalia_node::Claim;
///
/// const CLAIM: Claim = Claim::new("linearizable", "reads under a lease are never stale")
///     .with("--reads lease")
///     .fails_under("clock,partition", "clocks that drift");
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The name of the checker or invariant that judges the claim.
    pub checker: &'static str,
    /// The guarantee, in one line.
    pub about: &'static str,
    /// The workload that tests the claim. With `None`, the seeds take turns with all workloads of the target.
    pub workload: Option<&'static str>,
    /// The options of the target under which the claim holds, as on the command line. Empty for the defaults.
    pub options: &'static str,
    /// Conditions under which the claim fails. `None` if no fault makes it fail.
    pub beyond: Option<Beyond>,
}

/// Conditions beyond the assumptions of a claim, under which it fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Beyond {
    /// The faults, as on the command line.
    pub faults: &'static str,
    /// The options of the target, as on the command line.
    pub options: &'static str,
    /// A description of the conditions in a few words, for tables.
    pub about: &'static str,
}

impl Claim {
    /// A claim for all options and workloads.
    pub const fn new(checker: &'static str, about: &'static str) -> Self {
        Self { checker, about, workload: None, options: "", beyond: None }
    }

    /// The same claim, tested by one workload.
    #[must_use]
    pub const fn tested_by(self, workload: &'static str) -> Self {
        Self { workload: Some(workload), ..self }
    }

    /// The same claim, but only with these options.
    #[must_use]
    pub const fn with(self, options: &'static str) -> Self {
        Self { options, ..self }
    }

    /// The same claim, which fails under these faults.
    #[must_use]
    pub const fn fails_under(self, faults: &'static str, about: &'static str) -> Self {
        self.fails_with(self.options, faults, about)
    }

    /// The same claim, which fails with other options under these faults.
    #[must_use]
    pub const fn fails_with(self, options: &'static str, faults: &'static str, about: &'static str) -> Self {
        Self { beyond: Some(Beyond { faults, options, about }), ..self }
    }
}

impl crate::InvariantInfo {
    /// Creates the claim that this invariant holds.
    pub const fn claim(self) -> Claim {
        Claim::new(self.name, self.about)
    }
}

/// The value that theory predicts for a metric. `ordalia compare --by` draws it beside the measured one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Theory {
    /// The name of the metric: `messages_per_op`.
    pub metric: &'static str,
    /// The formula as text, such as `2(n−1)`.
    pub formula: &'static str,
    /// The value of the formula for this cluster, in the unit of the metric.
    pub value: f64,
}

/// Why a message is sent. Papers count messages without heartbeats, so the simulator counts each purpose alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The message helps to execute a client's request.
    Operation,
    /// The message helps to elect a leader, or announces one.
    Election,
    /// The message detects failures or repairs state. An idle cluster sends such messages too.
    Maintenance,
}
