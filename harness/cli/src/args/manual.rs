//! The arguments of `manual`.

use std::path::PathBuf;

use clap::Subcommand;

/// The subcommands of `manual`.
#[derive(Debug, Subcommand)]
pub enum ManualCommand {
    /// Generate man pages
    Man {
        /// Output directory, with one man page per command [default: print the top-level page]
        directory: Option<PathBuf>,
    },
    /// Print the full command reference as Markdown
    Markdown,
    /// Print a shell completion script
    Completions {
        /// Shell to generate completions for
        shell: clap_complete::Shell,
    },
    /// Print the JSON Schema for a configuration file, for use in an editor
    Schema {
        /// Type of file to print the schema for
        file: FileKind,
    },
}

/// A kind of file that users write.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum FileKind {
    Target,
    Campaign,
}
