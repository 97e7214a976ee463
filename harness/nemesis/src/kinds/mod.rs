//! The kinds of fault. A new kind is one file here, one `mod` line and one line in `kinds!`.

mod bandwidth;
mod byzantine;
mod client_cut;
mod clock;
mod crash;
mod delay;
mod disk;
mod duplicate;
mod hold;
mod kill;
mod loss;
mod partition;
mod pause;
mod reorder;
mod replay;
mod restart_all;

pub use disk::DiskFault;
pub use partition::PartitionShape;
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo};

/// Defines [`FaultKind`] and [`Fault`] for all kinds, in the order in which they are shown and drawn.
macro_rules! kinds {
    ($($module:ident::$name:ident),+ $(,)?) => {
        $(pub use $module::$name;)+

        /// The kinds of fault.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum FaultKind {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name,)+
        }

        /// A fault. Its end undoes its effect.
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
            /// All kinds, in the order in which they are shown.
            pub const ALL: &[FaultKind] = &[$(FaultKind::$name),+];

            pub(crate) fn info(self) -> &'static KindInfo {
                match self { $(FaultKind::$name => &$module::INFO,)+ }
            }
        }

        impl Fault {
            /// The kind of this fault.
            pub fn kind(&self) -> FaultKind {
                match self { $(Fault::$name(_) => FaultKind::$name,)+ }
            }

            pub(crate) fn definition(&self) -> &dyn Definition {
                match self { $(Fault::$name(fault) => fault,)+ }
            }

            pub(crate) fn definition_mut(&mut self) -> &mut dyn Definition {
                match self { $(Fault::$name(fault) => fault,)+ }
            }
        }
    };
}

kinds! {
    kill::Kill,
    pause::Pause,
    partition::Partition,
    delay::Delay,
    loss::Loss,
    duplicate::Duplicate,
    reorder::Reorder,
    bandwidth::Bandwidth,
    hold::Hold,
    replay::Replay,
    crash::Crash,
    clock::Clock,
    disk::Disk,
    restart_all::RestartAll,
    byzantine::Byzantine,
    client_cut::ClientCut,
}
