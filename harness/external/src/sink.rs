//! Adds Redis storage to an [`ExternalService`], the HTTP service that nodes call during a test. Redis stores each
//! posted record under its ID, and reports whether that ID was posted before.

use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fmt, io};

use ordalia_node::{ExternalService, ExternalServiceReply, Value};
use ordalia_runner::placement::{LaunchSpec, PortBlock, installed_program};
use ordalia_runner::target::BoxedFuture;

use crate::plain;
use crate::process::Process;

const TIMEOUT: Duration = Duration::from_secs(10);

struct Sink {
    front: Box<dyn ExternalService>,
    /// The open connection. It is dropped for good after a failure, because a late response could be mistaken for the
    /// response to the next command.
    redis: Option<redis::Connection>,
    /// The client for an externally managed server. The first stored record uses it to open the connection.
    unconnected: Option<redis::Client>,
    _server: Option<(Process, PortBlock)>,
}

/// Starts a Redis server in `directory`, and wraps `front` so that each record it accepts is stored in the `posts` hash
/// under the record's `id`. The record's `first` field is set to whether Redis had not seen that ID before.
///
/// # Errors
/// Fails if Redis is not installed or does not start.
pub fn behind_redis(
    front: Box<dyn ExternalService>,
    directory: &Path,
) -> BoxedFuture<'_, io::Result<Box<dyn ExternalService>>> {
    Box::pin(async move {
        let missing = || {
            io::Error::other(
                "redis-server is not installed; install it with: sudo apt-get install redis-server",
            )
        };
        let program = installed_program("redis-server").ok_or_else(missing)?;

        // Start a Redis server on a reserved port, with its files in `directory`.
        let ports = PortBlock::reserve()?;
        let args = format!("--bind 127.0.0.1 --port {} --appendonly yes --logfile log", ports.first)
            .split(' ')
            .map(str::to_owned)
            .collect();
        let data_directory = directory.to_owned();
        let working_directory = Some(directory.to_owned());
        let log_file = directory.join("log");
        let (server, ..) = Process::start(LaunchSpec {
            program,
            args,
            data_directory,
            working_directory,
            log_file,
            ..LaunchSpec::default()
        })
        .await?;

        // Retry until the server starts listening.
        let client = redis::Client::open(("127.0.0.1", ports.first)).map_err(io::Error::other)?;
        let started_at = Instant::now();
        let redis = loop {
            match client.get_connection_with_timeout(TIMEOUT) {
                Ok(redis) => break redis,
                Err(error) if started_at.elapsed() > TIMEOUT => {
                    let log = server.log_tail().await;
                    return Err(io::Error::other(format!("Redis: {error}{log}")));
                }
                Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
            }
        };
        redis.set_read_timeout(Some(TIMEOUT)).map_err(io::Error::other)?;

        // The sink owns the server and its ports, so they last as long as the sink.
        let sink = Sink { front, redis: Some(redis), unconnected: None, _server: Some((server, ports)) };
        Ok(Box::new(sink) as Box<dyn ExternalService>)
    })
}

/// Like [`behind_redis`], but uses an externally managed Redis server. The server must be running and empty before the
/// first HTTP call arrives.
///
/// # Errors
/// Fails if the address is invalid.
pub fn behind_redis_at(
    front: Box<dyn ExternalService>,
    address: SocketAddr,
) -> io::Result<Box<dyn ExternalService>> {
    let client = redis::Client::open((address.ip().to_string(), address.port())).map_err(io::Error::other)?;
    Ok(Box::new(Sink { front, redis: None, unconnected: Some(client), _server: None }))
}

impl Sink {
    /// Stores a record and returns whether it is new, or `None` if Redis has failed.
    fn store(&mut self, record: &Value) -> Option<bool> {
        let connect = |client: redis::Client| {
            let redis = client.get_connection_with_timeout(TIMEOUT).ok()?;
            redis.set_read_timeout(Some(TIMEOUT)).ok().map(|()| redis)
        };
        let mut redis = self.redis.take().or_else(|| connect(self.unconnected.take()?))?;
        let fields = ["posts", &plain(&record["id"]), &record.to_string()];
        let is_new = redis::cmd("HSETNX").arg(&fields).query(&mut redis).ok()?;
        self.redis = Some(redis);
        Some(is_new)
    }
}

impl fmt::Debug for Sink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sink").field("front", &self.front).finish_non_exhaustive()
    }
}

impl ExternalService for Sink {
    fn post(
        &mut self,
        time_ns: u64,
        path: &str,
        body: &Value,
        rng: &mut dyn FnMut() -> u64,
    ) -> ExternalServiceReply {
        let mut reply = self.front.post(time_ns, path, body, rng);
        for event in reply.events.iter_mut().filter(|event| event.value.is_object()) {
            let Some(is_new) = self.store(&event.value) else {
                return ExternalServiceReply { status: Some(500), events: Vec::new(), ..reply };
            };
            event.value["first"] = is_new.into();
        }
        reply
    }
}
