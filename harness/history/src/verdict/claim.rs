//! What a system claims about the history of a workload, and the checkers that follow from it.
//!
//! A workload that several properties fit lists them as claims, such as `fifo` and `at-least-once` for queues. A claim
//! replaces only the checkers of the default claim. All other checkers of the workload stay, so a weaker claim needs the
//! same evidence as the default one.

use serde::{Deserialize, Serialize};

use crate::verdict::{Budget, Checker, HistoryView, Judgement, Verdict};

/// A property that a user can choose to check a workload's history against.
pub struct ClaimInfo {
    /// The value of the `claim` setting, which also appears in verdicts.
    pub name: &'static str,
    /// Aliases for the claim, such as its model or checker name in `ordalia check`.
    pub other_names: Vec<&'static str>,
    /// A one-line description of what the claim guarantees.
    pub about: String,
    /// The names of the workload's weaker claims, which hold whenever this claim does.
    pub implies: Vec<&'static str>,
    /// Whether this claim is used when a test does not specify one. Each workload has exactly one default
    /// claim.
    pub is_default: bool,
    /// The claim holds if all of these checkers pass.
    pub checkers: Vec<Box<dyn Checker>>,
    /// The number of writes after which a test on real processes retires a key, if these checkers allow more
    /// than the workload's default.
    pub writes_per_key: Option<u64>,
}

impl ClaimInfo {
    /// Creates a non-default claim that implies no other claims.
    pub fn new(name: &'static str, about: &str, checkers: Vec<Box<dyn Checker>>) -> Self {
        let about = about.to_owned();
        Self {
            name,
            other_names: Vec::new(),
            about,
            implies: Vec::new(),
            is_default: false,
            checkers,
            writes_per_key: None,
        }
    }

    /// Sets the names of all weaker claims.
    #[must_use]
    pub fn implying(self, weaker: &[&'static str]) -> Self {
        Self { implies: weaker.to_vec(), ..self }
    }

    /// Sets the claim's aliases.
    #[must_use]
    pub fn also_named(self, names: &[&'static str]) -> Self {
        Self { other_names: names.to_vec(), ..self }
    }

    /// Sets the number of writes per key for tests on real processes.
    #[must_use]
    pub fn with_writes_per_key(self, writes: u64) -> Self {
        Self { writes_per_key: Some(writes), ..self }
    }

    /// Makes this the workload's default claim.
    #[must_use]
    pub fn by_default(self) -> Self {
        Self { is_default: true, ..self }
    }

    /// Returns whether `name` selects this claim, ignoring case.
    pub fn has_name(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
            || self.other_names.iter().any(|other| other.eq_ignore_ascii_case(name))
    }

    /// Returns whether the claim includes a checker with the given name.
    pub fn has_checker(&self, name: &str) -> bool {
        self.checkers.iter().any(|checker| checker.name() == name)
    }
}

/// The claim that a run was checked against.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CheckedClaim {
    /// The claim's name, as passed to `--claim`.
    pub name: String,
    /// A one-line description of what the claim guarantees.
    pub about: String,
    /// The names of the checkers that verify the claim.
    pub checkers: Vec<String>,
    /// The results for weaker claims. Present only if the claim is violated and the workload has weaker
    /// claims.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weaker: Option<WeakerClaimVerdicts>,
}

/// The claims implied by a violated claim, checked against the same history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct WeakerClaimVerdicts {
    /// The strongest claims that hold. None of them implies another.
    pub strongest: Vec<String>,
    /// The claims that are also violated.
    pub violated: Vec<String>,
    /// The claims that could not be decided from this history, or within a small budget.
    pub undecided: Vec<String>,
}

/// The checkers and claims that a run's history is checked against.
#[derive(Default)]
pub struct VerdictCriteria {
    /// The checkers that determine the verdict: the claim's checkers plus the workload's other checkers.
    pub checkers: Vec<Box<dyn Checker>>,
    /// The chosen claim; `None` if the workload has no claims.
    pub claim: Option<CheckedClaim>,
    /// The claims implied by the chosen claim, strongest first.
    pub weaker: Vec<ClaimInfo>,
}

impl VerdictCriteria {
    /// Combines a workload's `checkers` with the claim named `chosen` from its `claims`, or with the default
    /// claim if none is chosen. If no claim has that name, the verdict cannot be valid.
    pub fn new(
        mut checkers: Vec<Box<dyn Checker>>,
        mut claims: Vec<ClaimInfo>,
        chosen: Option<&str>,
    ) -> Self {
        let default = claims.iter().position(|claim| claim.is_default);
        let position = match chosen {
            Some(name) => claims.iter().position(|claim| claim.has_name(name)),
            None => default,
        };
        let Some(position) = position else {
            if let Some(name) = chosen {
                checkers.push(Box::new(UnfitClaim(name.to_owned())));
            }
            return Self::from(checkers);
        };

        // The claim's checkers replace the default claim's.
        if let Some(default) = default {
            checkers.retain(|checker| !claims[default].has_checker(checker.name()));
        }
        let ClaimInfo { name, about, implies, checkers: mut all_checkers, .. } = claims.remove(position);
        let names = all_checkers.iter().map(|checker| checker.name().to_owned()).collect();
        all_checkers.append(&mut checkers);

        claims.retain(|other| implies.contains(&other.name));
        let claim = CheckedClaim { name: name.to_owned(), about, checkers: names, weaker: None };
        Self { checkers: all_checkers, claim: Some(claim), weaker: claims }
    }
}

impl From<Vec<Box<dyn Checker>>> for VerdictCriteria {
    fn from(checkers: Vec<Box<dyn Checker>>) -> Self {
        Self { checkers, ..Self::default() }
    }
}

/// Stands for a claim that the workload does not have. Tests refuse it before they run, but a stored run may name one.
struct UnfitClaim(String);

impl Checker for UnfitClaim {
    fn name(&self) -> &str {
        "claim"
    }

    fn judge(&self, _: &HistoryView<'_>, _: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Unknown);
        judgement.unknown("unsupported", format!("the workload has no claim {:?}", self.0));
        judgement
    }
}
