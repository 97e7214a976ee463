//! What a correct system answers if it has never had another request.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use ordalia_node::{
    Effect, Effects, Env, ErrorReply, Input, Node, NodeConfig, NodeGroup, NodeId, RecoveredState,
    RequestHandle, Time,
};

/// The time that a new cluster has to elect a leader, and then to reply.
const PATIENCE: Duration = Duration::from_secs(1);

/// Nodes with a perfect network, and without disks.
struct Cluster<N: Node> {
    nodes: Vec<N>,
    env: Env,
    inputs: VecDeque<(NodeId, Input<N>)>,
    timers: BTreeMap<(NodeId, N::Timer), Time>,
    reply: Option<Result<N::Reply, ErrorReply>>,
}

/// Starts the smallest cluster with the options and groups of this node, and sends it one request. `None` without a reply.
pub fn ask_new_cluster<N: Node>(
    like: &NodeConfig,
    request: N::Request,
) -> Option<Result<N::Reply, ErrorReply>> {
    let groups = |size| N::groups(size, &like.options).len();
    let fits = |size: &u16| {
        N::check_size(*size, &like.options).is_ok() && groups(*size) == groups(like.nodes.len() as u16)
    };
    let size = (1..).find(fits)?;
    let inputs = VecDeque::new();
    let timers = BTreeMap::new();
    let mut cluster = Cluster::<N> { nodes: Vec::new(), env: Env::new(1), inputs, timers, reply: None };
    for id in NodeId::all(size) {
        let config = NodeConfig { id, nodes: NodeId::all(size), ..like.clone() };
        let mut effects = Effects::new();
        cluster
            .nodes
            .push(N::start(&config, RecoveredState::default(), &mut cluster.env, &mut effects).unwrap());
        cluster.carry_out(id, effects);
    }
    cluster.run();
    let asked = NodeGroup::for_clients(&N::groups(size, &like.options))[0];
    cluster.inputs.push_back((asked, Input::Request { handle: RequestHandle(1), request }));
    cluster.run();
    cluster.reply
}

impl<N: Node> Cluster<N> {
    fn run(&mut self) {
        let end = self.env.now() + PATIENCE;
        while self.reply.is_none() {
            let Some((id, input)) = self.inputs.pop_front().or_else(|| self.next_timer(end)) else { return };
            let mut effects = Effects::new();
            self.nodes[id.index()].step(input, &mut self.env, &mut effects);
            self.carry_out(id, effects);
        }
    }

    fn next_timer(&mut self, end: Time) -> Option<(NodeId, Input<N>)> {
        let (&(id, timer), &due) =
            self.timers.iter().min_by_key(|(_, due)| **due).filter(|(_, due)| **due <= end)?;
        self.timers.remove(&(id, timer));
        self.env.set_now(due);
        Some((id, Input::Timer(timer)))
    }

    fn carry_out(&mut self, from: NodeId, mut effects: Effects<N>) {
        for effect in effects.take() {
            match effect {
                Effect::Send { to, message } if to != from => {
                    self.inputs.push_back((to, Input::Message { from, message }));
                }
                Effect::Reply { result, .. } => self.reply = Some(result),
                Effect::SetTimer { timer, after } => {
                    _ = self.timers.insert((from, timer), self.env.now() + after)
                }
                Effect::CancelTimer(timer) => _ = self.timers.remove(&(from, timer)),
                _ => {}
            }
        }
    }
}
