//! The arguments of `manual`.

use std::path::PathBuf;

use clap::Subcommand;

/// The subcommands of `manual`.
#[derive(Debug, Subcommand)]
pub enum ManualCommand {
    /// Write the man pages
    Man {
        /// Directory for a page of each command [default: print the main page]
        directory: Option<PathBuf>,
    },
    /// Print the whole reference as Markdown
    Markdown,
    /// Print the completions for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Print the JSON Schema of a kind of file, for an editor
    Schema {
        /// The kind of file
        file: FileKind,
    },
}

/// A kind of file that users write.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum FileKind {
    Target,
    Campaign,
}
