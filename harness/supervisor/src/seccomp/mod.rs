//! The kernel interface; see `seccomp(2)` and `seccomp_unotify(2)`.

pub mod bpf;
mod entrance;
mod filter;
mod listener;
mod rule;

pub use entrance::AttachHandle;
pub(crate) use entrance::{install, protects_received_calls};
pub(crate) use filter::compile;
pub(crate) use listener::{Listener, Notification, SyscallResponse};
pub(crate) use rule::{Condition, Rule};
