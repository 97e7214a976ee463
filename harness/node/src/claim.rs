//! A target's claims: its guarantees and its theoretically predicted metrics.

/// A target's guarantee. `ordalia-detection claims` tests it twice: it must hold under the target's assumptions,
/// and must fail when they are violated. A test that passes in both cases proves nothing.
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
    /// The name of the checker or invariant that verifies the claim.
    pub checker: &'static str,
    /// The guarantee, in one line.
    pub about: &'static str,
    /// The workload that tests the claim. If `None`, seeds cycle through all of the target's workloads.
    pub workload: Option<&'static str>,
    /// The target options under which the claim holds, in command-line syntax. Empty for the defaults.
    pub options: &'static str,
    /// Conditions under which the claim fails. `None` if no fault makes it fail.
    pub beyond: Option<ExpectedFailure>,
}

/// Conditions that violate a claim's assumptions, and under which it is expected to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedFailure {
    /// The faults, in command-line syntax.
    pub faults: &'static str,
    /// The target options, in command-line syntax.
    pub options: &'static str,
    /// A description of the conditions in a few words, for tables.
    pub about: &'static str,
}

impl Claim {
    /// Creates a claim that applies to all options and workloads.
    pub const fn new(checker: &'static str, about: &'static str) -> Self {
        Self { checker, about, workload: None, options: "", beyond: None }
    }

    /// Sets the workload that tests the claim.
    #[must_use]
    pub const fn tested_by(self, workload: &'static str) -> Self {
        Self { workload: Some(workload), ..self }
    }

    /// Restricts the claim to the given options.
    #[must_use]
    pub const fn with(self, options: &'static str) -> Self {
        Self { options, ..self }
    }

    /// Declares the faults under which the claim is expected to fail.
    #[must_use]
    pub const fn fails_under(self, faults: &'static str, about: &'static str) -> Self {
        self.fails_with(self.options, faults, about)
    }

    /// Declares the options and faults under which the claim is expected to fail.
    #[must_use]
    pub const fn fails_with(self, options: &'static str, faults: &'static str, about: &'static str) -> Self {
        Self { beyond: Some(ExpectedFailure { faults, options, about }), ..self }
    }
}

impl crate::InvariantInfo {
    /// Creates the claim that this invariant holds.
    pub const fn claim(self) -> Claim {
        Claim::new(self.name, self.about)
    }
}

/// A metric's theoretically predicted value. `ordalia compare --by` plots it alongside the measured value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TheoreticalCost {
    /// The name of the metric: `messages_per_op`.
    pub metric: &'static str,
    /// The formula as text, such as `2(n−1)`.
    pub formula: &'static str,
    /// The value of the formula for this cluster, in the unit of the metric.
    pub value: f64,
}

/// Why a message is sent. Papers exclude heartbeats from message counts, so the simulator counts each purpose
/// separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessagePurpose {
    /// The message helps to execute a client's request.
    Operation,
    /// The message helps to elect a leader, or announces one.
    Election,
    /// The message detects failures or repairs state. An idle cluster sends such messages too.
    Maintenance,
}
