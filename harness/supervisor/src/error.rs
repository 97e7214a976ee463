//! Why a node cannot be supervised.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

/// Why a node cannot be supervised.
#[derive(Debug, Error)]
pub enum SupervisorError {
    /// The data directory is a symbolic link.
    #[error(
        "{} is a link; faults change only the files of a directory, so name the place to which it leads",
        .0.display()
    )]
    Link(PathBuf),
    /// The data directory has files that do not belong to the node.
    #[error(
        "{} also holds {}, which is no data of this node; give each node a directory of its own",
        data.display(),
        other.display()
    )]
    Shared {
        /// The data directory.
        data: PathBuf,
        /// What it must not contain.
        other: PathBuf,
    },
    /// A pattern of files is malformed, or could match a file outside of the data directory.
    #[error("expected a pattern such as \"db/*.log\" within the data directory, found {pattern:?}: {why}")]
    Pattern {
        /// The pattern as it was given.
        pattern: String,
        /// What is wrong with it.
        why: &'static str,
    },
    /// The kernel does not let a supervisor watch a process.
    #[error(
        "its system calls cannot be watched ({0}); that needs Linux 5.5 or later with seccomp, and no other supervisor around \
         this process, as some sandboxes have; use a virtual machine or an ordinary container"
    )]
    Seccomp(io::Error),
    /// The processor is not supported.
    #[error("this needs {needed}, found {}", std::env::consts::ARCH)]
    Processor {
        /// The processors that are supported.
        needed: &'static str,
    },
    /// The clock functions of a process cannot be replaced.
    #[error("the clock of a process cannot be changed, because its vDSO cannot be patched: {0}")]
    Clock(String),
    /// A process has a deadline that does not follow its wrong clock.
    #[error("it has used {0} with a deadline on the wall clock, and only the true clock can end that wait")]
    Deadline(&'static str),
    /// The thread of the supervisor has ended.
    #[error("the supervisor has failed: {0}")]
    Ended(String),
    /// The operating system has refused something.
    #[error(transparent)]
    Io(#[from] io::Error),
}
