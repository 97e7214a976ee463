//! Everything that is stored about a test, and what follows from it. This crate runs no test.
//!
//! | module | has |
//! |---|---|
//! | [`plan`] | all settings of a test, and the command that repeats it |
//! | [`record`] | the files of a run |
//! | [`metrics`] | the metrics of a run, and statistics over several runs |
//!
//! # The files of a run are in their own crate, `store`
//! The runner writes it, and reports, comparisons and the simulator read or write it too. None of them should import another
//! only for the names of files.

pub mod metrics;
pub mod plan;
pub mod record;
