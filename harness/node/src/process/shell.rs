//! Adapts a [`Node`] to a [`Program`]. This is the only driver code that is compiled once per node type.

use std::any::Any;
use std::fmt::Debug;
use std::marker::PhantomData;

use super::payload::{SpareBoxes, unbox};
use super::timers::Timers;
use super::{Effects, Input, Payload, Process, Program, Reply, Request};
use crate::byzantine::Behaviour;
use crate::{
    Body, Effect, Env, ErrorReply, Invariant, MessagePurpose, Node, NodeConfig, RecoveredState, ReplicaDump,
    StartError, Status, Time, Topology,
};

/// Returns the program whose processes are nodes of type `N`.
pub const fn program<N: Node>() -> &'static dyn Program {
    &NodeProgram::<N>(PhantomData)
}

struct NodeProgram<N>(PhantomData<fn() -> N>);

impl<N: Node> Program for NodeProgram<N> {
    fn topology(&self) -> Topology {
        Topology::new::<N>()
    }

    fn points(&self) -> &'static [&'static str] {
        N::POINTS
    }

    fn invariants(&self) -> Vec<Invariant<dyn Process>> {
        N::invariants().into_iter().map(|invariant| invariant.over(node_of::<N>)).collect()
    }

    fn start(
        &self,
        config: &NodeConfig,
        disk: &RecoveredState<Payload>,
        env: &mut Env,
        out: &mut Effects,
    ) -> Result<Box<dyn Process>, StartError> {
        let mut effects = crate::Effects::new();
        let node = N::start(config, disk.typed(), env, &mut effects)?;
        let mut shell = Box::new(Shell { node, effects, timers: Timers::new(), boxes: SpareBoxes::new() });
        shell.erase_effects(env.now(), out);
        Ok(shell)
    }

    fn read_request(&self, body: &Body) -> Result<Request, ErrorReply> {
        Ok(Box::new(N::INFO.read_with(body, N::parse_request)?))
    }

    fn read_message(&self, json: &str) -> serde_json::Result<Payload> {
        serde_json::from_str::<N::Message>(json).map(Payload::new)
    }

    fn read_record(&self, json: &str) -> serde_json::Result<Payload> {
        serde_json::from_str::<N::Record>(json).map(Payload::new)
    }

    fn purpose(&self, message: &Payload) -> MessagePurpose {
        N::purpose(message.get())
    }
}

/// A running node with its timers.
struct Shell<N: Node> {
    node: N,
    /// Empty between steps.
    effects: crate::Effects<N>,
    timers: Timers<N::Timer>,
    boxes: SpareBoxes<N::Message>,
}

fn node_of<'a, N: Node>(process: &'a (dyn Process + 'static)) -> Option<&'a N> {
    let any: &dyn Any = process;
    any.downcast_ref::<Shell<N>>().map(|shell| &shell.node)
}

impl<N: Node> Shell<N> {
    /// Moves the effects of the node to `out`. Timers are set and cancelled at once, so that an input can still cancel a
    /// timer that would fire later in the same batch.
    fn erase_effects(&mut self, now: Time, out: &mut Effects) {
        for effect in self.effects.drain() {
            out.push(match effect {
                Effect::SetTimer { timer, after } => {
                    self.timers.set(timer, now + after);
                    continue;
                }
                Effect::CancelTimer(timer) => {
                    self.timers.cancel(timer);
                    continue;
                }
                // The usual effect is built in its place. The others take a copy of the largest variant.
                Effect::Send { to, message } => {
                    out.send(to, self.boxes.wrap(message));
                    continue;
                }
                Effect::Reply { handle, result } => Effect::Reply { handle, result: result.map(Reply::new) },
                Effect::Persist(record) => Effect::Persist(Payload::new(record)),
                Effect::WriteBehind(record) => Effect::WriteBehind(Payload::new(record)),
                Effect::Snapshot { state, records } => {
                    Effect::Snapshot { state, records: records.into_iter().map(Payload::new).collect() }
                }
                Effect::Trace { event, detail } => Effect::Trace { event, detail },
                Effect::NodeEvent(event) => Effect::NodeEvent(event),
                Effect::HttpCall { call, url, body, timeout } => {
                    Effect::HttpCall { call, url, body, timeout }
                }
            });
        }
    }
}

impl<N: Node> Process for Shell<N> {
    fn step(&mut self, input: Input, env: &mut Env, out: &mut Effects) {
        let input = match input {
            Input::Message { from, message } => {
                crate::Input::Message { from, message: self.boxes.take(message) }
            }
            Input::Request { handle, request } => crate::Input::Request { handle, request: unbox(request) },
            Input::HttpReply { call, outcome } => crate::Input::HttpReply { call, outcome },
            Input::Timer => {
                let Some(timer) = self.timers.pop() else { return };
                crate::Input::Timer(timer)
            }
        };
        self.node.step(input, env, &mut self.effects);
        self.erase_effects(env.now(), out);
    }

    fn timers(&self) -> usize {
        self.timers.len()
    }

    fn next_timer(&self) -> Option<(Time, &dyn Debug)> {
        let (deadline, name) = self.timers.first()?;
        Some((deadline, name))
    }

    fn status(&self) -> Status {
        self.node.status()
    }

    fn brief_status(&self) -> Status {
        self.node.brief_status()
    }

    fn inspect(&self) -> Option<ReplicaDump> {
        self.node.inspect()
    }

    fn falsify(&self, behaviour: Behaviour, message: &Payload) -> Option<Vec<Payload>> {
        Some(self.node.falsify(behaviour, message.get())?.into_iter().map(Payload::new).collect())
    }
}
