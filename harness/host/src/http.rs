//! HTTP calls to the external service.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{CONTENT_TYPE, HOST};
use hyper::{Request, Uri};
use hyper_util::rt::TokioIo;
use ordalia_node::{HttpCallError, Value};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// The maximum number of calls at the same time. Waiting for a turn counts towards the time limit.
const AT_ONCE: usize = 4;

/// Sends HTTP calls, each on its own connection.
#[derive(Clone, Debug)]
pub(crate) struct HttpClient {
    turns: Rc<Semaphore>,
}

impl Default for HttpClient {
    fn default() -> Self {
        Self { turns: Rc::new(Semaphore::new(AT_ONCE)) }
    }
}

impl HttpClient {
    /// Posts JSON, and returns the status of the reply.
    pub(crate) async fn post(
        &self,
        url: &str,
        body: &Value,
        time_limit: Duration,
    ) -> Result<u16, HttpCallError> {
        let sent = Cell::new(false);
        let error = |text: String| HttpCallError { definite: !sent.get(), text };
        let call = async {
            let _turn = self.turns.acquire().await.map_err(|closed| closed.to_string())?;
            send(url, body, &sent).await
        };
        match timeout(time_limit, call).await {
            Ok(result) => result.map_err(error),
            Err(_) => Err(error(format!("no answer within {time_limit:?}"))),
        }
    }
}

/// Sends one call over a new connection. `sent` is set before the first byte is written.
async fn send(url: &str, body: &Value, sent: &Cell<bool>) -> Result<u16, String> {
    let uri: Uri = url.parse().map_err(|error| format!("{url:?} is not a URL: {error}"))?;
    let authority = match uri.authority() {
        Some(authority) if uri.scheme_str() == Some("http") => authority,
        _ => return Err(format!("expected http://HOST/PATH, found {url:?}")),
    };
    let address = (authority.host().trim_matches(['[', ']']), authority.port_u16().unwrap_or(80));
    let stream = TcpStream::connect(address).await.map_err(|error| format!("{authority}: {error}"))?;
    let failed = |error: hyper::Error| format!("{authority}: {error}");
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(failed)?;
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let request = Request::post(path)
        .header(HOST, authority.as_str())
        .header(CONTENT_TYPE, "application/json")
        .body(Full::new(Bytes::from(body.to_string())))
        .map_err(|error| error.to_string())?;
    sent.set(true);
    let reply = sender.send_request(request);
    tokio::pin!(reply, connection);
    tokio::select! {
        response = &mut reply => response.map(|response| response.status().as_u16()).map_err(failed),
        ended = &mut connection => match ended {
            // The reply may have arrived just before the connection ended.
            Ok(()) => reply.await.map(|response| response.status().as_u16()).map_err(failed),
            Err(error) => Err(failed(error)),
        },
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    const TIME_LIMIT: Duration = Duration::from_secs(20);

    /// Calls a server that reads a request and answers with these bytes, or never answers.
    fn call(response: Option<&'static str>, time_limit: Duration) -> (Result<u16, HttpCallError>, String) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}/means?x=1", listener.local_addr().unwrap());
            let serving = async {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut received = Vec::new();
                while !received.ends_with(b"{\"mean\":20.5}") {
                    stream.read_buf(&mut received).await.unwrap();
                }
                match response {
                    Some(response) => stream.write_all(response.as_bytes()).await.unwrap(),
                    None => std::future::pending().await,
                }
                String::from_utf8(received).unwrap()
            };
            let body = serde_json::json!({"mean": 20.5});
            let client = HttpClient::default();
            let calling = client.post(&url, &body, time_limit);
            tokio::pin!(serving, calling);
            tokio::select! {
                received = &mut serving => (calling.await, received),
                outcome = &mut calling => (outcome, String::new()),
            }
        })
    }

    #[test]
    fn a_call_returns_the_http_status() {
        let (outcome, received) =
            call(Some("HTTP/1.1 409 Conflict\r\ncontent-length: 0\r\n\r\n"), TIME_LIMIT);
        assert_eq!(outcome, Ok(409));
        assert!(received.starts_with("POST /means?x=1 HTTP/1.1\r\n"), "{received}");
        assert!(received.to_lowercase().contains("content-type: application/json\r\n"), "{received}");
    }

    #[test]
    fn errors_after_sending_are_indefinite() {
        let (outcome, _) = call(Some(""), TIME_LIMIT);
        assert!(!outcome.unwrap_err().definite, "the connection was closed");
        let (outcome, _) = call(None, Duration::from_millis(50));
        let error = outcome.unwrap_err();
        assert!(!error.definite && error.text == "no answer within 50ms", "{error:?}");
    }

    #[test]
    fn errors_before_sending_are_definite() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            // Nobody listens on this port, and it is reserved while the socket is bound.
            let bound = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).unwrap();
            bound.bind(&"127.0.0.1:0".parse::<std::net::SocketAddr>().unwrap().into()).unwrap();
            let address = bound.local_addr().unwrap().as_socket().unwrap();
            let refused = format!("http://{address}/");
            for url in [refused.as_str(), "https://localhost/", "no address", "/means"] {
                let error = HttpClient::default().post(url, &Value::Null, TIME_LIMIT).await.unwrap_err();
                assert!(error.definite, "{url}: {error:?}");
            }
        });
    }
}
