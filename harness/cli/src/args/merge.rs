//! The arguments of `merge`.

use std::path::PathBuf;

use clap::Args;

use super::GateOutputArgs;

/// The arguments of `merge`.
#[derive(Debug, Args)]
pub struct MergeArgs {
    /// Where the shards wrote their results: directories, or s3://BUCKET/PREFIX
    #[arg(value_name = "DIR", required = true)]
    pub places: Vec<PathBuf>,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub junit: Option<PathBuf>,
    /// Print the result as JSON; not for a gate
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    #[command(flatten, next_help_heading = "Output of a gate")]
    pub gate: GateOutputArgs,
}
