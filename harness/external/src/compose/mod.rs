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

/// The top-level key of Ordalia's section. Compose ignores keys that start with `x-`.
const SECTION: &str = "x-ordalia";

/// Reads a Compose file. Syntax errors include the file name and line number.
pub(crate) fn read(path: &Path) -> Result<Document, TargetError> {
    let text = read_text(path).map_err(TargetError::other)?;
    yaml::parse(&text).map_err(|(line, why)| TargetError::Config(format!("{}:{line}: {why}", path.display())))
}
