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

use crate::clients::{Http, RawResponse, Redis, contains, plain, prober};
use crate::deployment::{Deployment, Member};
use crate::error::ProtocolError;
use crate::excerpt;
use crate::file::Probe;

/// The timeout for `command` probes, which have to start a program.
const COMMAND_LIMIT: Duration = Duration::from_secs(5);

/// A node's response to a probe.
pub(crate) struct Probed {
    pub passes: bool,
    /// The response, or the part of it that the probe selects.
    pub text: String,
    /// The complete response.
    pub whole: String,
    /// Whether the response was successful and contained the selected part.
    pub is_found: bool,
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
            ProbeError::Timeout(within) => Self::Timeout(within),
            error => Self::other(error),
        }
    }
}

impl Deployment {
    /// Returns whether the node itself passes one of its probes. Probes that query a program, a log or
    /// another address are ignored.
    pub async fn answers_probes(&self, member: &Member, within: Duration) -> bool {
        let asks = |probe: &&Probe| probe.http.is_some() || probe.redis.is_some() || probe.send.is_some();
        for probe in self.probes_of(member).into_iter().filter(asks).filter(|probe| probe.tcp.is_none()) {
            // A tunnel accepts the `send` string and disconnects even if nothing is behind it, so require a non-empty
            // response.
            let is_answer =
                |probed: Probed| probed.passes && (probe.send.is_none() || !probed.text.trim().is_empty());
            if self.probe(member, probe, within).await.is_ok_and(is_answer) {
                return true;
            }
        }
        false
    }

    /// Returns whether any of the node's probes times out.
    pub async fn ignores_probes(&self, member: &Member, within: Duration) -> bool {
        // A hung client program says nothing about the node.
        for probe in self.probes_of(member).into_iter().filter(|probe| probe.client.is_none()) {
            if matches!(self.probe(member, probe, within).await, Err(ProbeError::Timeout(_))) {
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
        within: Duration,
    ) -> Result<Probed, ProbeError> {
        self.probe_over(&mut None, member, probe, within).await
    }

    /// Like [`probe`](Self::probe), but an HTTP probe reuses the connection in `kept` and stores it there afterwards.
    pub async fn probe_over(
        &self,
        kept: &mut Option<Http>,
        member: &Member,
        probe: &Probe,
        within: Duration,
    ) -> Result<Probed, ProbeError> {
        let address = member.render(probe.tcp.as_deref().unwrap_or("{client}"));
        let address: SocketAddr = address.parse().map_err(|_| ProbeError::Address(address))?;
        let within = if probe.command.is_some() { COMMAND_LIMIT } else { within };
        let answer = timeout(within, self.ask(kept, member, probe, address)).await.map_err(|_| {
            if probe.client.is_some() {
                ProbeError::ClientTimeout(within)
            } else {
                ProbeError::Timeout(within)
            }
        })?;
        let answer = answer.inspect_err(|error| self.note(member, &"a probe", error));
        let RawResponse { text, is_error, .. } = answer.map_err(|error| ProbeError::Io(address, error))?;
        let part = probe
            .pointer
            .as_ref()
            .map(|pointer| pointer.find(&text, &member.values).map(|value| plain(&value)));
        let passes = match (&part, probe.contains.as_ref().map(|wanted| member.render(wanted))) {
            (Some(part), wanted) => part.as_deref() == Some(wanted.as_deref().unwrap_or("true")),
            (None, wanted) => wanted.is_none_or(|wanted| contains(&text, &wanted)),
        };
        let is_found = !is_error && part != Some(None);
        Ok(Probed {
            passes: passes && !is_error,
            text: part.flatten().unwrap_or_else(|| text.clone()),
            whole: text,
            is_found,
        })
    }

    /// Requires the named probe to pass. The error explains why it failed.
    pub async fn demand(
        &self,
        member: &Member,
        (name, probe): (&str, &Probe),
        within: Duration,
    ) -> Result<(), TargetError> {
        let Probed { passes, text, .. } = self.probe(member, probe, within).await?;
        let wanted =
            probe.contains.as_ref().map_or(String::new(), |wanted| format!("expected {wanted:?}, found "));
        if passes {
            Ok(())
        } else {
            let text = member.access.hide(text);
            Err(TargetError::Unavailable(format!("the `{name}` probe failed: {wanted}{}", excerpt(&text))))
        }
    }

    async fn ask(
        &self,
        kept: &mut Option<Http>,
        member: &Member,
        probe: &Probe,
        address: SocketAddr,
    ) -> io::Result<RawResponse> {
        // A `tcp` address may belong to a different program, which must not receive the credentials.
        let access = if probe.tcp.is_none() { Arc::clone(&member.access) } else { Arc::default() };
        if let Some(path) = &probe.http {
            let headers = member.render_all(&self.file.client.headers);
            let mut http = Http::reuse(kept.take(), address, &access).await?;
            let answer = http.send("GET", &member.render(path), &headers, None).await?;
            *kept = Some(http);
            return Ok(if answer.is_error { RawResponse::error(answer.to_string()) } else { answer });
        }
        if let Some(command) = &probe.redis {
            return Redis::connect(address, &access).await?.send(&command.render(&member.values)).await;
        }
        if let Some((kind, program)) = probe.client.as_ref().zip(self.file.client.command.as_ref()) {
            let prober = member.prober.get_or_init(|| prober::start(self.launch_here(member, program)));
            return prober::query(prober, kind).await.map_err(|error| match ProtocolError::within(&error) {
                Some(_) => error,
                None => io::Error::other(member.access.hide(error.to_string())),
            });
        }
        if let Some(command) = &probe.command {
            // Let the caller's shorter timeout fire first, so that it can distinguish a timeout from a failure.
            let output = self.run(member, command, 2 * COMMAND_LIMIT).await;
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
