//! Sends Maelstrom requests as JSON lines, either to a node over TCP or to a client program (`exec`).

use std::io::{self, ErrorKind};
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::{Body, ErrorCode, ErrorReply, Value};
use ordalia_runner::placement::LaunchSpec;
use ordalia_runner::target::{BoxedFuture, STATELESS_REQUESTS};
use ordalia_store::record::{CLIENT_ASSERTION, CLIENT_CONNECTION, CLIENT_EXCEPTION, CLIENT_LOG, Programs};
use serde::Deserialize;
use serde_json::json;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::time::timeout;

use super::call::{Call, Connection, Outcome, refused};
use super::spec::{ClientKey, Connector, Credentials, Endpoint, ProtocolSpec, Requests, boxed};
use crate::big_integers::wrap;
use crate::error::{ProtocolError, impossible, malformed};
use crate::excerpt;
use crate::lines::{line, output_line};
use crate::process::Process;
use crate::socket::{connect, is_quiet};

pub(super) const MAELSTROM: ProtocolSpec = ProtocolSpec {
    requests: Requests::Forwarded { default: &["read", "write", "cas"] },
    // With `stdio`, requests go through the hub in `crate::stdio` instead of the connector.
    keys: &[ClientKey::Stdio],
    credentials: Credentials::Unsupported,
    connector: Connector::Network(|endpoint| boxed(MaelstromConnection::connect(endpoint))),
    status: None,
    set_up: None,
};

pub(super) const EXEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Forwarded { default: &["read", "write", "cas"] },
    keys: &[],
    credentials: Credentials::Unsupported,
    connector: Connector::Program,
    status: None,
    set_up: None,
};

/// How long a client program may take to print its `ready` message.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// How long to wait for a late response, which is just long enough to read one that has already been printed.
const LATE_RESPONSE_TIMEOUT: Duration = Duration::from_millis(1);

/// Request types, each with the field that its response must contain.
const REQUIRED_FIELDS: [(&str, &str); 6] = [
    (Programs::REQUEST, "result"),
    ("effects", "values"),
    ("generate", "id"),
    ("read_lease", "exists"),
    ("send", "offset"),
    ("txn", "txn"),
];

/// An error response, whose code may be any integer.
#[derive(Deserialize)]
struct MaelstromError {
    code: i64,
    #[serde(default)]
    text: String,
}

impl MaelstromError {
    /// Codes from this one up are the program's own, whatever they mean to built-in nodes.
    const FIRST_CUSTOM_CODE: u32 = 1_000;

    fn into_reply(self) -> Reply {
        match u32::try_from(self.code) {
            Ok(code @ ..Self::FIRST_CUSTOM_CODE) => refused(code.into(), self.text),
            Ok(code) => refused(ErrorCode::Other(code), self.text),
            Err(_) => refused(ErrorCode::Crash, format!("error {}: {}", self.code, self.text)),
        }
    }
}

/// Parses the response body for a request of this type. The error describes what was expected.
pub(crate) fn parse_maelstrom_reply(kind: &str, body: &Value) -> Result<Reply, String> {
    let missing =
        REQUIRED_FIELDS.iter().find(|(request, field)| *request == kind && body.get(field).is_none());
    match Body::deserialize(body) {
        // Treat a missing code as a timeout. That code is 0, and Maelstrom's Go library omits zero values.
        Ok(body) if body.kind() == "error" && body.get("code").is_none() => {
            Ok(refused(ErrorCode::Timeout, "an error without a code".to_owned()))
        }
        Ok(body) if body.kind() == "error" => body
            .read::<MaelstromError>()
            .map(MaelstromError::into_reply)
            .map_err(|_| "expected an error with a numeric \"code\" and a \"text\"".to_owned()),
        Ok(body) if body.kind().strip_suffix("_ok") == Some(kind) => missing
            .map_or(Ok(Reply::Response(body)), |(_, field)| Err(format!("expected {field:?} in {kind}_ok"))),
        _ => Err(format!("expected a response of type \"{kind}_ok\" or \"error\"")),
    }
}

/// Parses a client program's response. Nodes may omit an empty read result, as Maelstrom's Go library does, but
/// client programs may not, because a forgotten field would look like data loss.
fn parse_client_reply(kind: &str, body: &Value) -> Result<Reply, String> {
    let has_result = body.get("value").or(body.get("messages")).is_some();
    match parse_maelstrom_reply(kind, body)? {
        Reply::Response(_) if kind == "read" && !has_result => {
            Err("expected \"value\" in read_ok".to_owned())
        }
        Reply::Refused(refusal) if body.get("cause").is_some() => {
            caused_by_exception(refusal, &body["cause"])
        }
        reply => Ok(reply),
    }
}

/// Converts an error that the client program raised itself, as opposed to one that the system under test returned.
fn caused_by_exception(refusal: ErrorReply, cause: &Value) -> Result<Reply, String> {
    let kind = match cause.as_str() {
        Some("assertion") => CLIENT_ASSERTION,
        Some("connection") => CLIENT_CONNECTION,
        Some("exception") => CLIENT_EXCEPTION,
        _ => {
            return Err(
                "expected \"assertion\", \"connection\" or \"exception\" as the \"cause\" of an error"
                    .to_owned(),
            );
        }
    };
    let error = OpError::with_text(kind, refusal.text);
    Ok(if refusal.code.is_definite() { Reply::NotSent(error) } else { Reply::Lost(error) })
}

/// A TCP connection to a node that speaks the Maelstrom protocol.
struct MaelstromConnection {
    stream: BufReader<TcpStream>,
    name: String,
    sent: u64,
}

impl MaelstromConnection {
    async fn connect(endpoint: Endpoint<'_>) -> io::Result<Self> {
        let stream = connect(endpoint.address()).await?;
        Ok(Self { stream, name: endpoint.client_name.to_owned(), sent: 0 })
    }
}

impl Connection for MaelstromConnection {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { is_quiet(&self.stream) })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            self.sent += 1;
            let mut message =
                json!({"src": self.name, "dest": call.member.environment.node, "body": call.request});
            message["body"]["msg_id"] = self.sent.into();
            self.stream.write_all(format!("{message}\n").as_bytes()).await?;
            let text = line(&mut self.stream).await?;
            let body = &serde_json::from_str::<Value>(&wrap(&text)).unwrap_or_default()["body"];
            let reply = match body["in_reply_to"] == self.sent {
                true => parse_maelstrom_reply(call.request.kind(), body),
                false => Err(format!("expected a message whose body has \"in_reply_to\": {}", self.sent)),
            };
            reply.map(Outcome::Reply).map_err(|why| malformed(format!("{why}, found {}", excerpt(&text))))
        })
    }
}

/// A running client program. Responses carry no ID, so after a timeout it gets no further request until it has printed the
/// late response.
pub(super) struct ClientProgram {
    process: Process,
    input: Sender,
    output: BufReader<Receiver>,
    lines: u64,
    /// The type of the stateless request that the program has received but not answered.
    unanswered: Option<&'static str>,
}

impl ClientProgram {
    pub async fn start(spec: LaunchSpec) -> io::Result<Self> {
        let spec = LaunchSpec { log_file: spec.log_file.with_file_name(CLIENT_LOG), ..spec };
        let (process, input, output) =
            Process::start(spec).await.map_err(|error| impossible(format!("the client: {error}")))?;
        let mut exec = Self { process, input, output: BufReader::new(output), lines: 1, unanswered: None };
        let found = match timeout(START_TIMEOUT, output_line(&mut exec.output)).await {
            Ok(Ok(first)) => match serde_json::from_str::<Value>(&first).unwrap_or_default() {
                ready if ready["type"] == "ready" => {
                    // The version is optional, because client programs predate protocol versioning.
                    let version = ready.get("version").map_or(Ok(()), crate::programs::check_version);
                    return version.map(|()| exec).map_err(|why| impossible(format!("the client: {why}")));
                }
                _ => format!("it printed {}", excerpt(&first)),
            },
            Ok(Err(_)) => "it exited".to_owned(),
            Err(_) => format!(
                "it printed nothing within {START_TIMEOUT:?}; either it is slow to start, or it does not flush its output"
            ),
        };
        let log = exec.process.log_tail().await;
        Err(impossible(format!(
            "the client must print {{\"type\": \"ready\"}} first, before it connects, but {found}{log}"
        )))
    }

    /// Returns false if the program still owes a response, or has printed something else instead.
    async fn discard_late_response(&mut self) -> bool {
        let Some(kind) = self.unanswered.take() else { return true };
        matches!(timeout(LATE_RESPONSE_TIMEOUT, self.response(kind)).await, Ok(Ok(_)))
    }

    fn has_unread_output(&self) -> bool {
        !self.output.buffer().is_empty() || matches!(self.output.get_ref().try_read(&mut [0]), Ok(1..))
    }
}

impl Connection for ClientProgram {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { self.discard_late_response().await && self.process.is_alive() })
    }

    fn awaits_late_response(&self) -> bool {
        self.unanswered.is_some()
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move { self.exchange(call.request).await.map(Outcome::Reply) })
    }
}

impl ClientProgram {
    /// Sends a request and reads its response.
    pub async fn exchange(&mut self, request: &Body) -> io::Result<Reply> {
        self.lines += 1;
        if self.has_unread_output() {
            return Err(malformed(format!(
                "the client printed line {} without a request; expected one line per request",
                self.lines
            )));
        }
        let line = format!("{request}\n");
        self.input.write_all(line.as_bytes()).await.map_err(|_| ProtocolError::ClientEnded)?;
        self.unanswered = STATELESS_REQUESTS.into_iter().find(|kind| *kind == request.kind());
        let reply = self.response(request.kind()).await;
        self.unanswered = None;
        reply
    }

    /// Reads the response to a request of this type.
    async fn response(&mut self, kind: &str) -> io::Result<Reply> {
        let text = output_line(&mut self.output).await.map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => ProtocolError::ClientEnded.into(),
            _ => error,
        })?;
        let reply = parse_client_reply(kind, &serde_json::from_str(&wrap(&text)).unwrap_or_default());
        reply.map_err(|why| {
            malformed(format!("line {} of the client's output: {why}, found {}", self.lines, excerpt(&text)))
        })
    }
}

#[cfg(test)]
mod tests {
    use ordalia_runner::target::Client;
    use tokio::io::AsyncBufReadExt;
    use tokio::net::unix::pipe::OpenOptions;

    use super::*;
    use crate::clients::NodeClient;
    use crate::clients::testing::{NODE, TIMEOUT, deployment, summary};

    /// Responds with the number of requests that it has received. For the key `slow`, it first waits for a line from the
    /// `gate`, prints that instead, and reports this to `done`.
    const PROGRAM: &str = r#"exec 3> done
        echo '{"type": "ready"}'
        while read -r request; do
            count=$((count + 1))
            case $request in
                *slow*) read -r late < gate; echo "$late"; echo >&3 ;;
                *) echo '{"type": "read_ok", "value": '$count'}' ;;
            esac
        done"#;

    /// Lets a request time out, and the program print `late` if that is given. Returns the response to the next request.
    async fn response_after_timeout(kind: &str, late: Option<&str>, is_stopped: bool) -> String {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        std::fs::write(path("program"), format!("cd {:?}\n{PROGRAM}", directory.path())).unwrap();
        assert!(
            std::process::Command::new("mkfifo")
                .args([path("gate"), path("done")])
                .status()
                .unwrap()
                .success()
        );
        let mut gate = OpenOptions::new().read_write(true).open_sender(path("gate")).unwrap();
        let mut done = BufReader::new(OpenOptions::new().open_receiver(path("done")).unwrap());
        let file = "protocol = 'exec'\ncommand = 'sh {directory}/program'";
        let mut client =
            NodeClient::new(&deployment(file, ([127, 0, 0, 1], 0).into(), directory.path()), NODE, "c1");

        let read = Body::new(&json!({"type": "read", "key": "k"}));
        assert_eq!(summary(&client.call(&read, TIMEOUT).await), "1");
        let slow = Body::new(&json!({"type": kind, "key": "slow"}));
        assert!(matches!(client.call(&slow, Duration::from_millis(1)).await, Reply::Lost(_)));
        if is_stopped {
            client.stop_if_stuck().await;
        }
        if let Some(late) = late {
            gate.write_all(format!("{late}\n").as_bytes()).await.unwrap();
            // This also returns if the program has been killed.
            done.read_line(&mut String::new()).await.unwrap();
        }
        summary(&client.call(&read, TIMEOUT).await)
    }

    const LATE_READ: &str = r#"{"type": "read_ok", "value": "late"}"#;

    #[tokio::test]
    async fn a_program_that_responds_late_is_kept_and_its_response_is_discarded() {
        assert_eq!(response_after_timeout("read", Some(LATE_READ), false).await, "3");
    }

    #[tokio::test]
    async fn a_program_that_still_owes_a_response_is_replaced() {
        assert_eq!(response_after_timeout("read", None, false).await, "1");
        assert_eq!(response_after_timeout("read", Some("a stray line"), false).await, "1");
        assert_eq!(response_after_timeout("read", Some(LATE_READ), true).await, "1");
    }

    #[tokio::test]
    async fn a_program_that_may_get_a_lock_after_the_timeout_is_replaced() {
        assert_eq!(response_after_timeout("acquire", Some(r#"{"type": "acquire_ok"}"#), false).await, "1");
    }

    #[test]
    fn only_maelstroms_own_error_codes_are_definite() {
        let is_definite = |code: &i64| {
            let reply = parse_client_reply("write", &json!({"type": "error", "code": code})).unwrap();
            reply.refusal().unwrap().is_definite()
        };
        let definite = Vec::from_iter((-1..2_000).chain([1 << 32 | 11]).filter(is_definite));
        assert_eq!(definite, [1, 10, 11, 12, 14, 20, 21, 22, 30]);
    }
}
