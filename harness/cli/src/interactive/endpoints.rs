//! A node's `POST /client_request` and `GET /status` endpoints. The controller serves them, so every request
//! appears in the history.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Router, middleware};
use ordalia_generator::Op;
use ordalia_history::EventType;
use ordalia_node::NodeId;
use ordalia_runner::{InteractiveCommand, InteractiveError, InteractiveResponse};
use serde_json::{Value, json};

use super::operator::{Operator, typed};
use crate::http::names_loopback;

const FORMS: &str = r#"expected {"op": "put", "key": "x", "value": 1}, "get" with a key, "cas" with "from" and "to", or {"command": "SET x 1"}"#;

type Node = State<(Arc<Operator>, NodeId)>;

pub fn router(operator: &Arc<Operator>, node: NodeId) -> Router {
    Router::new()
        .route("/client_request", post(client_request))
        .route("/status", get(status))
        .fallback(async || refusal(StatusCode::NOT_FOUND, "expected POST /client_request or GET /status"))
        .layer(middleware::from_fn(check_host))
        .with_state((Arc::clone(operator), node))
}

/// Refuses a web site that has pointed its own name at loopback (DNS rebinding).
async fn check_host(request: Request, next: Next) -> Response {
    match names_loopback(request.headers()) {
        true => next.run(request).await,
        false => {
            refusal(StatusCode::FORBIDDEN, "expected localhost or a loopback address in the Host header")
        }
    }
}

fn answer(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], format!("{body}\n")).into_response()
}

fn refusal(status: StatusCode, why: &str) -> Response {
    answer(status, &json!({"success": false, "error": why}))
}

async fn status(State((operator, node)): Node) -> Response {
    let state = operator.states().await.unwrap_or_default().into_iter().find(|state| state.node == node);
    let Some(status) = state.and_then(|state| state.status) else {
        return refusal(StatusCode::SERVICE_UNAVAILABLE, &format!("{node} is not responding"));
    };
    let mut body = json!({"node_id": node, "state": status.role, "term": status.term, "leader": status.leader, "fields": status.fields});
    match operator.remote.ask(InteractiveCommand::Inspect(node)).await {
        Ok(InteractiveResponse::Inspected(Some(inspection))) => {
            body["state_machine"] = inspection.state_machine;
            body["log_length"] = inspection.log_length.into();
        }
        Ok(_) => {}
        Err(why) => {
            return refusal(
                StatusCode::SERVICE_UNAVAILABLE,
                &format!("cannot read the data on {node}: {why}"),
            );
        }
    }
    answer(StatusCode::OK, &body)
}

async fn client_request(State((operator, node)): Node, headers: HeaderMap, body: Bytes) -> Response {
    if headers.contains_key(header::ORIGIN) {
        return refusal(StatusCode::FORBIDDEN, "requests from web pages are not allowed");
    }
    let Some(op) = serde_json::from_slice(&body).ok().and_then(|body| operation(&body)) else {
        return refusal(StatusCode::BAD_REQUEST, FORMS);
    };
    let command = match operator.command(node, op) {
        Ok(command) => command,
        Err(why) => return refusal(StatusCode::BAD_REQUEST, &why),
    };
    let event = match operator.remote.ask(command).await {
        Ok(InteractiveResponse::Completed(event)) => event,
        Err(InteractiveError::Impossible(why)) => return refusal(StatusCode::BAD_REQUEST, &why),
        other => {
            let why = other.err().map(|error| error.to_string()).unwrap_or_default();
            return refusal(StatusCode::SERVICE_UNAVAILABLE, &why);
        }
    };
    let is_refusal = event.is_response();
    let why = event.error.map(|error| error.to_string()).unwrap_or_default();
    match event.kind {
        EventType::Ok => {
            answer(StatusCode::OK, &json!({"success": true, "key": event.key, "value": event.value}))
        }
        EventType::Fail if is_refusal => refusal(StatusCode::CONFLICT, &why),
        EventType::Fail => refusal(StatusCode::SERVICE_UNAVAILABLE, &why),
        _ => refusal(StatusCode::GATEWAY_TIMEOUT, &format!("it may or may not take effect: {why}")),
    }
}

fn operation(body: &Value) -> Option<Op> {
    let named = ["op", "operation", "command", "type", "action"].into_iter().find_map(|name| body.get(name));
    if let Some(inner) = named.filter(|inner| inner.is_object()) {
        return operation(inner);
    }
    let implied = if body.as_object()?.len() > 1 { "put" } else { "get" };
    let line = named.map_or(Some(implied), Value::as_str)?.trim();
    let (verb, rest) = line.split_once(' ').map_or((line, ""), |(verb, rest)| (verb, rest.trim_start()));
    let mut words = rest
        .splitn(2, [' ', '='])
        .map(|word| word.trim_start_matches([' ', '=']))
        .filter(|word| !word.is_empty());
    let verb = verb.to_lowercase();
    let key = words.next().or(body["key"].as_str())?;
    let (f, value) = match (verb.as_str(), words.next()) {
        ("get" | "read", None) => ("read", Value::Null),
        ("put" | "set" | "write", rest) => ("write", rest.map(typed).or(body.get("value").cloned())?),
        ("cas", Some(rest)) => {
            ("cas", rest.split_once(' ').map(|(from, to)| json!([typed(from), typed(to)]))?)
        }
        ("cas", None) => ("cas", json!([body.get("from")?, body.get("to")?])),
        _ => return None,
    };
    Some(Op { f, key: Some(key.into()), value })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_has_several_forms() {
        let write = json!({"operation": "PUT", "key": "x", "value": 1});
        for body in
            [json!({"command": write}), write, json!({"command": "SET x 1"}), json!({"key": "x", "value": 1})]
        {
            assert_eq!(
                operation(&body),
                Some(Op { f: "write", key: Some("x".into()), value: 1.into() }),
                "{body}"
            );
        }
        assert_eq!(operation(&json!({"op": "put", "key": "x"})), None);
    }
}
