//! The interface of turmoil's file system shims, on the host's [disk](crate::disk).

pub(crate) mod asynchronous;
pub(crate) mod blocking;
