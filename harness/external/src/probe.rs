//! Probes a node to determine whether it is ready, healthy or the leader.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ordalia_runner::placement::{RESTART_MARK, copy_log};
use ordalia_runner::target::TargetError;
use thiserror::Error;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::clients::{Http, RawResponse, Redis, contains, prober};
use crate::deployment::{Deployment, Member};
use crate::error::ProtocolError;
use crate::file::Probe;
use crate::{excerpt, plain};

/// The timeout for `command` probes, which have to start a program.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(5);

/// A node's response to a probe.
pub(crate) struct ProbeResponse {
    pub passes: bool,
    /// The response, or the part of it that the probe selects.
    pub text: String,
    /// The complete response.
    pub full_text: String,
    /// Whether the response was successful and contained the selected part.
    pub has_value: bool,
}

/// Why a probe received no response.
#[derive(Debug, Error)]
pub(crate) enum ProbeError {
    #[error("tcp: expected an address such as {{listen}}, found {0:?}")]
    Address(String),
    #[error("no response within {0:?}")]
    Timeout(Duration),
    #[error("the client program did not respond within {0:?}; its errors are in the node's clients.log")]
    ClientTimeout(Duration),
    #[error("{0}: {1}")]
    Io(SocketAddr, #[source] io::Error),
}

impl From<ProbeError> for TargetError {
    fn from(error: ProbeError) -> Self {
        match error {
            ProbeError::Timeout(time_limit) => Self::Timeout(time_limit),
            error => Self::other(error),
        }
    }
}

impl Deployment {
    /// Returns whether the node passes any probe that queries it directly. Probes that run a program, read a log or
    /// connect to another address are skipped.
    pub async fn answers_probes(&self, member: &Member, time_limit: Duration) -> bool {
        let queries_node =
            |probe: &&Probe| probe.http.is_some() || probe.redis.is_some() || probe.send.is_some();
        for probe in
            self.probes_of(member).into_iter().filter(queries_node).filter(|probe| probe.tcp.is_none())
        {
            // Require a non-empty response to a `send` probe, because a tunnel or port forwarder accepts the string and
            // disconnects even if the node behind it is down.
            let is_response = |probe_response: ProbeResponse| {
                probe_response.passes && (probe.send.is_none() || !probe_response.text.trim().is_empty())
            };
            if self.probe(member, probe, time_limit).await.is_ok_and(is_response) {
                return true;
            }
        }
        false
    }

    /// Returns whether any of the node's probes times out.
    pub async fn ignores_probes(&self, member: &Member, time_limit: Duration) -> bool {
        // Skip `client` probes, because a timeout there may be the client program's fault rather than the node's.
        for probe in self.probes_of(member).into_iter().filter(|probe| probe.client.is_none()) {
            if matches!(self.probe(member, probe, time_limit).await, Err(ProbeError::Timeout(_))) {
                return true;
            }
        }
        false
    }

    fn probes_of<'a>(&'a self, member: &'a Member) -> Vec<&'a Probe> {
        let leader = self.file.leader_probe(&member.role);
        member.role.ready.iter().chain(&member.role.healthy).chain(leader).collect()
    }

    pub async fn probe(
        &self,
        member: &Member,
        probe: &Probe,
        time_limit: Duration,
    ) -> Result<ProbeResponse, ProbeError> {
        self.probe_over(&mut None, member, probe, time_limit).await
    }

    /// Like [`probe`](Self::probe), but an HTTP probe reuses the connection in `cached` and stores it there afterwards.
    pub async fn probe_over(
        &self,
        cached: &mut Option<Http>,
        member: &Member,
        probe: &Probe,
        time_limit: Duration,
    ) -> Result<ProbeResponse, ProbeError> {
        let address = member.render(probe.tcp.as_deref().unwrap_or("{client}"));
        let address: SocketAddr = address.parse().map_err(|_| ProbeError::Address(address))?;
        let time_limit = if probe.command.is_some() { COMMAND_TIMEOUT } else { time_limit };
        let response =
            timeout(time_limit, self.query(cached, member, probe, address)).await.map_err(|_| {
                if probe.client.is_some() {
                    ProbeError::ClientTimeout(time_limit)
                } else {
                    ProbeError::Timeout(time_limit)
                }
            })?;
        let response = response.inspect_err(|error| self.abort_if_fatal(member, &"a probe", error));
        let RawResponse { text, is_error, .. } = response.map_err(|error| ProbeError::Io(address, error))?;
        let part = probe
            .pointer
            .as_ref()
            .map(|pointer| pointer.find(&text, &member.values).map(|value| plain(&value)));
        let passes = match (&part, probe.contains.as_ref().map(|wanted| member.render(wanted))) {
            (Some(part), wanted) => part.as_deref() == Some(wanted.as_deref().unwrap_or("true")),
            (None, wanted) => wanted.is_none_or(|wanted| contains(&text, &wanted)),
        };
        let has_value = !is_error && part != Some(None);
        Ok(ProbeResponse {
            passes: passes && !is_error,
            text: part.flatten().unwrap_or_else(|| text.clone()),
            full_text: text,
            has_value,
        })
    }

    /// Requires the named probe to pass. The error explains why it failed.
    pub async fn require_probe(
        &self,
        member: &Member,
        (name, probe): (&str, &Probe),
        time_limit: Duration,
    ) -> Result<(), TargetError> {
        let ProbeResponse { passes, text, .. } = self.probe(member, probe, time_limit).await?;
        let wanted =
            probe.contains.as_ref().map_or(String::new(), |wanted| format!("expected {wanted:?}, found "));
        if passes {
            Ok(())
        } else {
            let text = member.access.redact(text);
            Err(TargetError::Unavailable(format!("the `{name}` probe failed: {wanted}{}", excerpt(&text))))
        }
    }

    async fn query(
        &self,
        cached: &mut Option<Http>,
        member: &Member,
        probe: &Probe,
        address: SocketAddr,
    ) -> io::Result<RawResponse> {
        // Send no credentials if the probe sets its own `tcp` address, which may belong to a different program.
        let access = if probe.tcp.is_none() { Arc::clone(&member.access) } else { Arc::default() };
        if let Some(path) = &probe.http {
            let mut headers = self.file.client.headers.clone();
            headers.retain(|_, value| probe.tcp.is_none() || !self.file.uses_secret(value));
            let headers = member.render_all(&headers);
            let mut http = Http::reuse(cached.take(), address, &access).await?;
            let response = http.send("GET", &member.render(path), &headers, None).await?;
            *cached = Some(http);
            return Ok(if response.is_error { RawResponse::error(response.to_string()) } else { response });
        }
        if let Some(command) = &probe.redis {
            return Redis::connect(address, &access).await?.send(&command.render(&member.values)).await;
        }
        if let Some((kind, program)) = probe.client.as_ref().zip(self.file.client.command.as_ref()) {
            let prober = member.prober.get_or_init(|| prober::start(self.launch_here(member, program)));
            return prober::query(prober, kind).await.map_err(|error| match ProtocolError::find_in(&error) {
                Some(_) => error,
                None => io::Error::other(member.access.redact(error.to_string())),
            });
        }
        if let Some(command) = &probe.command {
            // Use a longer timeout than the caller's, so that a slow command is reported as a timeout, not as a
            // failure.
            let output = self.run(member, command, 2 * COMMAND_TIMEOUT).await;
            return Ok(output.map_or_else(|error| RawResponse::error(error.to_string()), RawResponse::text));
        }
        let mut bytes = Vec::new();
        if let Some(wanted) = probe.log.as_ref().map(|wanted| member.render(wanted)) {
            copy_log(&member.open_log()?, &mut bytes)?;
            let log = String::from_utf8_lossy(&bytes);
            let line = log
                .lines()
                .rev()
                .take_while(|line| !line.starts_with(RESTART_MARK))
                .find(|line| line.contains(&wanted));
            let absent = || {
                RawResponse::error(format!(
                    "{wanted:?} is not in the log; does the program flush its output?"
                ))
            };
            return Ok(line.map(str::to_owned).map_or_else(absent, RawResponse::text));
        }
        let mut stream = TcpStream::connect(address).await?;
        if let Some(text) = &probe.send {
            stream.write_all(member.render(text).as_bytes()).await?;
            // Read until the server disconnects, or goes quiet after its first bytes.
            let mut stream = stream.take(1 << 20);
            stream.read_buf(&mut bytes).await?;
            while let Ok(Ok(1..)) = timeout(Duration::from_millis(100), stream.read_buf(&mut bytes)).await {}
        }
        Ok(RawResponse::text(String::from_utf8_lossy(&bytes).into_owned()))
    }
}
