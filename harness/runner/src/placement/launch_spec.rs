//! How to start a node.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::sync::mpsc;

/// Who gets the standard input and output of each incarnation.
pub type Pipes = mpsc::UnboundedSender<(Sender, Receiver)>;

/// How to start a node, at first and after every kill.
#[derive(Clone, Debug, Default)]
pub struct LaunchSpec {
    /// The program: a path, or a name in `PATH`.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// Additional environment variables.
    pub env: BTreeMap<String, String>,
    /// The working directory; that of the controller if absent.
    pub working_directory: Option<PathBuf>,
    /// The directory of its data, which is created before the first start and kept over restarts.
    pub data_directory: PathBuf,
    /// Files that are written into the data directory before the first start, by name. The node may change them.
    pub files: BTreeMap<String, String>,
    /// The file for its standard output and standard error. Restarts append to it.
    pub log_file: PathBuf,
    /// With this, only standard error goes to the log.
    pub pipes: Option<Pipes>,
    /// The network namespace in which it runs.
    pub namespace: Option<Arc<File>>,
    /// Whether each incarnation gets a PID namespace, where the machine allows that. Then none of its processes survives,
    /// even if the controller and the guard are killed together. The process ids that it sees are not those outside.
    pub pid_namespace: bool,
}
