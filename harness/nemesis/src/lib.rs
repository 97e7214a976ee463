//! Faults, fault schedules, and the nemesis that executes them.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! A [`Schedule`] is a list of timed [`Fault`]s for a cluster of a given size. It is [generated](generate)
//! from a seed and a [`Profile`] and saved with the run, so that two targets can be tested with the same
//! faults. A fault may target a role instead of specific nodes, in which case the role is resolved when the
//! fault starts ([`Fault::resolve`]). A fault may also wait for a trigger, such as a new leader. [`compose`]
//! combines the effects of several faults on one link.
//!
//! Each fault kind has a file in `kinds/` that defines its name, variants and effects, the assumptions it
//! violates, and how it is generated, validated and printed. A target's [`AllowedFaults`] lists the kinds that it
//! supports.
//!
//! The [`Nemesis`] decides when each fault starts and ends, and produces the fault records. It performs no
//! I/O: the runner and the simulator supply the time and execute its decisions with their [`Injector`]s.

mod absences;
mod aim;
mod check;
mod clause;
mod cluster_view;
mod deck;
mod definition;
mod fault;
mod file;
mod generate;
mod injector;
mod interactive;
mod kind;
mod kinds;
mod label;
mod led_by;
mod limits;
mod link_state;
mod links;
mod machine;
mod moves;
mod outcome;
mod pace;
mod parts;
mod presets;
mod profile;
mod record;
mod request;
mod rng;
mod round;
mod sampler;
mod schedule;
mod scope;
mod selection;
mod shaper;
mod steps;
mod subject;
mod support;
mod table;
mod until;
mod variants;
mod wait;
mod without_node;

pub use absences::RemovedMembers;
pub use aim::GroupFault;
pub use check::{CorruptionLimitError, SizeMismatch, ValidationError};
pub use clause::ClusterContext;
pub use cluster_view::{ClusterView, Leader};
pub use file::ScheduleError;
pub use generate::{GuaranteedFaults, RequiredLoadTime, generate, generate_for, needed_ms};
pub use injector::Injector;
pub use kinds::*;
pub use link_state::{LinkState, compose};
pub use links::{all_links, both_ways, one_way};
pub use machine::{
    FaultHandle, FaultStartTime, Input, Listener, Nemesis, NemesisAction, PollingConfig, Step, WakeReason,
};
pub use outcome::Outcome;
pub use pace::SystemTiming;
pub use parts::{CutMode, Injection, Link, LinkChange, Role, Roles, Targets};
pub use presets::Preset;
pub use profile::{Profile, ProfileError};
pub use record::FaultRecord;
pub use request::{FaultRequest, MAX_SUSPECTS, Outage, PossibleLeader, RequestedFault};
pub use round::{PlayedRound, Round, RoundPart, Series};
pub use schedule::{Schedule, TimedFault};
pub use scope::{AllowedFaults, UnsupportedFaultError};
pub use selection::NodeSelection;
pub use shaper::{PacketAction, ShaperPacket, ShaperStats, TrafficShaper};
pub use steps::{ScriptStep, StepError, StepStart};
pub use subject::ClusterUnderTest;
pub use support::{FaultCapabilities, UpgradeSupport};
pub use until::HealTrigger;
pub use variants::SupportedFaultVariants;
pub use wait::{RecoveryWaitOutcome, WaitCondition};
