//! Runs Maelstrom programs: nodes that receive messages on standard input and send them on standard output.
//!
//! Source: `doc/protocol.md` and `doc/services.md` of Maelstrom 0.2.
//!
//! The *hub* owns every node's pipes. It forwards each node-to-node message through that link's proxy, so all link
//! faults apply. This file contains the hub's tasks, and `switch.rs` routes each line.
//!
//! Maelstrom numbers nodes from n0, and programs rely on that, so our last node is presented to them as n0.

mod calls;
mod services;
mod settings;
mod switch;
mod trace;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::{Body, NodeId};
use ordalia_runner::placement::Pipes;
use ordalia_runner::target::{BoxedFuture, Client, NodeEnvironment, TargetError};
use ordalia_store::record::{Finding, Traffic};
pub(crate) use settings::Settings;
use switch::{Route, Switch};
use tokio::io::{AsyncWrite, AsyncWriteExt, BufReader, BufWriter};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
pub(crate) use trace::TraceDetail;

use crate::lines::{line, output_line};
use crate::{excerpt, lock};

/// The maximum number of lines queued for a node or link. Excess lines are dropped, as in a network.
const QUEUE_CAPACITY: usize = 100_000;

type Queue = mpsc::Sender<String>;

/// Owns every node's pipes and forwards their messages. Its tasks run until the runtime shuts down.
pub(crate) struct Hub {
    settings: Settings,
    switch: Mutex<Switch>,
    links: BTreeMap<(NodeId, NodeId), Queue>,
    /// For each node, a channel to the task that serves its successive incarnations.
    incarnations: BTreeMap<NodeId, mpsc::UnboundedSender<Pipes>>,
    protocol_error: Arc<OnceLock<String>>,
}

impl Hub {
    pub fn start(
        settings: Settings,
        detail: TraceDetail,
        environments: &[NodeEnvironment],
        protocol_error: Arc<OnceLock<String>>,
    ) -> io::Result<Arc<Self>> {
        let first = environments.first().ok_or(ErrorKind::InvalidInput)?;
        let links = environments.iter().flat_map(|environment| {
            environment.peers.iter().map(|(peer, address)| ((environment.node, *peer), link(*address)))
        });
        let (senders, receivers): (Vec<_>, Vec<_>) =
            environments.iter().map(|_| mpsc::unbounded_channel()).unzip();
        let hub = Arc::new(Self {
            settings,
            switch: Mutex::new(Switch::new(first, settings, detail)?),
            links: links.collect(),
            incarnations: environments.iter().map(|environment| environment.node).zip(senders).collect(),
            protocol_error,
        });
        for (environment, incarnations) in environments.iter().zip(receivers) {
            tokio::spawn(Arc::clone(&hub).serve_incarnations(environment.node, incarnations));
            let listener = std::net::TcpListener::bind(environment.listen)?;
            listener.set_nonblocking(true)?;
            tokio::spawn(Arc::clone(&hub).listen(environment.node, TcpListener::from_std(listener)?));
        }
        Ok(hub)
    }

    /// Attaches the pipes of a node's next incarnation.
    pub fn attach(&self, node: NodeId, pipes: Pipes) {
        // Sending cannot fail, because the receiving task runs until the runtime shuts down.
        let _ = self.incarnations[&node].send(pipes);
    }

    async fn serve_incarnations(
        self: Arc<Self>,
        node: NodeId,
        mut incarnations: mpsc::UnboundedReceiver<Pipes>,
    ) {
        while let Some((input, output)) = incarnations.recv().await {
            self.serve(node, input, output).await;
        }
    }

    pub fn is_ready(&self, node: NodeId) -> Result<(), TargetError> {
        let why = "it has not responded to init with init_ok; does it end each message with a newline and \
             flush its output?";
        if lock(&self.switch).is_ready(node) { Ok(()) } else { Err(TargetError::Unavailable(why.to_owned())) }
    }

    /// Returns a finding if the `--availability` requirement was not met.
    pub fn unavailability(&self) -> Option<Finding> {
        let (served, total) = lock(&self.switch).calls.served();
        let required = self.settings.availability;
        let reason =
            format!("{served} of {total} requests were served; expected at least {} %", required * 100.0);
        let finding = Finding::violation(ordalia_judge::REQUIRED_AVAILABILITY, "unavailable", reason);
        ((served as f64) < required * total as f64).then_some(finding)
    }

    pub fn traffic(&self) -> Traffic {
        lock(&self.switch).traffic
    }

    pub fn close(&self) {
        lock(&self.switch).trace.close();
    }

    /// Serves one incarnation until it exits or violates the protocol.
    async fn serve(&self, node: NodeId, input: Sender, output: Receiver) {
        let (queue, mut waiting) = mpsc::channel(QUEUE_CAPACITY);
        let mut output = BufReader::new(output);
        tokio::spawn(async move { write_all(waiting.recv().await, &mut waiting, input).await });
        lock(&self.switch).node_started(node, queue);
        for number in 1_u64.. {
            let handled = match output_line(&mut output).await {
                Ok(text) => self.handle(node, &text).map_err(|why| format!("{why}\n    {}", excerpt(&text))),
                Err(error) if error.kind() == ErrorKind::InvalidData => Err(error.to_string()),
                Err(_) => break,
            };
            if let Err(why) = handled {
                self.protocol_error
                    .get_or_init(|| format!("{node}, line {number} of its standard output: {why}"));
                // Keep the pipes open until the run ends. Closing them would crash the node and hide the cause.
                return std::future::pending().await;
            }
            // Yield periodically. Buffered reads never do, so a busy node would otherwise starve other tasks.
            tokio::task::consume_budget().await;
        }
        lock(&self.switch).node_exited(node);
    }

    fn handle(&self, node: NodeId, text: &str) -> Result<(), String> {
        let mut switch = lock(&self.switch);
        let (queue, text, delay) = match switch.route(node, text)? {
            Route::Nothing => return Ok(()),
            Route::Peer(peer, text) => (self.links.get(&(node, peer)).cloned(), text, switch.latency()),
            Route::Back(text, trips) => {
                (switch.input(node), text, (0..trips).map(|_| switch.latency()).sum())
            }
        };
        let send = move || queue.map(|queue| queue.try_send(text));
        if delay.is_zero() {
            send();
        } else {
            tokio::spawn(async move {
                sleep(delay).await;
                send();
            });
        }
        Ok(())
    }

    /// Accepts a node's incoming links and delivers their messages.
    async fn listen(self: Arc<Self>, node: NodeId, listener: TcpListener) {
        while let Ok((stream, _)) = listener.accept().await {
            let hub = Arc::clone(&self);
            let mut stream = BufReader::new(stream);
            tokio::spawn(async move {
                while let Ok(text) = line(&mut stream).await {
                    lock(&hub.switch).arrive(node, &text);
                }
            });
        }
    }
}

/// Spawns the task for a link and returns its queue. The task connects on first use.
fn link(address: SocketAddr) -> Queue {
    let (queue, mut waiting) = mpsc::channel(QUEUE_CAPACITY);
    tokio::spawn(async move {
        while let Some(first) = waiting.recv().await {
            if let Ok(stream) = TcpStream::connect(address).await {
                // Ignore errors, because the next line triggers a reconnect.
                let _ = stream.set_nodelay(true);
                let _ = write_all(Some(first), &mut waiting, stream).await;
            }
        }
    });
    queue
}

async fn write_all(
    mut next: Option<String>,
    waiting: &mut mpsc::Receiver<String>,
    to: impl AsyncWrite + Unpin,
) -> io::Result<()> {
    let mut to = BufWriter::new(to);
    while let Some(text) = next {
        to.write_all((text + "\n").as_bytes()).await?;
        if waiting.is_empty() {
            to.flush().await?;
        }
        next = waiting.recv().await;
    }
    Ok(())
}

/// A client that sends requests to one node through the hub.
pub(crate) struct HubClient {
    hub: Arc<Hub>,
    node: NodeId,
    thread: usize,
}

impl HubClient {
    /// Creates a client. `name` is `c` followed by the thread number.
    pub fn new(hub: &Arc<Hub>, node: NodeId, name: &str) -> Self {
        Self { hub: Arc::clone(hub), node, thread: name.trim_start_matches('c').parse().unwrap_or_default() }
    }
}

impl Client for HubClient {
    fn call<'a>(&'a mut self, request: &'a Body, time_limit: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            let (call, response) = lock(&self.hub.switch).send_request(self.thread, self.node, request);
            let reply = timeout(time_limit, response).await.ok().and_then(Result::ok);
            let reply = reply.unwrap_or_else(|| {
                Reply::Lost(OpError::with_text("timeout", format!("no reply within {time_limit:?}")))
            });
            lock(&self.hub.switch).complete_request(self.thread, call, reply)
        })
    }
}
