//! The HTTP server for an [`ExternalService`].
//!
//! The simulator passes HTTP calls to the same service in virtual time. Here, each connection is a task that passes
//! requests to the service under a lock, so events are recorded in request order. The task responds after the delay
//! that the service chose, or closes the connection if the service gives no response.
//!
//! The server uses hyper directly, because there is only one route and web frameworks cannot close a connection without
//! responding.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use ordalia_node::{ExternalService, ExternalServiceReply, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};

use super::ServiceEvents;
use crate::lock;

/// The maximum request body size, in bytes.
const MAX_BODY: usize = 1024 * 1024;

/// A running server. Dropping it stops it and closes all connections.
#[derive(Debug)]
pub(crate) struct Server {
    address: SocketAddr,
    task: AbortHandle,
}

impl Server {
    /// Starts a server on a free loopback port in the current tokio runtime. `seed` seeds the service's RNG.
    ///
    /// # Errors
    /// Fails if no port is available.
    pub(crate) async fn start(
        service: Box<dyn ExternalService>,
        seed: u64,
        history: ServiceEvents,
    ) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let rng = ChaCha8Rng::seed_from_u64(seed);
        let state = Arc::new(Mutex::new(State { service, rng, history }));
        let task = tokio::spawn(accept(listener, state)).abort_handle();
        Ok(Self { address, task })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The state shared by all connections.
struct State {
    service: Box<dyn ExternalService>,
    rng: ChaCha8Rng,
    history: ServiceEvents,
}

impl State {
    fn post(&mut self, path: &str, body: &Value) -> ExternalServiceReply {
        let Self { service, rng, history } = self;
        let mut reply = service.post(history.time_ns(), path, body, &mut || rng.random());
        for event in reply.events.drain(..) {
            history.record(event);
        }
        reply
    }
}

/// The error that makes hyper close a connection without responding.
#[derive(Debug, thiserror::Error)]
#[error("this request has no reply")]
struct NoResponse;

async fn accept(listener: TcpListener, state: Arc<Mutex<State>>) {
    let mut connections = JoinSet::new();
    loop {
        // A failed accept affects only that client, so keep listening.
        if let Ok((stream, _)) = listener.accept().await {
            connections.spawn(serve(stream, Arc::clone(&state)));
        } else {
            tokio::task::yield_now().await;
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn serve(stream: TcpStream, state: Arc<Mutex<State>>) {
    let service = service_fn(|request| respond(request, &state));
    // An error means that the connection was closed, by the client or by the service.
    let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
}

async fn respond(
    request: Request<Incoming>,
    state: &Mutex<State>,
) -> Result<Response<Full<Bytes>>, NoResponse> {
    if request.method() != Method::POST {
        return Ok(plain(StatusCode::METHOD_NOT_ALLOWED));
    }
    let (head, body) = request.into_parts();
    let Ok(bytes) = Limited::new(body, MAX_BODY).collect().await else {
        return Ok(plain(StatusCode::BAD_REQUEST));
    };
    let Ok(body) = serde_json::from_slice(&bytes.to_bytes()) else {
        return Ok(plain(StatusCode::BAD_REQUEST));
    };
    let reply = lock(state).post(head.uri.path(), &body);
    tokio::time::sleep(reply.after).await;
    let status = reply.status.ok_or(NoResponse)?;
    Ok(plain(StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)))
}

fn plain(status: StatusCode) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::default());
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ordalia_history::jsonl;
    use ordalia_node::{NodeEvent, NodeEventKind};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Responds with the status code given in the request body, or not at all if it is 0.
    #[derive(Debug)]
    struct Echo;

    impl ExternalService for Echo {
        fn post(
            &mut self,
            _: u64,
            path: &str,
            body: &Value,
            rng: &mut dyn FnMut() -> u64,
        ) -> ExternalServiceReply {
            let status = body.as_u64().and_then(|status| u16::try_from(status).ok());
            let note = format!("{path} {}", rng() != rng());
            let events = vec![NodeEvent::new(0, NodeEventKind::Ok, "posted", note)];
            ExternalServiceReply {
                after: Duration::ZERO,
                status: status.filter(|status| *status > 0),
                events,
            }
        }
    }

    /// Sends a request and reads until the connection is closed.
    async fn exchange(server: &Server, text: &str) -> String {
        let mut stream = TcpStream::connect(server.address()).await.unwrap();
        stream.write_all(text.as_bytes()).await.unwrap();
        let mut response = Vec::new();
        // Treat a connection reset like a normal close.
        let _ = stream.read_to_end(&mut response).await;
        String::from_utf8(response).unwrap()
    }

    fn post(path: &str, body: &str) -> String {
        let length = body.len();
        format!(
            "POST {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
        )
    }

    #[tokio::test]
    async fn forwards_requests_and_records_events() {
        let history = ServiceEvents::default();
        let server = Server::start(Box::new(Echo), 7, history.clone()).await.unwrap();
        let response = exchange(&server, &post("/means", "201")).await;
        assert!(response.starts_with("HTTP/1.1 201 "), "{response}");
        assert_eq!(exchange(&server, &post("/broken", "0")).await, "", "no reply");
        let response = exchange(&server, &post("/means", "{")).await;
        assert!(response.starts_with("HTTP/1.1 400 "), "{response}");
        let response = exchange(&server, "GET /means HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await;
        assert!(response.starts_with("HTTP/1.1 405 "), "{response}");
        let file = tempfile::NamedTempFile::new().unwrap();
        history.begin(&Arc::new(crate::Recorder::create(file.path()).unwrap()));
        let values = jsonl::read(file.path()).unwrap().events.into_iter().map(|event| event.value);
        let events: Vec<Value> = values.filter(|value| !value.is_null()).collect();
        assert_eq!(events, ["/means true", "/broken true"]);
    }
}
