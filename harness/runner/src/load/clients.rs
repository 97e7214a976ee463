//! The clients. Each logical thread is a task that runs one operation at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ordalia_generator::{Op, Reply, Thread};
use ordalia_history::OpError;
use ordalia_node::{Body, NodeId};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::blame::stopped::StoppedNodes;
use crate::target::{Client, ClientKind};
use crate::world::World;

/// The distance between the numbers in the names of the clients of two tests on one cluster.
const NAMES_PER_TEST: usize = 10_000;

/// Returns a name for a client outside the workload. It differs from all others, because a session may be tied to it.
pub(crate) fn helper_name() -> String {
    /// Above the number of any client thread.
    static NEXT: AtomicU64 = AtomicU64::new(1_000_000);
    format!("c{}", NEXT.fetch_add(1, Ordering::Relaxed))
}

impl World<'_> {
    /// Returns a new client for requests that are not part of the history. No fault affects its connections.
    pub(crate) fn helper_client(&self, node: NodeId) -> Box<dyn Client> {
        self.target.client(node, self.addresses[&node], &helper_name())
    }
}

/// An operation that is sent to a node.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(crate) node: NodeId,
    pub(crate) op: Op,
    pub(crate) request: Body,
    pub(crate) invoked_ns: u64,
    /// How long the client waits for the reply.
    pub(crate) timeout: Duration,
}

/// A unit of work for a client thread.
#[derive(Debug)]
enum Task {
    /// Starts the thread's client program for this node.
    Start(NodeId),
    Call(Box<Job>),
}

/// The result of a [`Task`].
#[derive(Debug)]
pub(crate) enum TaskResult {
    /// The thread's client program has started.
    Started(Thread),
    /// The thread's request has completed.
    Called(Thread, Box<Job>, Reply),
}

/// The client tasks. Dropping this aborts them.
pub(crate) struct Clients {
    tasks: Vec<mpsc::Sender<Task>>,
    results: mpsc::UnboundedReceiver<TaskResult>,
    /// The client programs that may need to be started.
    unstarted: BTreeSet<(Thread, NodeId)>,
    /// The nodes whose clients are programs.
    with_programs: BTreeSet<NodeId>,
    /// Becomes true when the load ends.
    is_ending: watch::Sender<bool>,
    _threads: JoinSet<()>,
}

impl Clients {
    /// Starts one task per thread. `timeout` is the regular request timeout, which individual jobs may exceed.
    pub(crate) fn start(world: &World<'_>, threads: usize, timeout: Duration) -> Self {
        let (report, results) = mpsc::unbounded_channel();
        let is_ending = watch::Sender::new(false);
        let mut with_programs = BTreeSet::from_iter(world.for_clients.iter().copied());
        with_programs
            .retain(|node| matches!(world.target.inspector().client_kind(*node), ClientKind::Program { .. }));

        let mut join_set = JoinSet::new();
        let mut tasks = Vec::with_capacity(threads);
        let mut unstarted = BTreeSet::new();
        for thread in 0..threads {
            let (sender, receiver) = mpsc::channel(1);
            // A server may keep a session for each name, so the clients of an earlier test have other ones.
            let name = format!("c{}", world.earlier_tests * NAMES_PER_TEST + thread);
            let connect =
                |&node: &NodeId| (node, world.target.client(node, world.client_address(node), &name));
            let worker = Worker {
                thread,
                clients: world.nodes.iter().map(connect).collect(),
                stopped: world.stopped.clone(),
                timeout,
                is_ending: is_ending.subscribe(),
            };
            join_set.spawn(worker.serve(receiver, report.clone()));
            tasks.push(sender);
            unstarted.extend(with_programs.iter().map(|node| (thread, *node)));
        }
        Self { tasks, results, unstarted, with_programs, is_ending, _threads: join_set }
    }

    /// Whether requests are sent through client programs.
    pub(crate) fn has_programs(&self) -> bool {
        !self.with_programs.is_empty()
    }

    /// Starts an idle thread's client program for a node, if necessary. If this returns true, a [`TaskResult::Started`]
    /// result follows.
    pub(crate) fn start_program(&mut self, thread: Thread, node: NodeId) -> bool {
        let is_needed = self.unstarted.remove(&(thread, node));
        if is_needed {
            self.assign(thread, Task::Start(node));
        }
        is_needed
    }

    /// Records that a request received no reply. If the client is a program, it may have ended or be stuck, and
    /// must then be started again.
    pub(crate) fn note_lost(&mut self, thread: Thread, node: NodeId) {
        if self.with_programs.contains(&node) {
            self.unstarted.insert((thread, node));
        }
    }

    /// Assigns a job to a thread, which must be idle.
    pub(crate) fn send(&self, thread: Thread, job: Job) {
        self.assign(thread, Task::Call(Box::new(job)));
    }

    fn assign(&self, thread: Thread, task: Task) {
        // This cannot fail: an idle thread's channel is empty, and its task lives as long as `self`.
        let _ = self.tasks[thread].try_send(task);
    }

    /// Tells the threads that the load is ending. Requests with a longer timeout than the regular one are abandoned
    /// once the regular timeout has elapsed from now, and stuck programs are stopped.
    pub(crate) fn end_load(&self) {
        self.is_ending.send_replace(true);
    }

    /// Waits for the next completed task.
    pub(crate) async fn next_result(&mut self) -> Option<TaskResult> {
        self.results.recv().await
    }

    /// Returns a completed task, if one is available, without waiting.
    pub(crate) fn try_next_result(&mut self) -> Option<TaskResult> {
        self.results.try_recv().ok()
    }
}

/// A client thread, with one client per node.
struct Worker {
    thread: Thread,
    clients: BTreeMap<NodeId, Box<dyn Client>>,
    stopped: StoppedNodes,
    /// The regular request timeout. A job's own timeout may be longer.
    timeout: Duration,
    is_ending: watch::Receiver<bool>,
}

impl Worker {
    async fn serve(mut self, mut tasks: mpsc::Receiver<Task>, report: mpsc::UnboundedSender<TaskResult>) {
        while let Some(task) = self.next_task(&mut tasks).await {
            let result = match task {
                Task::Start(node) => {
                    let Some(client) = self.clients.get_mut(&node) else { return };
                    client.start().await;
                    TaskResult::Started(self.thread)
                }
                Task::Call(mut job) => {
                    let Some(reply) = self.call_with_cap(&mut job).await else { return };
                    TaskResult::Called(self.thread, job, reply)
                }
            };
            if report.send(result).is_err() {
                return;
            }
        }
    }

    /// Waits for a task. Once the load ends, stuck programs are stopped even if no further request needs them, because an open
    /// transaction could block the final phase.
    async fn next_task(&mut self, tasks: &mut mpsc::Receiver<Task>) -> Option<Task> {
        tokio::select! {
            biased;
            _ = self.is_ending.wait_for(|is_ending| *is_ending) => {}
            task = tasks.recv() => return task,
        }
        for client in self.clients.values_mut() {
            client.stop_if_stuck().await;
        }
        tasks.recv().await
    }

    /// Runs a job. If its timeout is longer than the regular one, abandons it soon after the load ends, because the
    /// phase cannot finish while operations are in flight.
    async fn call_with_cap(&mut self, job: &mut Job) -> Option<Reply> {
        if job.timeout <= self.timeout {
            return self.call(job).await;
        }
        let mut is_ending = self.is_ending.clone();
        let grace = self.timeout;
        let give_up = async move {
            // A dropped sender also means that the test is over.
            let _ = is_ending.wait_for(|is_ending| *is_ending).await;
            sleep(grace).await;
        };
        tokio::select! {
            reply = self.call(job) => reply,
            () = give_up => Some(Reply::Lost(OpError::with_text("timeout", "no reply until the end of the load"))),
        }
    }

    /// Sends a job's request and waits for the reply. After a redirect, the job records the node that
    /// responded.
    async fn call(&mut self, job: &mut Job) -> Option<Reply> {
        let client = self.clients.get_mut(&job.node)?;
        let sent = Instant::now();
        let reply = client.call(&job.request, job.timeout).await;
        if reply.is_handled() {
            // A redirect also counts as a response from the first node.
            self.stopped.note_response(job.node, &job.request, sent.into_std());
            if let Some(node) = client.redirected_to() {
                self.stopped.note_response(node, &job.request, sent.into_std());
                job.node = node;
            }
        }
        Some(reply)
    }
}
