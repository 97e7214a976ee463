//! An `exec` client for Ordalia, which translates its requests, including transactions, to the HTTP API.

use crate::{http, json, rpc};
use std::io::{self, BufReader};
use std::net::TcpStream;

// Maelstrom's error codes. Only `CRASH` leaves the outcome of a request unknown.
const NOT_SUPPORTED: u8 = 10;
const UNAVAILABLE: u8 = 11;
const CRASH: u8 = 13;
const KEY_DOES_NOT_EXIST: u8 = 20;
const PRECONDITION_FAILED: u8 = 22;
const TRANSACTION_CONFLICT: u8 = 30;

/// An error code and its explanation.
type Failure = (u8, String);

struct Client<'a> {
    address: &'a str,
    idle: Option<BufReader<TcpStream>>,
}

pub fn run(address: &str) {
    let mut client = Client { address, idle: None };
    println!(r#"{{"type":"ready"}}"#);
    for request in io::stdin().lines().map_while(Result::ok) {
        let kind = json::unquote(json::field(&request, "type"));
        match client.perform(kind, &request) {
            Ok(fields) => println!(r#"{{"type":"{kind}_ok"{fields}}}"#),
            Err((code, text)) => println!(r#"{{"type":"error","code":{code},"text":{text:?}}}"#),
        }
    }
}

impl Client<'_> {
    /// Returns the additional fields of the response.
    fn perform(&mut self, kind: &str, request: &str) -> Result<String, Failure> {
        let field = |name| json::field(request, name);
        let key = json::unquote(field("key"));
        match kind {
            "read" => return Ok(format!(r#","value":{}"#, self.send(&format!("GET /kv/{key}"), "")?)),
            "txn" => return self.transact(field("txn")),
            "write" => self.send(&format!("PUT /kv/{key}"), field("value"))?,
            "delete" => self.send(&format!("DELETE /kv/{key}"), "")?,
            "cas" => {
                self.send(&format!("POST /cas/{key}"), &format!("[{},{}]", field("from"), field("to")))?
            }
            _ => return Err((NOT_SUPPORTED, "not supported".into())),
        };
        Ok(String::new())
    }

    /// Returns the `txn` field of the response: the steps, with the values that were read.
    fn transact(&mut self, steps: &str) -> Result<String, Failure> {
        let results = self.send("POST /txn", steps)?;
        let (steps, results) = (json::items(steps), json::items(&results));
        if steps.len() != results.len() {
            return Err((CRASH, "wrong number of results".into()));
        }
        let completed = steps.into_iter().zip(results).map(|(step, result)| match json::items(step)[..] {
            [r#""r""#, key, _] => format!(r#"["r",{key},{result}]"#),
            _ => step.into(),
        });
        Ok(format!(r#","txn":[{}]"#, completed.collect::<Vec<_>>().join(",")))
    }

    fn connection(&mut self) -> io::Result<BufReader<TcpStream>> {
        match self.idle.take() {
            Some(stream) if rpc::is_open(stream.get_ref()) => Ok(stream),
            _ => TcpStream::connect(self.address).map(BufReader::new),
        }
    }

    /// Sends a request once, and returns the body of a successful response.
    fn send(&mut self, request: &str, body: &str) -> Result<String, Failure> {
        let mut stream = self.connection().map_err(|error| (UNAVAILABLE, error.to_string()))?;
        let (status, body) = http::write_message(stream.get_mut(), &format!("{request} HTTP/1.1"), body)
            .and_then(|()| http::read_message(&mut stream))
            .map_err(|error| (CRASH, error.to_string()))?;
        self.idle = Some(stream);
        let code = match status.split(' ').nth(1) {
            Some("200") if !body.is_empty() => return Ok(body),
            Some("404") => KEY_DOES_NOT_EXIST,
            Some("409") => TRANSACTION_CONFLICT,
            Some("412") => PRECONDITION_FAILED,
            Some("503") => UNAVAILABLE,
            _ => CRASH,
        };
        Err((code, json::unquote(&body).into()))
    }
}
