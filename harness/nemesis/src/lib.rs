//! Faults, fault schedules, and the nemesis that executes them.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! A [`Schedule`] is a list of timed [`Fault`]s for a cluster of a given size. It is [generated](generate) from a seed
//! and a [`FaultSelection`], and saved with the run, so that different systems can be tested with the same faults. A
//! fault may target a role instead of specific nodes, in which case the role is resolved when the fault starts
//! ([`Fault::resolve`]). A fault may also wait for a trigger, such as a new leader. [`compose`] combines the effects of
//! several faults on one link.
//!
//! Each fault kind has a file in `kinds/` that defines its name, variants and effects, the assumptions it
//! violates, and how it is generated, validated and printed. A target's [`AllowedFaults`] lists the kinds that it
//! supports.
//!
//! The [`Nemesis`] decides when each fault starts and ends, and produces the fault records. It performs no
//! I/O: the runner and the simulator supply the time and execute its decisions with their [`Injector`]s.
//!
//! | directory | content |
//! |---|---|
//! | `fault`, `kinds` | the interface that all faults share, and one file per fault kind |
//! | `system` | the system under test: its nodes, its timing, and the faults that it supports and tolerates |
//! | `schedule`, `round`, `steps` | the schedule format, event-driven rounds, and fault scripts |
//! | `generate` | schedule generation from a seed and the names in `--faults` |
//! | `moves` | the short fault patterns that presets are built from |
//! | `machine` | the state machine that executes a schedule |
//! | `injection` | code shared by the injectors of all engines |

mod fault;
mod generate;
mod injection;
mod kinds;
mod machine;
mod moves;
mod round;
mod schedule;
mod steps;
mod system;

pub use fault::clause::ClusterContext;
pub use fault::links::{all_links, both_ways, one_way};
pub use fault::parts::{CutMode, Injection, Link, LinkChange, Role, Roles, Targets};
pub use fault::selection::NodeSelection;
pub use generate::group_fault::GroupFault;
pub use generate::presets::Preset;
pub use generate::selection::{FaultSelection, FaultSelectionError};
pub use generate::{
    FirstEpisodes, GuaranteedFaults, RequiredLoadTime, UnknownTimes, generate, generate_for, needed_ms,
};
pub use injection::evidence::Evidence;
pub use injection::evidence::disk::{ActivitySinceError, DamageSite, LostData};
pub use injection::evidence::item::{AffectedNodes, EvidenceItem, LinkMessageCounts, LinkPacketCounts};
pub use injection::evidence::process::{Exit, PauseEvidence, StartEvidence, StopEvidence};
pub use injection::injector::Injector;
pub use injection::link_state::{LinkState, compose};
pub use injection::outcome::Outcome;
pub use injection::removed_members::RemovedMembers;
pub use injection::shaper::{PacketAction, ShaperPacket, ShaperStats, TrafficShaper};
pub use kinds::*;
pub use machine::cluster_view::{ClusterView, Leader};
pub use machine::record::FaultRecord;
pub use machine::{
    FaultHandle, FaultStartTime, Input, Listener, Nemesis, NemesisAction, PollingConfig, Step, WakeReason,
};
pub use round::{PlayedRound, Round, RoundPart, Series};
pub use schedule::check::{CorruptionLimitError, SizeMismatch, ValidationError};
pub use schedule::file::ScheduleError;
pub use schedule::heal_trigger::HealTrigger;
pub use schedule::request::{FaultRequest, Outage, PossibleLeader, RequestedFault};
pub use schedule::wait::{RecoveryWaitOutcome, WaitCondition};
pub use schedule::{Schedule, TimedFault};
pub use steps::{ScriptStep, StepError, StepStart};
pub use system::allowed::{AllowedFaults, UnsupportedFaultError};
pub use system::capabilities::{FaultCapabilities, UpgradeSupport};
pub use system::cluster::ClusterUnderTest;
pub use system::timing::SystemTiming;
pub use system::variants::SupportedFaultVariants;
