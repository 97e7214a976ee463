//! A running program that prints one response line per request line.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, Command};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use ordalia_history::Value;
use ordalia_runner::target::TargetError;
use ordalia_store::record::Program;

use super::protocol::{ReadyMessage, Request, Response, VERSION, check_version};
use crate::big_integers::wrap;
use crate::{excerpt, lock};

/// The timeout for the `ready` message. It is generous because commands such as `go run` compile the program first.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// How long to wait for a failed program's remaining standard error.
const STDERR_GRACE: Duration = Duration::from_secs(2);

/// How often to check for Ctrl-C while waiting for a response.
const INTERRUPT_PERIOD: Duration = Duration::from_millis(100);

/// The maximum response size, in bytes.
const MAX_LINE_BYTES: u64 = 1 << 30;

/// The number of trailing bytes of standard error to keep.
const STDERR_TAIL_BYTES: usize = 6_000;

/// A connection to a running program. Dropping it kills the program and its children. Errors name the program and
/// include the tail of its standard error.
pub(super) struct Channel {
    /// The program's role and command, used as a prefix in error messages.
    name: String,
    child: Child,
    /// The program's standard input and output. This is a socket because pipes do not support timeouts.
    stream: BufReader<UnixStream>,
    stderr_tail: Arc<Mutex<Vec<u8>>>,
    /// Disconnects when standard error reaches EOF.
    stderr_closed: Receiver<()>,
    line: String,
}

impl Channel {
    /// Starts a program and reads its `ready` message. `role` names it in error messages, as in `model`.
    pub fn start(role: &str, program: &Program) -> Result<(Self, ReadyMessage), TargetError> {
        let name = format!("the {role} `{program}`");
        let mut channel = Self::spawn(name.clone(), program)
            .map_err(|error| TargetError::caused(format!("cannot start {name}: {error}"), error))?;
        let expected = format!(r#"{{"type": "ready", "version": {VERSION}}} first"#);
        channel.receive(&expected, START_TIMEOUT)?;
        let first: Value = serde_json::from_str(&channel.line).unwrap_or_default();
        if first["type"] == "ready" {
            check_version(&first["version"]).map_err(|why| channel.fail(&why))?;
        }
        let ready = channel.parse(&expected, |response| match response {
            Response::Ready(ready) => Some(ready),
            _ => None,
        })?;
        Ok((channel, ready))
    }

    fn spawn(name: String, program: &Program) -> io::Result<Self> {
        let (executable, arguments) = program.words.split_first().ok_or(ErrorKind::InvalidInput)?;
        let (ours, theirs) = UnixStream::pair()?;
        let mut command = Command::new(executable);
        command.args(arguments).current_dir(&program.directory).process_group(0);
        command.stdin(OwnedFd::from(theirs.try_clone()?)).stdout(OwnedFd::from(theirs));
        let mut child = command.stderr(std::process::Stdio::piped()).spawn()?;
        let stderr = child.stderr.take();
        let (ended, stderr_closed) = channel();
        let stream = BufReader::new(ours);
        let line = String::new();
        let channel = Self { name, child, stream, stderr_tail: Arc::default(), stderr_closed, line };
        let stderr_tail = Arc::clone(&channel.stderr_tail);
        std::thread::Builder::new().spawn(move || {
            if let Some(stderr) = stderr {
                keep_tail(stderr, &stderr_tail);
            }
            drop::<std::sync::mpsc::Sender<()>>(ended);
        })?;
        Ok(channel)
    }

    /// Sends a request and converts the response with `take`. `expected` is the expected response type.
    pub fn request<T>(
        &mut self,
        request: &Request<'_>,
        (expected, limit): (&str, Duration),
        take: fn(Response) -> Option<T>,
    ) -> Result<T, TargetError> {
        let expected = format!("a response of type {expected:?}");
        let mut line = serde_json::to_vec(request).map_err(TargetError::other)?;
        line.push(b'\n');
        let mut socket = self.stream.get_ref();
        let sent = socket.set_write_timeout(nonzero_timeout(limit)).and_then(|()| socket.write_all(&line));
        sent.map_err(|error| self.io_failure(&error, &expected, limit))?;
        self.receive(&expected, limit)?;
        self.parse(&expected, take)
    }

    fn receive(&mut self, expected: &str, limit: Duration) -> Result<(), TargetError> {
        self.read_line(limit).map_err(|error| self.io_failure(&error, expected, limit))
    }

    fn read_line(&mut self, limit: Duration) -> io::Result<()> {
        let started_at = Instant::now();
        let mut bytes = Vec::new();
        while bytes.last() != Some(&b'\n') {
            let remaining = limit.checked_sub(started_at.elapsed()).ok_or(ErrorKind::TimedOut)?;
            if ordalia_checker::is_shutting_down() {
                self.signal(Signal::SIGKILL);
                return Err(io::Error::other("it was interrupted"));
            }
            self.stream.get_ref().set_read_timeout(nonzero_timeout(remaining.min(INTERRUPT_PERIOD)))?;
            let arrived = match self.stream.fill_buf() {
                Ok([]) => return Err(ErrorKind::UnexpectedEof.into()),
                Err(error) if matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::WouldBlock) => {
                    continue;
                }
                arrived => arrived?,
            };
            let length = memchr::memchr(b'\n', arrived).map_or(arrived.len(), |end| end + 1);
            bytes.extend_from_slice(&arrived[..length]);
            self.stream.consume(length);
            if bytes.len() as u64 > MAX_LINE_BYTES {
                return Err(io::Error::other("a line is longer than 1 GB"));
            }
        }
        self.line = String::from_utf8(bytes).map_err(|_| io::Error::other("a line is not UTF-8"))?;
        Ok(())
    }

    fn parse<T>(&mut self, expected: &str, take: fn(Response) -> Option<T>) -> Result<T, TargetError> {
        let detail = match serde_json::from_str(&wrap(&self.line)).map(take) {
            Ok(Some(taken)) => return Ok(taken),
            Err(error) if error.is_data() => format!(" ({error})"),
            _ => String::new(),
        };
        Err(self.fail(&format!("expected {expected}, but it printed {}{detail}", excerpt(&self.line))))
    }

    fn io_failure(&mut self, error: &io::Error, expected: &str, limit: Duration) -> TargetError {
        let what = match error.kind() {
            ErrorKind::WouldBlock | ErrorKind::TimedOut => {
                // SIGQUIT makes Go, the JVM and Ordalia's Python package print a stack trace.
                self.signal(Signal::SIGQUIT);
                format!(
                    "it printed nothing within {limit:?}; it is either hanging or not flushing its \
                     output"
                )
            }
            ErrorKind::UnexpectedEof | ErrorKind::BrokenPipe | ErrorKind::ConnectionReset => {
                "it exited".to_owned()
            }
            _ => error.to_string(),
        };
        let _ = self.stderr_closed.recv_timeout(STDERR_GRACE);
        self.fail(&format!("expected {expected}, but {what}"))
    }

    /// Terminates the program and returns an error message that describes its failure.
    pub fn fail(&mut self, why: &str) -> TargetError {
        self.signal(Signal::SIGKILL);
        let _ = self.stderr_closed.recv_timeout(STDERR_GRACE);
        TargetError::Protocol(format!(
            "{}: {why}{}",
            self.name,
            indented(&String::from_utf8_lossy(&lock(&self.stderr_tail)))
        ))
    }

    /// Signals the program's process group. The child is not reaped until drop, so its PID cannot have been reused.
    fn signal(&self, signal: Signal) {
        let _ = killpg(Pid::from_raw(self.child.id().cast_signed()), signal);
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        self.signal(Signal::SIGKILL);
        let _ = self.child.wait();
    }
}

/// Indents each line of `text`, for appending to an error message.
pub(super) fn indented(text: &str) -> String {
    text.trim_end().lines().flat_map(|line| ["\n    ", line]).collect()
}

/// Clamps a timeout to at least 1 ms, because sockets reject a zero timeout.
fn nonzero_timeout(limit: Duration) -> Option<Duration> {
    Some(limit.max(Duration::from_millis(1)))
}

fn keep_tail(mut stderr: ChildStderr, tail: &Mutex<Vec<u8>>) {
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = stderr.read(&mut buffer) {
        let mut tail = lock(tail);
        tail.extend_from_slice(&buffer[..length]);
        let excess = tail.len().saturating_sub(STDERR_TAIL_BYTES);
        tail.drain(..excess);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READY: &str = r#"echo '{"type": "ready", "version": 1}'"#;

    fn error_of(script: &str) -> String {
        let program =
            Program { words: ["sh", "-c", script].map(str::to_owned).into(), directory: ".".into() };
        let send = |(mut channel, _): (Channel, ReadyMessage)| {
            channel.request(
                &Request::Next { count: 1 },
                ("next_ok", Duration::from_millis(300)),
                |response| matches!(response, Response::NextOk { .. }).then_some(()),
            )
        };
        let error = Channel::start("workload", &program).and_then(send).unwrap_err().to_string();
        error.split_once("`: ").unwrap().1.to_owned()
    }

    #[test]
    fn protocol_violations_have_specific_errors() {
        let first = r#"expected {"type": "ready", "version": 1} first, but"#;
        assert_eq!(error_of("echo oh no >&2"), format!("{first} it exited\n    oh no"));
        assert_eq!(error_of("echo hello; read line"), format!("{first} it printed hello"));
        let other_version = error_of(r#"echo '{"type": "ready", "version": 2, "new": 1}'; read line"#);
        assert_eq!(other_version, r#"expected protocol "version": 1, found 2"#);
        assert!(
            error_of(&format!("{READY}; read one; read two")).contains("it printed nothing within 300ms")
        );
    }

    #[test]
    fn wrong_response_type_or_unknown_field_is_rejected() {
        let of_other_type =
            error_of(&format!(r#"{READY}; echo '{{"type": "start_ok"}}'; read one; read two"#));
        assert!(of_other_type.ends_with(r#"but it printed {"type": "start_ok"}"#), "{of_other_type}");
        let misspelt =
            error_of(&format!(r#"{READY}; echo '{{"type": "next_ok", "ops": []}}'; read one; read two"#));
        assert!(misspelt.contains("unknown field `ops`"), "{misspelt}");
    }
}
