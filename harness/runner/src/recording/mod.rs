//! The files that are written while a test runs.

pub(crate) mod capture;
pub(crate) mod controller_log;
pub(crate) mod journal;
pub(crate) mod logs;
pub(crate) mod recorder;
