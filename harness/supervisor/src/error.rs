//! Why a node cannot be supervised.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use crate::Escape;

/// Why a node cannot be supervised.
#[derive(Debug, Error)]
pub enum SupervisorError {
    /// The data directory is a symbolic link.
    #[error(
        "{} is a symbolic link; faults modify only files in a real directory, so specify the link's \
         target",
        .0.display()
    )]
    Link(PathBuf),
    /// The data directory has files that do not belong to the node.
    #[error(
        "{} is or contains {}, which is not this node's alone; give each node its own directory, for example with {{id}}",
        data.display(),
        other.display()
    )]
    Shared {
        /// The data directory.
        data: PathBuf,
        /// The path that the data directory must not contain.
        other: PathBuf,
    },
    /// A file pattern is malformed or could match a file outside the data directory.
    #[error("expected a pattern such as \"db/*.log\" within the data directory, found {pattern:?}: {why}")]
    Pattern {
        /// The pattern as it was given.
        pattern: String,
        /// Why the pattern is invalid.
        why: &'static str,
    },
    /// The kernel does not let a supervisor watch a process.
    #[error(
        "cannot intercept its system calls ({0}); this requires Linux 5.5 or later with seccomp, and \
         does not work under another seccomp supervisor, which some sandboxes use; run in a virtual \
         machine or an ordinary container"
    )]
    Seccomp(io::Error),
    /// The processor is not supported.
    #[error("this feature requires {needed}, found {}", std::env::consts::ARCH)]
    Processor {
        /// The processors that are supported.
        needed: &'static str,
    },
    /// This machine lacks something that a clock needs.
    #[error("this feature requires {needed} ({source})")]
    Clock {
        /// What is missing.
        needed: &'static str,
        /// The error that has shown it.
        source: io::Error,
    },
    /// A process does not follow its skewed clock.
    #[error("one of its processes cannot follow the skewed clock, because {0}")]
    Escaped(Escape),
    /// The supervisor cannot write on behalf of a process.
    #[error(
        "cannot shorten a write ({0}); this requires Linux 5.6 or later and permission to call \
         pidfd_getfd, which a container has only with CAP_SYS_PTRACE"
    )]
    ShortWrite(String),
    /// The supervisor thread has exited.
    #[error("the supervisor failed: {0}")]
    Ended(String),
    /// An operating system call failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}
