//! Asks a node whether it is ready, healthy, or the leader.

use std::io::{self, Read};
use std::net::SocketAddr;
use std::time::Duration;

use ordalia_cluster::RESTART_MARK;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::clients::{Answer, Http, Redis, contains, plain};
use crate::deployment::{Deployment, Member};
use crate::file::Probe;
use crate::{excerpt, process};

/// The time limit of a probe that starts a program.
const COMMAND_LIMIT: Duration = Duration::from_secs(5);

/// What a node has answered.
pub(crate) struct Probed {
    pub passes: bool,
    /// The answer, or the part of it that the probe points to.
    pub text: String,
}

impl Deployment {
    /// The error says why there is no answer.
    pub async fn probe(&self, member: &Member, probe: &Probe, within: Duration) -> Result<Probed, String> {
        let address = member.render(probe.tcp.as_deref().unwrap_or("{client}"));
        let address: SocketAddr = address
            .parse()
            .map_err(|_| format!("tcp: expected an address such as {{listen}}, found {address:?}"))?;
        let within = if probe.command.is_some() { COMMAND_LIMIT } else { within };
        let answer = timeout(within, self.ask(member, probe, address))
            .await
            .map_err(|_| format!("no answer within {within:?}"))?;
        let Answer { text, is_error, .. } = answer.map_err(|error| format!("{address}: {error}"))?;
        let part = probe.pointer.as_ref().map(|pointer| pointer.find(&text).map(|value| plain(&value)));
        let passes = match (&part, probe.contains.as_ref().map(|wanted| member.render(wanted))) {
            (Some(part), wanted) => part.as_deref() == Some(wanted.as_deref().unwrap_or("true")),
            (None, wanted) => wanted.is_none_or(|wanted| contains(&text, &wanted)),
        };
        Ok(Probed { passes: passes && !is_error, text: excerpt(&part.flatten().unwrap_or(text)) })
    }

    /// The error says why the probe with this name does not pass.
    pub async fn demand(
        &self,
        member: &Member,
        (name, probe): (&str, &Probe),
        within: Duration,
    ) -> Result<(), String> {
        let Probed { passes, text } = self.probe(member, probe, within).await?;
        let wanted =
            probe.contains.as_ref().map_or(String::new(), |wanted| format!("expected {wanted:?}, found "));
        if passes { Ok(()) } else { Err(format!("the probe `{name}` fails: {wanted}{text}")) }
    }

    async fn ask(&self, member: &Member, probe: &Probe, address: SocketAddr) -> io::Result<Answer> {
        if let Some(path) = &probe.http {
            let headers = member.render_all(&self.file.client.headers);
            let answer =
                Http::connect(address).await?.send("GET", &member.render(path), &headers, None).await?;
            return Ok(if answer.is_error { Answer::error(answer.to_string()) } else { answer });
        }
        if let Some(command) = &probe.redis {
            return Redis::connect(address).await?.send(&command.render(&member.values)).await;
        }
        if let Some(command) = &probe.command {
            return Ok(process::run(self.launch(member, command), COMMAND_LIMIT)
                .await
                .map_or_else(Answer::error, Answer::text));
        }
        let mut bytes = Vec::new();
        if let Some(wanted) = probe.log.as_ref().map(|wanted| member.render(wanted)) {
            member.open_log()?.read_to_end(&mut bytes)?;
            let log = String::from_utf8_lossy(&bytes);
            let line = log
                .lines()
                .rev()
                .take_while(|line| !line.starts_with(RESTART_MARK))
                .find(|line| line.contains(&wanted));
            let absent =
                || Answer::error(format!("{wanted:?} is not in the log; does the program flush its output?"));
            return Ok(line.map(str::to_owned).map_or_else(absent, Answer::text));
        }
        let mut stream = TcpStream::connect(address).await?;
        if let Some(text) = &probe.send {
            stream.write_all(member.render(text).as_bytes()).await?;
            // Until the server closes the connection, or is silent for a moment after it has said something.
            let mut stream = stream.take(1 << 20);
            stream.read_buf(&mut bytes).await?;
            while let Ok(Ok(1..)) = timeout(Duration::from_millis(100), stream.read_buf(&mut bytes)).await {}
        }
        Ok(Answer::text(String::from_utf8_lossy(&bytes).into_owned()))
    }
}
