//! A gateway.

use std::collections::BTreeMap;
use std::time::Duration;

use ordalia_node::{
    Env, GlobalClusterState, Input, Invariant, InvariantInfo, NodeConfig, NodeId, StartError, Time,
};
use ordalia_vocabulary::kv::{ConsistencyGuarantee, KvRequest, ResponseWithGuarantee};

use crate::gateway::balancer::Balancer;
use crate::gateway::{Bug, Bugs, Gateway, Message, Out, TICK, Timer};
use crate::state_machine::{Clients, Command, CommandId, Outcome};

/// The time after which a silent replica gets no reads.
const SILENCE: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct Router {
    term: u64,
    leader: Option<NodeId>,
    /// The last report of each replica.
    heard: BTreeMap<NodeId, Time>,
    /// The highest position in the log that it has seen. `None` until a command has gone through the log.
    position: Option<u64>,
    clients: Clients,
    pub balancer: Balancer,
    bugs: Bugs,
}

impl Router {
    /// Starts or restarts a router. Its only durable state is a start counter.
    pub fn start(
        config: &NodeConfig,
        replicas: &[NodeId],
        disk: Option<Vec<u8>>,
        out: &mut Out,
    ) -> Result<Self, StartError> {
        let starts = disk.map_or(Ok([0; 8]), TryInto::try_into).map(u64::from_be_bytes);
        let starts = starts.map_err(|_| StartError::Corrupt("expected the number of starts".to_owned()))?;
        out.snapshot(starts.saturating_add(1).to_be_bytes().into(), Vec::new());
        let clients = Clients::new(config.id, starts);
        let balancer = Balancer::new(config, replicas);
        let bugs = Bugs::among(&config.bugs);
        Ok(Self { term: 0, leader: None, heard: BTreeMap::new(), position: None, clients, balancer, bugs })
    }

    pub fn step(&mut self, input: Input<Gateway>, env: &mut Env, out: &mut Out) {
        match input {
            Input::Request { handle, request } => {
                let command = self.clients.open(handle, request, env.now());
                self.route(command, env, out);
            }
            Input::Message { from, message: Message::Response(id, outcome, position) } => {
                self.respond(from, (id, outcome), position, out)
            }
            Input::Message { from, message: Message::LeaderInfo(term, leader, position) } => {
                self.heard.insert(from, env.now());
                self.position = self.position.map(|own| own.max(position));
                if (term, leader) > (self.term, self.leader) || self.bugs.has(Bug::StaleLeader) {
                    self.term = term;
                    self.leader = leader;
                }
            }
            Input::Timer(_) => self.tick(env, out),
            Input::Message { .. } | Input::HttpReply { .. } => {}
        }
    }

    fn tick(&mut self, env: &mut Env, out: &mut Out) {
        out.set_timer(Timer::Tick, TICK);
        self.heard.retain(|_, at| env.now().since(*at) <= SILENCE);
        self.balancer.pool = self.heard.keys().copied().filter(|node| Some(*node) != self.leader).collect();
        for mut command in self.clients.overdue(env.now(), out) {
            self.balancer.give_up(|id| id == command.id);
            if self.bugs.has(Bug::RetryDoubles)
                && let Some(handle) = self.clients.close(command.id)
            {
                command = self.clients.open(handle, command.request, env.now());
            }
            self.route(command, env, out);
        }
        self.balancer.give_up(|id| self.clients.command(id).is_none());
    }

    /// Sends a read to a follower if possible, and any other command to the leader. Without a leader, the command is held
    /// until it is overdue.
    fn route(&mut self, command: Command, env: &mut Env, out: &mut Out) {
        if let (KvRequest::Read { key }, Some(position)) = (&command.request, self.position)
            && let Some(follower) = self.balancer.connect(command.id, key, env)
        {
            out.send(follower, Message::ReadRequest(command.id, key.clone(), position));
        } else if let Some(leader) = self.leader {
            out.send(leader, Message::WriteRequest(command));
        }
    }

    fn respond(&mut self, from: NodeId, (id, outcome): (CommandId, Outcome), position: u64, out: &mut Out) {
        let Some(handle) = self.clients.close(id) else { return };
        self.position = self.position.max(Some(position));
        let served_by = self.balancer.disconnect(id).then_some(from);
        out.reply(
            handle,
            outcome.map(|response| ResponseWithGuarantee {
                served_by,
                ..response.with(ConsistencyGuarantee::Monotonic)
            }),
        );
    }
}

const TERMS_RISE: InvariantInfo = InvariantInfo {
    name: "newest-leader",
    source: "Raft §5.1",
    about: "a gateway never reverts to an older term",
    otherwise: "it sends writes to a deposed leader",
};

pub(crate) fn terms_rise() -> Invariant<Gateway> {
    let mut last = BTreeMap::new();
    Invariant::new(TERMS_RISE, move |cluster: &dyn GlobalClusterState<Gateway>, changed| {
        let Some(router) = cluster.node(changed).and_then(Gateway::router) else { return Ok(()) };
        match last
            .insert(changed, router.term)
            .filter(|before| *before > router.term && cluster.is_up(changed))
        {
            Some(before) => Err(format!(
                "{changed} had seen term {before} but accepted a report from term {}",
                router.term
            )),
            None => Ok(()),
        }
    })
}

const CONNECTIONS_COUNTED: InvariantInfo = InvariantInfo {
    name: "connections-counted",
    source: "Azar et al. 1994",
    about: "a gateway's load count for a replica equals its number of outstanding reads to that replica",
    otherwise: "an idle replica looks busy forever",
};

pub(crate) fn connections_counted() -> Invariant<Gateway> {
    Invariant::new(CONNECTIONS_COUNTED, |cluster: &dyn GlobalClusterState<Gateway>, changed| {
        let Some(router) = cluster.node(changed).and_then(Gateway::router) else { return Ok(()) };
        router.balancer.gauges.iter().try_for_each(|(replica, gauge)| {
            match router.balancer.open.values().filter(|to| *to == replica).count() {
                open if open == *gauge => Ok(()),
                open => Err(format!(
                    "{changed} records a load of {gauge} for {replica}, but the number of outstanding \
                     reads is {open}"
                )),
            }
        })
    })
}

pub(crate) const KEYS_STAY: InvariantInfo = InvariantInfo {
    name: "keys-stay",
    source: "Karger et al. 1997, §4.1",
    about: "a hashed key moves only when its old follower leaves or its new follower joins",
    otherwise: "a single failure leaves every cache cold",
};

pub(crate) fn keys_stay() -> Invariant<Gateway> {
    let mut pools: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    Invariant::new(KEYS_STAY, move |cluster: &dyn GlobalClusterState<Gateway>, changed| {
        let balancer = cluster.node(changed).and_then(Gateway::router).map(|router| &router.balancer);
        let Some(balancer) = balancer.filter(|balancer| pools.get(&changed) != Some(&balancer.pool)) else {
            return Ok(());
        };
        let before = pools.insert(changed, balancer.pool.clone()).unwrap_or_default();
        let now = &balancer.pool;
        (0..32).map(|number| format!("k{number}")).try_for_each(|key| match balancer.owner(&key, &before).zip(balancer.owner(&key, now)) {
            Some((old, new)) if old != new && now.contains(&old) && before.contains(&new) => {
                Err(format!("when its followers changed from {before:?} to {now:?}, {changed} moved the key {key} from {old} to {new}"))
            }
            _ => Ok(()),
        })
    })
}
