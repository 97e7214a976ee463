//! How to start a node.

use std::collections::BTreeMap;
use std::path::PathBuf;

use nix::sys::signal::Signal;
use ordalia_node::NodeId;
use ordalia_supervisor::InterceptOptions;
use serde::{Deserialize, Serialize};
use tokio::net::unix::pipe::{Receiver, Sender};

/// The controller's ends of a process's standard input and output pipes.
pub type Pipes = (Sender, Receiver);

/// A hook that modifies a node's launch spec before every start, so that faults can be injected into the
/// process later.
pub type LaunchHook = Box<dyn Fn(NodeId, &mut LaunchSpec) + Send + Sync>;

/// The signal that asks a program to shut down cleanly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[expect(missing_docs, reason = "each variant is the name of its signal")]
pub enum StopSignal {
    #[default]
    Sigterm,
    Sigint,
    Sigquit,
    Sighup,
    Sigusr1,
    Sigusr2,
}

impl From<StopSignal> for Signal {
    fn from(signal: StopSignal) -> Self {
        match signal {
            StopSignal::Sigterm => Self::SIGTERM,
            StopSignal::Sigint => Self::SIGINT,
            StopSignal::Sigquit => Self::SIGQUIT,
            StopSignal::Sighup => Self::SIGHUP,
            StopSignal::Sigusr1 => Self::SIGUSR1,
            StopSignal::Sigusr2 => Self::SIGUSR2,
        }
    }
}

/// Describes how to start a node, both initially and after every kill. It is plain data, so it can be sent to
/// another machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaunchSpec {
    /// The program: a path, or a name in `PATH`.
    pub program: PathBuf,
    /// The program's arguments, excluding the program name.
    pub args: Vec<String>,
    /// Environment variables to add to the environment inherited from the controller.
    pub env: BTreeMap<String, String>,
    /// The working directory. Defaults to the controller's working directory.
    pub working_directory: Option<PathBuf>,
    /// The node's data directory, which is created before the first start and preserved across restarts.
    pub data_directory: PathBuf,
    /// Files to create in the data directory before the first start, as a map from name to contents. The node may
    /// modify them.
    pub files: BTreeMap<String, String>,
    /// The file for the program's standard output and standard error. Restarts append to it.
    pub log_file: PathBuf,
    /// The directory for Antithesis SDK assertion files. Defaults to the log's directory.
    pub assertion_directory: Option<PathBuf>,
    /// Whether the program's standard input and output are returned to the controller as [`Pipes`]. If so,
    /// only standard error is logged.
    pub piped: bool,
    /// A path to the network namespace to run the program in. Defaults to the controller's namespace.
    pub network_namespace: Option<PathBuf>,
    /// Whether each incarnation runs in its own PID namespace, if the machine allows it. This ensures that no
    /// process survives even if the controller and the guard are killed together. Process IDs inside the
    /// namespace differ from the IDs outside.
    pub pid_namespace: bool,
    /// Whether to run the program as `nobody` if it would otherwise run as root.
    pub not_as_root: bool,
    /// The signal for a clean shutdown.
    pub stop_signal: StopSignal,
    /// Which system calls the supervisor intercepts in order to inject faults, or `None` to run without a supervisor.
    /// Once a node has a supervisor, later launches keep it and ignore this field.
    pub intercept: Option<InterceptOptions>,
}

impl LaunchSpec {
    /// Formats the command line for logging. Arguments are not quoted, because escaping could prevent a secret from
    /// being redacted.
    pub fn command_line(&self) -> String {
        format!("{} {}", self.program.display(), self.args.join(" "))
    }

    /// Wraps the program in another command, such as a supervisor. The wrapper receives the original command
    /// line after its own arguments, and must run it in the foreground. The last wrapper added is the outermost.
    pub fn wrap(&mut self, wrapper: impl Into<PathBuf>, args: impl IntoIterator<Item = String>) {
        let wrapped = std::mem::replace(&mut self.program, wrapper.into());
        self.args.splice(..0, args.into_iter().chain([wrapped.display().to_string()]));
    }
}
