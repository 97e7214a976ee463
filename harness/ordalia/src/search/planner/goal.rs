//! What a search must test before it can be valid.

use std::collections::BTreeSet;
use std::fmt;

use ordalia_judge::{Ledger, Requirement};
use ordalia_nemesis::TimedFault;
use serde::{Deserialize, Serialize};

use crate::run::TestSpace;
use crate::search::SearchTestResult;

/// Something that follows from a target's declarations, and that some test must have exercised.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in crate::search) enum Goal {
    /// A test of this workload was completed. The test's own requirements cover its operations.
    Workload(String),
    /// A fault of this kind or variant, or this custom fault, took effect.
    Fault(String),
    /// This lead took effect in a test that was built around it.
    Lead(String),
    /// A declared type of request that no workload of the search sends. It cannot be reached.
    Request(String),
    /// A kind of fault that the target file lists, and why no test can have it.
    Impossible(String, String),
}

impl Goal {
    /// Returns the goals of a space.
    pub fn all(space: &TestSpace) -> BTreeSet<Self> {
        let workloads = space.workloads.iter().filter(|workload| workload.is_required);
        let leads = space.leads.all.iter().filter(|lead| lead.is_required);
        let mut goals = BTreeSet::from_iter(space.faults.iter().cloned().map(Self::Fault));
        goals.extend(workloads.map(|workload| Self::Workload(workload.name.clone())));
        goals.extend(leads.map(|lead| Self::Lead(lead.name.clone())));
        goals.extend(space.unsent_requests.iter().cloned().map(Self::Request));
        let impossible = space.impossible_faults.iter();
        goals.extend(impossible.map(|(kind, why)| Self::Impossible(kind.to_string(), why.clone())));
        goals
    }

    /// Gives the goal a row in a ledger, unless it is a fault that a test has missed. That row has better advice.
    pub fn enter(&self, tests: &[SearchTestResult], ledger: &mut Ledger) {
        if !self.is_missed_fault(ledger) {
            ledger.require(self.requirement(), tests.iter().any(|tested| self.is_reached_by(tested)), || {
                self.advice().unwrap_or_default()
            });
        }
    }

    /// Whether the goal keeps a search with this ledger from being valid.
    pub fn is_open(&self, ledger: &Ledger) -> bool {
        ledger.is_open(&self.requirement()) || self.is_missed_fault(ledger)
    }

    /// What to do about a goal that no test can reach. `None` for any other goal.
    pub fn advice(&self) -> Option<String> {
        match self {
            Self::Request(_) => {
                Some("choose a --workload that sends them, or remove them from the file".to_owned())
            }
            Self::Impossible(_, why) => {
                Some(format!("{why}; remove them from the file, or choose the --faults"))
            }
            Self::Workload(_) | Self::Fault(_) | Self::Lead(_) => None,
        }
    }

    fn requirement(&self) -> Requirement {
        Requirement::Planned(self.to_string())
    }

    fn is_missed_fault(&self, ledger: &Ledger) -> bool {
        matches!(self, Self::Fault(name) if ledger.missed_faults().iter().any(|fault| fault.to_string() == *name))
    }

    /// Whether a finished test has reached this goal.
    pub(super) fn is_reached_by(&self, tested: &SearchTestResult) -> bool {
        let choice = &tested.choice;
        if tested.coverage.is_none() || tested.exceeds_limit {
            return false;
        }
        match self {
            Self::Workload(name) => choice.workload == *name && !choice.is_first(),
            Self::Request(_) | Self::Impossible(..) => false,
            Self::Fault(name) => tested.has_effective(name),
            // A program may give a variant no opportunity. If it has declared the variant, that is a goal of its own.
            Self::Lead(name) => {
                let has_main =
                    choice.faults.first().is_none_or(|main| main.contains(':') || tested.has_effective(main));
                let has_triggers = !tested.lacks(&Requirement::TriggeredFault(None))
                    && !tested.lacks(&Requirement::RoundEvent(TimedFault::ACKNOWLEDGED.to_owned()));
                choice.lead == *name && !choice.is_replaced && has_main && has_triggers
            }
        }
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Workload(name) => write!(f, "the {name} workload"),
            Self::Request(name) => write!(f, "{name} requests, which the target file declares"),
            Self::Impossible(name, _) => write!(f, "{name} faults, which the target file lists"),
            Self::Fault(name) => write!(f, "{name} faults"),
            Self::Lead(name) if name == "none" => write!(f, "a test without faults"),
            Self::Lead(name) if name == "disk:*" => write!(f, "a test of transient disk errors"),
            Self::Lead(name) => write!(f, "a test of {name}"),
        }
    }
}
