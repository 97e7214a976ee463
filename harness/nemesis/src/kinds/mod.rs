//! The fault kinds. To add one, create a file here, and add a `mod` line and an entry in `kinds!`.
//!
//! Each kind declares its effects. The history records them, and an injector supports every kind whose effects it can
//! produce.

mod bandwidth;
mod byzantine;
mod client_cut;
mod clock;
mod crash;
mod custom;
mod delay;
mod disk;
mod duplicate;
mod hold;
mod kill;
mod loss;
mod membership;
mod partition;
mod pause;
mod power_loss;
mod reorder;
mod replay;
mod restart_all;
mod upgrade;

pub use client_cut::ConnectionResets;
pub use crash::{CrashPoint, CrashPointHit};
pub use custom::CustomKind;
pub use disk::DiskFault;
pub use partition::PartitionShape;
pub use power_loss::UnsyncedDataLoss;
use serde::{Deserialize, Serialize};
pub use upgrade::{ShutdownMoment, Version};

use crate::fault::definition::{Definition, KindInfo};
use crate::{Link, Targets};

/// Defines [`FaultKind`] and [`Fault`] from a list of kinds, whose order is used for display and sampling. `hits` names
/// the field that holds a kind's target nodes, and `changes` names the field that holds its links.
macro_rules! kinds {
    ($($module:ident::$name:ident $(hits $targets:ident)? $(changes $links:ident)?,)+) => {
        $(pub use $module::$name;)+

        /// A fault kind.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum FaultKind {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name,)+
        }

        /// A fault, whose effect is undone when it is healed.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        #[serde(tag = "kind", rename_all = "kebab-case")]
        pub enum Fault {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name($name),)+
        }

        $(impl From<$name> for Fault {
            fn from(fault: $name) -> Self {
                Fault::$name(fault)
            }
        })+

        impl FaultKind {
            /// All kinds, in display order.
            pub const ALL: &[FaultKind] = &[$(FaultKind::$name),+];

            pub(crate) fn info(self) -> &'static KindInfo {
                match self { $(FaultKind::$name => &$module::INFO,)+ }
            }
        }

        impl Fault {
            /// Returns this fault's kind.
            pub fn kind(&self) -> FaultKind {
                match self { $(Fault::$name(_) => FaultKind::$name,)+ }
            }

            /// Returns the targeted nodes, or `None` for a link fault.
            pub fn targets(&self) -> Option<&Targets> {
                match self { $($(Fault::$name(fault) => Some(&fault.$targets),)?)+ _ => None }
            }

            pub(crate) fn targets_mut(&mut self) -> Option<&mut Targets> {
                match self { $($(Fault::$name(fault) => Some(&mut fault.$targets),)?)+ _ => None }
            }

            /// Returns the links that the fault lists. Empty for a node fault.
            pub(crate) fn links(&self) -> &[Link] {
                match self { $($(Fault::$name(fault) => &fault.$links,)?)+ _ => &[] }
            }

            pub(crate) fn links_mut(&mut self) -> Option<&mut Vec<Link>> {
                match self { $($(Fault::$name(fault) => Some(&mut fault.$links),)?)+ _ => None }
            }

            pub(crate) fn definition(&self) -> &dyn Definition {
                match self { $(Fault::$name(fault) => fault,)+ }
            }
        }
    };
}

kinds! {
    kill::Kill hits targets,
    pause::Pause hits targets,
    partition::Partition changes links,
    delay::Delay changes links,
    loss::Loss changes links,
    duplicate::Duplicate changes links,
    reorder::Reorder changes links,
    bandwidth::Bandwidth changes links,
    hold::Hold changes links,
    replay::Replay changes links,
    crash::Crash hits targets,
    clock::Clock hits targets,
    disk::Disk hits targets,
    restart_all::RestartAll hits targets,
    byzantine::Byzantine hits targets,
    client_cut::ClientCut hits targets,
    power_loss::PowerLoss hits targets,
    membership::Membership hits targets,
    upgrade::Upgrade hits targets,
    custom::Custom hits targets,
}
