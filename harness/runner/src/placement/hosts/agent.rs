//! The Ordalia agent on a remote host. It runs one node and executes the controller's requests, which arrive on
//! standard input. It exits if no message arrives within the [`LEASE`].

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

use ordalia_node::NodeId;
use serde::Serialize;
use serde_json::Value;
use socket2::SockRef;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::LEASE;
use super::mirror::Tails;
use super::protocol::{
    AgentError, AgentResponse, Call, Chunk, Hello, HostDirectory, ProcessStatus, Request, Welcome,
};
use crate::lock;
use crate::network::filter::{Filter, FilterProcess};
use crate::placement::{LocalPlacement, Placement, allow_many_files};

/// Serves the controller until standard input is closed or the lease expires, and then removes all of the
/// node's processes and firewall rules. The caller must remove `directory`.
///
/// # Errors
/// Fails if the lease expires, or if a thread or file cannot be created.
pub fn serve(directory: &Path, output: File) -> io::Result<()> {
    let directory = HostDirectory(directory.canonicalize()?);
    let runtime = ordalia_host::runtime()?;
    [directory.uploads(), directory.node()].iter().try_for_each(fs::create_dir)?;
    allow_many_files();
    let (calls, responses) = connect(output)?;
    let agent = Agent {
        tails: Mutex::new(Tails::new(directory.node())),
        directory,
        local: LocalPlacement::new().map_err(io::Error::other)?,
        claim: OnceLock::new(),
        first_port: Mutex::default(),
        filter: OnceLock::new(),
        responses,
    };
    runtime.block_on(Arc::new(agent).run(calls))
}

/// Does I/O on dedicated threads, so that a stalled connection cannot prevent the agent from exiting.
fn connect(mut output: File) -> io::Result<(UnboundedReceiver<Call>, UnboundedSender<AgentResponse>)> {
    let (call_sender, calls) = unbounded_channel();
    let (responses, mut response_receiver) = unbounded_channel();
    thread::Builder::new().spawn(move || {
        let mut calls = io::stdin().lines().map_while(|line| serde_json::from_str(&line.ok()?).ok());
        calls.try_for_each(|call| call_sender.send(call)).is_ok()
    })?;
    thread::Builder::new().spawn(move || {
        while let Some(response) = response_receiver.blocking_recv() {
            output.write_all((serde_json::to_string(&response)? + "\n").as_bytes())?;
        }
        io::Result::Ok(())
    })?;
    Ok((calls, responses))
}

struct Agent {
    directory: HostDirectory,
    local: LocalPlacement,
    /// The node that this agent runs, and a socket that locks the host against other agents.
    claim: OnceLock<(NodeId, UnixDatagram)>,
    /// Listens on the node's first port until the controller has checked that the port is reachable.
    first_port: Mutex<Option<TcpListener>>,
    filter: OnceLock<FilterProcess>,
    tails: Mutex<Tails>,
    responses: UnboundedSender<AgentResponse>,
}

impl Agent {
    async fn run(self: Arc<Self>, mut calls: UnboundedReceiver<Call>) -> io::Result<()> {
        let mut tasks = JoinSet::new();
        let mut in_flight = BTreeMap::new();
        let outcome = loop {
            match timeout(LEASE, calls.recv()).await {
                Ok(Some(Call::Ask(id, request))) => {
                    in_flight.insert(id, tasks.spawn(Arc::clone(&self).respond(id, *request)));
                }
                Ok(Some(Call::Cancel(id))) => {
                    if let Some(task) = in_flight.get(&id) {
                        task.abort();
                    }
                }
                Ok(None) => break Ok(()),
                Err(_) => break Err(io::Error::other("the lease has expired")),
            }
            while tasks.try_join_next().is_some() {}
            in_flight.retain(|_, task| !task.is_finished());
        };
        tasks.shutdown().await;
        outcome
    }

    async fn respond(self: Arc<Self>, id: u64, request: Request) {
        let mut chunks = Vec::new();
        let result = self.execute(request, &mut chunks).await;
        let process = |(node, _): &(NodeId, _)| ProcessStatus {
            pid: self.local.pid(*node),
            exit: self.local.try_exit(*node),
        };
        let process = self.claim.get().map(process).unwrap_or_default();
        // Ignore errors: if stdout is broken, stdin will close too, which ends the main loop.
        let _ = self.responses.send(AgentResponse { id, result, process, chunks });
    }

    async fn execute(&self, request: Request, chunks: &mut Vec<Chunk>) -> Result<Value, AgentError> {
        let local = &self.local;
        let node = || {
            self.claim
                .get()
                .map(|(node, _)| *node)
                .ok_or_else(|| AgentError::Failed("it has no node".to_owned()))
        };
        match request {
            Request::Hello(hello) => value(self.claim_host(&hello).map_err(AgentError::Unusable)?),
            Request::Reached => value(self.is_reached().await?),
            Request::Upload { name, mode, bytes } => {
                value(append(&self.directory.uploads().join(name), mode, &bytes.0)?)
            }
            Request::Start(spec) => {
                lock(&self.tails).follow_log(&spec.log_file);
                value(local.start(node()?, &spec).await?.0)
            }
            Request::Exec(spec) => value(local.exec(node()?, spec).await?),
            Request::Kill => value(local.kill(node()?).await?),
            Request::Stop(grace) => value(local.stop(node()?, grace).await?),
            Request::Pause => value(local.pause(node()?).await?),
            Request::Resume => value(local.resume(node()?).await?),
            Request::Listens(address) => value(local.has_running_listener(node()?, address).await),
            Request::Order(request) => value(local.send_request(node()?, request).await?),
            Request::Filter(request) => value(self.filter()?.call(request).await?),
            Request::Tail => value(lock(&self.tails).read(chunks)?),
        }
    }

    async fn is_reached(&self) -> io::Result<bool> {
        let first_port = lock(&self.first_port).take().ok_or(io::ErrorKind::NotConnected)?;
        let first_port =
            first_port.set_nonblocking(true).and_then(|()| tokio::net::TcpListener::from_std(first_port))?;
        let Ok(accepted) = timeout(LEASE / 5, first_port.accept()).await else { return Ok(false) };
        // Close with a reset, because a connection in TIME_WAIT could prevent the node from binding its port.
        SockRef::from(&accepted?.0).set_linger(Some(Duration::ZERO)).map(|()| true)
    }

    fn filter(&self) -> io::Result<&FilterProcess> {
        match self.filter.get() {
            Some(filter) => Ok(filter),
            None => FilterProcess::start(None).map(|filter| self.filter.get_or_init(|| filter)),
        }
    }

    /// Claims the host for a node. Only one agent may run per host, because one run's faults would otherwise affect the
    /// other runs.
    fn claim_host(&self, &Hello { node, address, port }: &Hello) -> Result<Welcome, String> {
        let connection = std::env::var("SSH_CONNECTION").unwrap_or_default();
        let accepted = connection.split(' ').nth(2).unwrap_or_default();
        let address = address.or(accepted.parse::<Ipv4Addr>().ok()).ok_or_else(|| {
            format!("its address {accepted:?} is not IPv4; specify an IPv4 address with HOST=ADDRESS")
        })?;
        let mut first_port = lock(&self.first_port);
        let taken = "it is already running a node from this or another run; each node requires its own host";
        let lock =
            SocketAddr::from_abstract_name("ordalia-agent").and_then(|name| UnixDatagram::bind_addr(&name));
        self.claim.set((node, lock.map_err(|_| taken)?)).map_err(|_| taken)?;
        for port in (port..=port.saturating_add(2)).rev() {
            // If the port is taken, the test could talk to an unrelated server and modify its data.
            let listener = TcpListener::bind((address, port)).map_err(|error| {
                format!(
                    "cannot listen on {address}:{port} ({error}); stop the process that is using the \
                     port, or set `port` in the target file"
                )
            })?;
            *first_port = Some(listener);
        }
        Ok(Welcome { address, pid: std::process::id() as i32, directory: self.directory.clone() })
    }
}

fn value(result: impl Serialize) -> Result<Value, AgentError> {
    serde_json::to_value(result).map_err(|error| AgentError::Failed(error.to_string()))
}

fn append(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
    path.parent().map(fs::create_dir_all).transpose()?;
    let mut file = File::options().create(true).append(true).open(path)?;
    file.write_all(bytes)?;
    // Keep the file writable for the next chunk.
    file.set_permissions(Permissions::from_mode(mode & 0o777 | 0o200))
}
