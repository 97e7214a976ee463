//! The arguments of `merge`.

use std::path::PathBuf;

use clap::Args;

use super::GateOutputArgs;

/// The arguments of `merge`.
#[derive(Debug, Args)]
pub struct MergeArgs {
    /// Locations of the shard results: directories or s3://BUCKET/PREFIX URLs
    #[arg(value_name = "DIR", required = true)]
    pub places: Vec<PathBuf>,
    /// Write the results to this file as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub junit: Option<PathBuf>,
    /// Print the result as JSON (not supported for gate results)
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    #[command(flatten, next_help_heading = "Gate output")]
    pub gate: GateOutputArgs,
}
