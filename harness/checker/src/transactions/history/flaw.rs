//! The keys and the steps that cannot be judged.

use std::collections::BTreeSet;

use ordalia_history::Value;

use super::atoms::short;
use crate::transactions::Id;

/// The keys and the steps without a verdict that are named.
pub(super) const NAMED: usize = 5;

/// Why a key cannot be judged.
#[derive(Clone, Copy)]
pub(crate) enum Flaw {
    ListAndRegister,
    InitialAgain,
    Twice {
        version: Id,
        writers: [Id; 2],
    },
    /// A number and its text are both there.
    Twins,
    /// Some transaction has a step that we do not know.
    UnknownStep,
}

impl Flaw {
    /// Whether the values of the key are understood, and only their writers are ambiguous.
    pub fn is_duplicate(self) -> bool {
        matches!(self, Self::InitialAgain | Self::Twice { .. })
    }
}

/// The first names of micro-operations that we do not know.
#[derive(Clone, Default)]
pub(crate) struct UnknownSteps(BTreeSet<String>);

impl UnknownSteps {
    pub fn note(&mut self, name: &Value) {
        if self.0.len() < NAMED {
            self.0.insert(short(name));
        }
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
