//! The HTTP server of `results serve` and `up --http`.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use axum::Router;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, header};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use ordalia::Error;
use tokio::net::TcpListener;

/// The time that a client has for the head of a request.
const HEAD_TIME: Duration = Duration::from_secs(10);
/// The maximum number of connections. Beyond it the oldest is closed, so slow clients cannot keep others out.
const MAX_CONNECTIONS: usize = 256;

/// Listens at an address that `flag` has set.
pub async fn listen(address: SocketAddr, flag: &str) -> Result<TcpListener, Error> {
    let refused = |error| {
        Error::usage(format!(
            "cannot listen on {address}: {error}; use {flag} to choose another port, or 0 for any free \
             port"
        ))
    };
    TcpListener::bind(address).await.map_err(refused)
}

/// Serves requests until the future is dropped.
pub async fn serve(listener: TcpListener, router: Router) {
    let mut connections = Vec::<tokio::task::JoinHandle<_>>::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            // All files are in use. Some will be closed.
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        connections.retain(|connection| !connection.is_finished());
        if connections.len() == MAX_CONNECTIONS {
            connections.remove(0).abort();
        }
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(HEAD_TIME).half_close(true);
        connections.push(tokio::spawn(
            http.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router.clone())),
        ));
    }
}

/// Whether a request is meant for this machine. A web site can point its own name at loopback, but not change this header.
pub fn names_loopback(headers: &HeaderMap) -> bool {
    let Some(host) = headers.get(header::HOST) else { return true };
    Authority::try_from(host.as_bytes()).is_ok_and(|named| {
        named.host() == "localhost"
            || named.host().trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    })
}
