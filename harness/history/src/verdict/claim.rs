//! What a system claims about the history of a workload, and the checkers that follow from it.
//!
//! A workload that several properties fit lists them as claims, such as `fifo` and `at-least-once` for queues. A claim
//! replaces only the checkers of the default claim. All other checkers of the workload stay, so a weaker claim needs the
//! same evidence as the default one.

use serde::{Deserialize, Serialize};

use crate::verdict::{Budget, Checker, Judgement, Verdict, View};

/// A property that a user can choose for the history of a workload.
pub struct ClaimInfo {
    /// The value of the setting `claim`, which also appears in verdicts.
    pub name: &'static str,
    /// Further names that select the claim, such as that of its model or checker in `ordalia check`.
    pub other_names: Vec<&'static str>,
    /// What the claim promises, in one line.
    pub about: String,
    /// The names of all weaker claims of the same workload: those that hold whenever this one does.
    pub implies: Vec<&'static str>,
    /// Whether a test is judged by this claim unless it names another. One claim of each workload is.
    pub is_default: bool,
    /// The claim holds if all of these checkers pass.
    pub checkers: Vec<Box<dyn Checker>>,
    /// The writes after which a real test replaces a key, if these checkers allow more than the default of the workload.
    pub writes_per_key: Option<u64>,
}

impl ClaimInfo {
    /// Creates a claim that is not the default, and implies no other.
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

    /// Sets the further names of the claim.
    #[must_use]
    pub fn also_named(self, names: &[&'static str]) -> Self {
        Self { other_names: names.to_vec(), ..self }
    }

    /// Lets a real test keep each key for so many writes.
    #[must_use]
    pub fn with_writes_per_key(self, writes: u64) -> Self {
        Self { writes_per_key: Some(writes), ..self }
    }

    /// Makes this the default claim of its workload.
    #[must_use]
    pub fn by_default(self) -> Self {
        Self { is_default: true, ..self }
    }

    /// Whether a name selects this claim. The case of its letters does not matter.
    pub fn has_name(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
            || self.other_names.iter().any(|other| other.eq_ignore_ascii_case(name))
    }

    /// Whether one of the claim's checkers has this name.
    pub fn has_checker(&self, name: &str) -> bool {
        self.checkers.iter().any(|checker| checker.name() == name)
    }
}

/// The claim by which a run was judged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct JudgedClaim {
    /// The name of the claim, as for `--claim`.
    pub name: String,
    /// What the claim promises, in one line.
    pub about: String,
    /// The names of the checkers that judge the claim.
    pub checkers: Vec<String>,
    /// What holds instead. Absent unless the claim is violated, and the workload has weaker claims.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weaker: Option<WeakerClaims>,
}

/// The claims that a violated claim implies, judged on the same history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct WeakerClaims {
    /// The strongest claims that hold. None of them implies another.
    pub strongest: Vec<String>,
    /// The claims that are violated too.
    pub violated: Vec<String>,
    /// The claims that the history does not decide, or not within a small budget.
    pub undecided: Vec<String>,
}

/// All that the history of a run is judged by.
#[derive(Default)]
pub struct Criteria {
    /// The checkers that decide the verdict: those of the claim, and the others of the workload.
    pub checkers: Vec<Box<dyn Checker>>,
    /// The chosen claim; `None` if the workload has no claims.
    pub claim: Option<JudgedClaim>,
    /// The claims that the chosen one implies, the strongest first.
    pub weaker: Vec<ClaimInfo>,
}

impl Criteria {
    /// Combines the `checkers` of a workload with the one of its `claims` that has the name `chosen`, or else with its
    /// default claim. If no claim has that name, the verdict cannot be valid.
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

        // The checkers of the claim take the place of those of the default claim.
        if let Some(default) = default {
            checkers.retain(|checker| !claims[default].has_checker(checker.name()));
        }
        let ClaimInfo { name, about, implies, checkers: mut all_checkers, .. } = claims.remove(position);
        let names = all_checkers.iter().map(|checker| checker.name().to_owned()).collect();
        all_checkers.append(&mut checkers);

        claims.retain(|other| implies.contains(&other.name));
        let claim = JudgedClaim { name: name.to_owned(), about, checkers: names, weaker: None };
        Self { checkers: all_checkers, claim: Some(claim), weaker: claims }
    }
}

impl From<Vec<Box<dyn Checker>>> for Criteria {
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

    fn judge(&self, _: &View<'_>, _: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Unknown);
        judgement.unknown("unsupported", format!("the workload has no claim {:?}", self.0));
        judgement
    }
}
