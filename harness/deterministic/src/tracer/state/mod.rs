//! The parts of the state of a run. The other modules of the tracer change them.

mod descriptors;
mod files;
mod futexes;
mod listener;
mod processor;
mod threads;
mod timers;
mod vdso;

pub(super) use descriptors::{Descriptor, Descriptors, Key, Kind, OpenFile};
pub(super) use files::FileIdentities;
pub(super) use futexes::{Futex, Waiter};
pub(super) use listener::{Listener, Notification, SyscallResponse};
pub(super) use processor::Processor;
pub(super) use threads::{Process, Stop, Thread};
pub(super) use timers::{Timer, TimerId, TimerSignal};
pub(super) use vdso::Vdso;
