//! One type of peer message is held back while all others are delivered.
//!
//! A single late message, such as an old vote or a response from an earlier term, is less common than a slow link and
//! is rarely tested. Schedules do not know a target's message types, so the type is specified by index. Choosing among
//! types rather than messages also gives infrequent types a good chance of being held. In the simulator, the fault
//! record includes the type's name.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, weighted};
use crate::fault::label::links_label;
use crate::fault::links::halves;
use crate::{Fault, Injection, Link, LinkChange, Roles};

/// Holds back all messages of one type on the given links, and delivers them when healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Hold {
    /// The directed links on which messages are held.
    pub links: Vec<Link>,
    /// The index of the message type, from 0 to 15. Each link numbers the types in order of first appearance after the
    /// fault begins.
    pub nth_type: u8,
}

/// The maximum number of types that a link distinguishes.
const TYPES: u8 = 16;

pub(crate) const INFO: KindInfo = KindInfo {
    name: "hold",
    about: "holds back one type of message between nodes, and lets all others through",
    evidence: "messages that were held back",
    effects: &[FaultEffect::DelaysMessages, FaultEffect::ReordersMessages],
    hazards: &[FailureMode::Delay, FailureMode::Reorder],
    traits: &[],
    variants: &[],
    table: &[weighted("", 1, 200, 1000), weighted("", 1, 1000, 3000)],
    sample: |_, sampler| {
        let links = sampler.links_one_way();
        Hold { links, nth_type: sampler.one_of(&[0, 0, 1, 1, 2, 3]) as u8 }.into()
    },
};

impl Definition for Hold {
    fn resolve(&self, _: &Roles, _: &[NodeId]) -> Option<Injection> {
        Some(Injection::Links { links: self.links.clone(), change: LinkChange::Hold(self.nth_type) })
    }

    fn label(&self, _: Option<&Injection>) -> String {
        format!("hold type {} {}", self.nth_type, links_label(&self.links))
    }

    fn check(&self) -> Result<(), ParameterError> {
        match self.nth_type {
            0..TYPES => Ok(()),
            found => Err(ParameterError::OutOfRange(format!(
                "expected nth_type from 0 to {}, found {found}",
                TYPES - 1
            ))),
        }
    }

    fn simpler(&self) -> Vec<Fault> {
        let halves = halves(&self.links).into_iter();
        halves.map(|links| Fault::from(Self { links, ..self.clone() })).collect()
    }
}
