//! Starting and stopping a node.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::net::UnixStream;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};

use ordalia_node::Node;
use ordalia_node::process::{Program, program};
use socket2::{Domain, Protocol, Socket, Type};
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;

use crate::network::{self, Network};
use crate::storage::{Directory, Disk, StorageError};
use crate::{HostError, HostSettings};

/// The number of connections that may wait to be accepted.
const BACKLOG: i32 = 1024;

/// Runs one node until it fails, receives `SIGTERM` or, if so configured, reaches the end of standard input.
/// The caller must install the tracing subscriber, and exit the process when this function returns.
///
/// # Errors
/// Fails if the node cannot start or continue.
pub fn run<N: Node>(settings: HostSettings) -> Result<(), HostError> {
    run_program(program::<N>(), settings)
}

/// Runs a process of any program as one node of a cluster, in the same way as [`run`].
///
/// # Errors
/// Fails if the process cannot start, or cannot continue.
pub fn run_program(program: &'static dyn Program, settings: HostSettings) -> Result<(), HostError> {
    let watch_stdin = settings.exit_on_stdin_eof;
    // Do this before the node starts, so that SIGTERM works as soon as the node responds.
    let (signals, terminated) = watch_termination()?;
    let host = start_in_directory(program, settings)?;
    report_termination(signals, terminated, host.ended_by.clone())?;
    if watch_stdin {
        let ended = host.ended_by.clone();
        let wait = move || {
            // The input is ignored. An error counts as its end.
            let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
            let _ = ended.send(End::StdinClosed);
        };
        spawn("stdin", wait)?;
    }
    match host.ended.recv() {
        Ok(End::Node(result)) => result,
        Ok(end @ (End::StdinClosed | End::Terminated)) => {
            tracing::info!(reason = ?end, "the node is exiting");
            Ok(())
        }
        // The node's thread reports before it ends, so its sender is never dropped unused.
        Err(_) => Ok(()),
    }
}

/// A node that runs on threads in the current process.
///
/// Dropping it stops the node, but does not wait for the node to exit.
#[derive(Debug)]
pub struct Host {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    ended: mpsc::Receiver<End>,
    ended_by: mpsc::Sender<End>,
    threads: Vec<JoinHandle<()>>,
}

impl Host {
    /// Starts a node with its data in a directory.
    ///
    /// # Errors
    /// Fails if the node cannot listen on the address. Later errors, including damaged storage, are returned by
    /// [`wait`](Host::wait) and [`stop`](Host::stop).
    pub fn spawn<N: Node>(settings: HostSettings) -> Result<Host, HostError> {
        start_in_directory(program::<N>(), settings)
    }

    /// Starts a node on a caller-supplied disk. [`HostSettings::data`] is ignored.
    ///
    /// # Errors
    /// Fails if the node cannot listen on the address, like [`spawn`](Host::spawn).
    pub fn spawn_on<N: Node, D: Disk + 'static>(settings: HostSettings, disk: D) -> Result<Host, HostError> {
        start(program::<N>(), settings, move |_| Ok(disk))
    }

    /// Returns the address that the node listens on.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Stops the node and waits for it to exit. Uncommitted write-behind records are lost.
    ///
    /// # Errors
    /// Fails if the node had already failed.
    pub fn stop(mut self) -> Result<(), HostError> {
        drop(self.stop.take());
        self.join()
    }

    /// Waits for the node to exit on its own, which happens only if it fails.
    ///
    /// # Errors
    /// Returns the error that caused the node to exit.
    pub fn wait(self) -> Result<(), HostError> {
        self.join()
    }

    fn join(mut self) -> Result<(), HostError> {
        for thread in self.threads.drain(..) {
            // A panic of the node's code is reported by the thread itself.
            let _ = thread.join();
        }
        match self.ended.try_recv() {
            Ok(End::Node(result)) => result,
            _ => Ok(()),
        }
    }
}

/// Why a node ended.
#[derive(Debug)]
pub(crate) enum End {
    /// The node ended by itself.
    Node(Result<(), HostError>),
    /// Standard input was closed, because the process at the other end died.
    StdinClosed,
    /// The process got `SIGTERM`.
    Terminated,
}

fn start_in_directory(program: &'static dyn Program, settings: HostSettings) -> Result<Host, HostError> {
    start(program, settings, |settings| {
        Directory::open(&settings.data).map_err(|source| StorageError::Io {
            action: "create the directory",
            file: settings.data.display().to_string(),
            source,
        })
    })
}

fn start<D: Disk + 'static>(
    program: &'static dyn Program,
    settings: HostSettings,
    open: impl FnOnce(&HostSettings) -> Result<D, StorageError>,
) -> Result<Host, HostError> {
    let refused = |source| HostError::Listen { address: settings.listen, source };
    let listener = listen(&settings).map_err(refused)?;
    let address = listener.local_addr().map_err(refused)?;
    tracing::info!(node = %settings.config.id, %address, pid = std::process::id(), "listening");
    let disk = open(&settings)?;
    let (ended_by, ended) = mpsc::channel();
    let (stop, stopped) = oneshot::channel();
    let node = settings.config.id;
    let network = Network::new(settings, listener, runtime_for("network")?);
    let reports = ended_by.clone();
    let body = move || {
        let result = network::serve(program, network, disk, stopped);
        if let Err(error) = &result {
            tracing::error!(%node, %error, "the node failed");
        }
        let _ = reports.send(End::Node(result));
    };
    Ok(Host { address, stop: Some(stop), ended, ended_by, threads: vec![spawn("node", body)?] })
}

/// Installs the handler of `SIGTERM`, which no longer kills the process from here on.
fn watch_termination() -> Result<(Runtime, Signal), HostError> {
    let runtime = runtime_for("signals")?;
    let entered = runtime.enter();
    let terminated = signal(SignalKind::terminate());
    let terminated = terminated.map_err(|source| HostError::SetUp { what: "signals", source })?;
    drop(entered);
    Ok((runtime, terminated))
}

/// Reports `SIGTERM` from a separate thread, so that a busy or stuck node ends too.
fn report_termination(
    runtime: Runtime,
    mut terminated: Signal,
    ended: mpsc::Sender<End>,
) -> Result<(), HostError> {
    let body = move || {
        runtime.block_on(terminated.recv());
        let _ = ended.send(End::Terminated);
    };
    spawn("signals", body).map(drop)
}

fn runtime_for(what: &'static str) -> Result<Runtime, HostError> {
    runtime().map_err(|source| HostError::SetUp { what, source })
}

/// Creates a current-thread async runtime.
///
/// # Errors
/// Fails if the process has run out of file descriptors.
pub fn runtime() -> io::Result<Runtime> {
    // Tokio panics if it cannot open the socket pair for signals, so it starts only if enough files can be opened.
    let spare: Vec<_> = (0..4).map(|_| UnixStream::pair()).collect::<io::Result<_>>()?;
    drop(spare);
    Builder::new_current_thread().enable_all().build()
}

fn spawn(name: &'static str, body: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>, HostError> {
    let thread = thread::Builder::new().name(name.to_owned()).spawn(body);
    thread.map_err(|source| HostError::SetUp { what: name, source })
}

fn listen(settings: &HostSettings) -> io::Result<TcpListener> {
    let domain = Domain::for_address(settings.listen);
    let socket = Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
    // Connections of an earlier incarnation may still be in TIME_WAIT.
    socket.set_reuse_address(true)?;
    if settings.reuse_port {
        socket.set_reuse_port(true)?;
    }
    socket.set_nonblocking(true)?;
    socket.bind(&settings.listen.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}
