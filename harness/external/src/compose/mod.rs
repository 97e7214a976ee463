//! Compose files as targets. The `x-ordalia` section accepts the target file keys, plus `nodes`.

mod resolve;
mod section;
mod starter;
mod yaml;

use std::path::Path;

use ordalia_runner::target::TargetError;
use ordalia_store::record::read_text;
pub(crate) use resolve::{override_file, resolve};
pub(crate) use section::source;
pub use starter::{StarterSection, add_section};
use yaml::Document;

/// The key of the section. Compose ignores keys that begin with `x-`.
const SECTION: &str = "x-ordalia";

/// Reads a Compose file. The error names the file and the line.
pub(crate) fn read(path: &Path) -> Result<Document, TargetError> {
    let text = read_text(path).map_err(TargetError::other)?;
    yaml::parse(&text).map_err(|(line, why)| TargetError::Config(format!("{}:{line}: {why}", path.display())))
}
