//! Everything that is stored about a test, and what follows from it. This crate runs no test.
//!
//! | module | has |
//! |---|---|
//! | [`plan`] | all settings of a test, and the command that repeats it |
//! | [`record`] | the files of a run, and the verdict that follows from them |
//! | [`metrics`] | the metrics of a run, and statistics over several runs |

pub mod metrics;
pub mod plan;
pub mod record;
