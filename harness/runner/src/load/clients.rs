//! The clients: one task for each thread, which runs one operation at a time.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ordalia_generator::{Op, Reply, Thread};
use ordalia_history::OpError;
use ordalia_node::{Body, NodeId};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::blame::stopped::Stopped;
use crate::network::Network;
use crate::target::Client;
use crate::world::World;

/// An operation that is sent to a node.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(crate) node: NodeId,
    pub(crate) op: Op,
    pub(crate) request: Body,
    pub(crate) invoked_ns: u64,
}

/// An operation with its reply.
#[derive(Debug)]
pub(crate) struct Done {
    pub(crate) thread: Thread,
    pub(crate) job: Job,
    pub(crate) reply: Reply,
}

/// All client tasks. Dropping it ends them.
pub(crate) struct Clients {
    jobs: Vec<mpsc::Sender<Job>>,
    done: mpsc::UnboundedReceiver<Done>,
    _tasks: JoinSet<()>,
}

impl Clients {
    /// Starts one task for each thread.
    pub(crate) fn start(world: &World<'_>, threads: usize, timeout: Duration) -> Self {
        let (report, done) = mpsc::unbounded_channel();
        let mut tasks = JoinSet::new();
        let mut jobs = Vec::with_capacity(threads);
        for thread in 0..threads {
            let (sender, receiver) = mpsc::channel(1);
            let connect = |(node, address): (&NodeId, &SocketAddr)| {
                (*node, world.target.client(*node, *address, &format!("c{thread}")))
            };
            let clients = world.addresses.iter().map(connect).collect();
            let network = Arc::clone(&world.network);
            let stopped = world.stopped.clone();
            tasks.spawn(serve(thread, clients, receiver, report.clone(), network, stopped, timeout));
            jobs.push(sender);
        }
        Self { jobs, done, _tasks: tasks }
    }

    /// Gives a job to a thread, which must be idle.
    pub(crate) fn send(&self, thread: Thread, job: Job) {
        // The channel of an idle thread is empty, and its task runs as long as `self` exists.
        let _ = self.jobs[thread].try_send(job);
    }

    /// Waits for the next completed operation.
    pub(crate) async fn done(&mut self) -> Option<Done> {
        self.done.recv().await
    }

    /// A completed operation, if there is one already.
    pub(crate) fn done_now(&mut self) -> Option<Done> {
        self.done.try_recv().ok()
    }
}

/// Runs the jobs of one client thread.
async fn serve(
    thread: Thread,
    mut clients: BTreeMap<NodeId, Box<dyn Client>>,
    mut jobs: mpsc::Receiver<Job>,
    report: mpsc::UnboundedSender<Done>,
    network: Arc<dyn Network>,
    stopped: Stopped,
    timeout: Duration,
) {
    while let Some(mut job) = jobs.recv().await {
        let Some(client) = clients.get_mut(&job.node) else { return };
        let sent = Instant::now();

        // A cut between the client and the node can drop the request, or later the reply. The client cannot tell which, and
        // waits for its whole timeout in both cases.
        let reply = if network.client_drops(job.node) {
            None
        } else {
            Some(client.call(&job.request, timeout).await)
        };
        let reply = match reply {
            Some(reply) if !network.client_drops(job.node) => reply,
            _ => {
                sleep_until(sent + timeout).await;
                Reply::Lost(OpError::with_text("timeout", "the client is cut off"))
            }
        };

        if reply.is_answered() {
            // A redirect is an answer of the first node too.
            let redirected_to = client.redirected_to();
            stopped.note_answer(job.node, &job.request, sent.into_std());
            if let Some(node) = redirected_to {
                stopped.note_answer(node, &job.request, sent.into_std());
                job.node = node;
            }
        }

        if report.send(Done { thread, job, reply }).is_err() {
            return;
        }
    }
}
