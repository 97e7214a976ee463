//! The HTTP API. Only status 504 leaves the outcome of a request unknown.

use crate::participant::{Reply, Step};
use crate::router::Session;
use crate::rpc::{UNKNOWN, read_line};
use crate::state::ABSENT;
use crate::{Node, json};
use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;

/// Returns the first line and the body of a request or response.
pub fn read_message(stream: &mut impl BufRead) -> io::Result<(String, String)> {
    let first = read_line(stream)?;
    let mut length = 0;
    while let Some((name, value)) = read_line(stream)?.split_once(':') {
        if name.eq_ignore_ascii_case("content-length") {
            length = value.trim().parse().map_err(io::Error::other)?;
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body)?;
    // Tabs and newlines separate fields and records, in the log and between nodes.
    Ok((first, String::from_utf8_lossy(&body).replace(['\t', '\n'], "")))
}

pub fn write_message(stream: &mut TcpStream, first: &str, body: &str) -> io::Result<()> {
    stream.write_all(format!("{first}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes())
}

/// Serves one client connection until it closes.
pub fn serve(node: &Node, stream: TcpStream) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut session = Session { id: node.state().new_id(), sequence: 0 };
    loop {
        let (request, body) = read_message(&mut stream)?;
        let reply = respond(node, &mut session, &request, &body);
        let status = status_of(&reply);
        let body = reply.unwrap_or_else(|error| format!("{error:?}"));
        write_message(stream.get_mut(), &format!("HTTP/1.1 {status}"), &body)?;
    }
}

fn status_of(reply: &Reply) -> &'static str {
    match reply.as_ref().map_err(String::as_str) {
        Ok(_) => "200 OK",
        Err("malformed") => "400 Bad Request",
        Err("absent") => "404 Not Found",
        Err("locked") => "409 Conflict",
        Err("mismatch") => "412 Precondition Failed",
        Err(UNKNOWN) => "504 Gateway Timeout",
        Err(_) => "503 Service Unavailable",
    }
}

fn respond(node: &Node, session: &mut Session, request: &str, body: &str) -> Reply {
    let words: Vec<&str> = request.split([' ', '/']).filter(|word| !word.is_empty()).collect();
    match words[..] {
        ["GET", "kv", key, ..] => {
            Some(node.cached_read(key)?).filter(|value| value != ABSENT).ok_or("absent".into())
        }
        ["PUT", "kv", key, ..] => node.transact(session, &[["w", key, body]]),
        ["DELETE", "kv", key, ..] => node.transact(session, &[["w", key, ABSENT]]),
        ["POST", "cas", key, ..] => node.transact(session, &[["cas", key, body]]),
        ["POST", "txn", ..] => {
            let steps: Option<Vec<Step>> = json::items(body).into_iter().map(parse_step).collect();
            node.transact(session, &steps.ok_or("malformed")?)
        }
        ["POST", "admin", "move", ..] => node.move_shard(),
        ["GET", "status", ..] => Ok(format!(r#"{{"moves":{}}}"#, node.state().moves_started)),
        _ => Err("malformed".into()),
    }
}

fn parse_step(text: &str) -> Option<Step<'_>> {
    let [kind, key, argument] = json::items(text)[..] else { return None };
    Some([json::unquote(kind), json::unquote(key), argument])
}
