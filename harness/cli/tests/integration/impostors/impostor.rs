//! A node that behaves like a correct one towards its peers, and cheats its clients.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::identity;

use ordalia_node::{
    Body, Effect, Effects, Env, ErrorCode, ExternalService, FaultModel, Input, Node, NodeConfig, NodeGroup,
    NodeId, NodeInfo, RecoveredState, RequestHandle, StartError, Status,
};
use serde_json::{Value, json};

use crate::impostors::amnesia::ask_new_cluster;

/// The types of request that change no data. Any other type counts as a write.
const READS: &str = "read get GET exists children LIST sync events heartbeat WATCH watch_log watch_changes total holders members leader \
    cluster_leader ledger lookup poll list_committed_offsets topology echo count_words read_lease scan effects";

/// How an impostor cheats. It is given as the only bug of the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    None,
    /// Each request is served by a new, empty cluster.
    StoresNothing,
    /// Writes are refused with an error that a working system gives too.
    RefusesWrites,
    /// The first answer to each type of request is repeated.
    Constant,
    /// The answer is the request, with the type of an answer.
    Echoes,
    /// A node that has restarted refuses writes. The other nodes still accept them.
    ReadOnlyAfterRestart,
    /// The last node that takes clients never replies to them.
    Hangs,
    /// A node that has restarted never replies to clients.
    HangsAfterRestart,
}

impl Defect {
    fn new(config: &NodeConfig) -> Self {
        use Defect::{
            Constant, Echoes, Hangs, HangsAfterRestart, ReadOnlyAfterRestart, RefusesWrites, StoresNothing,
        };
        let all =
            [StoresNothing, RefusesWrites, Constant, Echoes, ReadOnlyAfterRestart, Hangs, HangsAfterRestart];
        all.into_iter().find(|defect| config.has_bug(&format!("{defect:?}"))).unwrap_or(Defect::None)
    }
}

#[derive(Debug)]
pub struct Impostor<N> {
    correct: N,
    defect: Defect,
    /// The configuration of the correct node.
    config: NodeConfig,
    has_restarted: bool,
    /// The type of each request that the correct node works on, and its first answer to each type.
    asked: BTreeMap<RequestHandle, String>,
    first_answers: BTreeMap<String, Value>,
}

fn is_write(request: &Value) -> bool {
    match request["txn"].as_array() {
        Some(steps) => steps.iter().any(|step| step[0] != "r" && step[0] != "rp"),
        None => !READS.split_whitespace().any(|read| request["type"] == read),
    }
}

impl<N: Node> Impostor<N> {
    fn is_last_for_clients(&self) -> bool {
        let groups = N::groups(self.config.nodes.len() as u16, &self.config.options);
        NodeGroup::for_clients(&groups).last() == Some(&self.config.id)
    }

    /// Handles a request in the way of the defect. Returns it if the correct node is to handle it.
    fn cheat(
        &mut self,
        handle: RequestHandle,
        mut request: Value,
        out: &mut Effects<Self>,
    ) -> Option<N::Request> {
        let kind = request["type"].as_str().unwrap().to_owned();
        let typed: N::Request = Body::new(&request).read().unwrap();
        let is_read_only = self.defect == Defect::RefusesWrites
            || self.defect == Defect::ReadOnlyAfterRestart && self.has_restarted;
        match self.defect {
            _ if is_read_only && is_write(&request) => {
                out.refuse(handle, ErrorCode::TxnConflict, "try again")
            }
            Defect::StoresNothing => {
                out.reply(handle, ask_new_cluster::<N>(&self.config, typed)?.map(|reply| json!(reply)))
            }
            Defect::Constant if self.first_answers.contains_key(&kind) => {
                out.reply(handle, Ok(self.first_answers[&kind].clone()));
            }
            Defect::Echoes => {
                request["type"] = format!("{kind}_ok").into();
                out.reply(handle, Ok(request));
            }
            Defect::Hangs if self.is_last_for_clients() => {}
            Defect::HangsAfterRestart if self.has_restarted => {}
            _ => {
                self.asked.insert(handle, kind);
                return Some(typed);
            }
        }
        None
    }

    fn pass_on(&mut self, effects: &mut Effects<N>, out: &mut Effects<Self>) {
        let replaces_records =
            effects.as_slice().iter().any(|effect| matches!(effect, Effect::Snapshot { .. }));
        out.embed(effects, identity, Some, identity, |out, handle, result| {
            let result = result.map(|reply| json!(reply));
            if let (Some(kind), Ok(answer)) = (self.asked.remove(&handle), &result) {
                self.first_answers.entry(kind).or_insert_with(|| answer.clone());
            }
            out.reply(handle, result);
        });
        if replaces_records {
            out.persist(None);
        }
    }
}

impl<N: Node> Node for Impostor<N> {
    type Message = N::Message;
    /// `None` says that the node has run before.
    type Record = Option<N::Record>;
    type Timer = N::Timer;
    type Request = Value;
    type Reply = Value;

    const INFO: NodeInfo = N::INFO;

    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        let defect = Defect::new(config);
        let has_restarted = !disk.records.is_empty();
        let config = NodeConfig { bugs: BTreeSet::new(), ..config.clone() };
        let disk =
            RecoveredState { snapshot: disk.snapshot, records: disk.records.into_iter().flatten().collect() };
        let mut effects = Effects::new();
        let correct = N::start(&config, disk, env, &mut effects)?;
        let asked = BTreeMap::new();
        let first_answers = BTreeMap::new();
        let mut node = Self { correct, defect, config, has_restarted, asked, first_answers };
        out.persist(None);
        node.pass_on(&mut effects, out);
        Ok(node)
    }

    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>) {
        let input = match input {
            Input::Request { handle, request } => match self.cheat(handle, request, out) {
                Some(request) => Input::Request { handle, request },
                None => return,
            },
            Input::Message { from, message } => Input::Message { from, message },
            Input::Timer(timer) => Input::Timer(timer),
            Input::HttpReply { call, outcome } => Input::HttpReply { call, outcome },
        };
        let mut effects = Effects::new();
        self.correct.step(input, env, &mut effects);
        self.pass_on(&mut effects, out);
    }

    fn status(&self) -> Status {
        self.correct.status()
    }

    fn groups(nodes: u16, options: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        N::groups(nodes, options)
    }

    fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
        N::neighbours(config)
    }

    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        N::fault_model(options)
    }

    fn external_service(
        options: &BTreeMap<String, String>,
        _: &BTreeSet<String>,
        seed: u64,
    ) -> Option<Box<dyn ExternalService>> {
        N::external_service(options, &BTreeSet::new(), seed)
    }
}
