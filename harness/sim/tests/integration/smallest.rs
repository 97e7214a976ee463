//! The smallest node: its types, `start` and `step`.

use std::time::Duration;

use ordalia_generator::unsupported;
use ordalia_history::EventType;
use ordalia_nemesis::Schedule;
use ordalia_node::{Body, Effects, Env, ErrorCode, Input, Node, NodeConfig, RecoveredState, StartError};
use ordalia_sim::{RecordingOptions, SimSettings, simulate};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::toy::Writes;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Write,
}

#[derive(Debug)]
struct SmallestNode;

impl Node for SmallestNode {
    type Message = ();
    type Record = ();
    type Timer = ();
    type Request = Request;
    type Reply = Request;

    fn start(
        _: &NodeConfig,
        _: RecoveredState<()>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Ok(Self)
    }

    fn step(&mut self, input: Input<Self>, _: &mut Env, out: &mut Effects<Self>) {
        if let Input::Request { handle, request } = input {
            out.reply(handle, Ok(request));
        }
    }
}

#[test]
fn a_node_that_declares_nothing_serves_the_requests_that_it_can_parse() {
    assert_eq!(unsupported(&["write"], SmallestNode::INFO.supports), None);
    let mut settings = SimSettings::under(Schedule::empty(3));
    settings.plan.time_limit = Some(Duration::from_secs(1));
    let run = simulate::<SmallestNode>(&settings, &Writes, RecordingOptions::default());
    let count = |kind| run.events.iter().filter(|event| event.kind == kind).count();
    assert!(count(EventType::Ok) > 50 && count(EventType::Ok) == count(EventType::Invoke));
    assert_eq!(run.info.heal.unwrap().problems, [""; 0]);
}

#[test]
fn a_node_that_declares_nothing_refuses_other_requests() {
    let refusal = SmallestNode::INFO.read::<Request>(&Body::new(&json!({"type": "read"}))).unwrap_err();
    assert_eq!(refusal.code, ErrorCode::MalformedRequest);
    assert!(refusal.text.contains("expected `write`"), "{refusal}");
}
