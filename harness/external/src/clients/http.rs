//! An HTTP/1.1 client that sends one request at a time.
//!
//! A body without a declared length ends when the connection closes, so a crash can cut it off without an error
//! (RFC 9112, section 6.3). Such a body decides an outcome only if there is other evidence that it is complete.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Body, Bytes, Incoming};
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper::header::{CONTENT_ENCODING, LOCATION, TRANSFER_ENCODING};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use ordalia_generator::Reply;
use ordalia_runner::target::BoxedFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use super::RawResponse;
use super::call::{Call, Connection, Outcome};
use super::response::Doubt;
use super::spec::{
    ClientKey, Connector, Credentials, ProtocolSpec, RequestFormat, RequestKey, Requests, boxed,
};
use crate::access::Access;
use crate::error::{denied, impossible, malformed};
use crate::lines::MAX_MESSAGE_BYTES;
use crate::template::{Values, render, render_path};

pub(super) const SPEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Templated(RequestFormat {
        keys: &[RequestKey::Method, RequestKey::Path, RequestKey::Body],
        required_key: "path",
        is_valid: |request| request.path.as_ref().is_some_and(|path| path.starts_with('/')),
        expected: "expected a path such as \"/kv/{key}\"",
    }),
    keys: &[ClientKey::Headers, ClientKey::Token],
    credentials: Credentials::HttpBasic,
    connector: Connector::Network(|endpoint| {
        boxed(Http::connect(endpoint.address(), &endpoint.member.access))
    }),
    status: None,
    set_up: None,
};

/// An HTTP connection, which is closed on drop.
pub(crate) struct Http {
    sender: SendRequest<Full<Bytes>>,
    host: String,
    access: Arc<Access>,
    /// The value of the `Authorization` header.
    pub authorization: Option<String>,
    _task: JoinSet<()>,
}

impl Http {
    pub async fn connect(address: SocketAddr, access: &Arc<Access>) -> io::Result<Self> {
        let stream = TokioIo::new(access.open(address).await?);
        // Minimal servers often match header names such as `Content-Length` case-sensitively.
        let (sender, connection) =
            Builder::new().title_case_headers(true).handshake(stream).await.map_err(io::Error::other)?;
        let mut task = JoinSet::new();
        // If the connection fails, the current request returns the error.
        task.spawn(async move { drop(connection.await) });
        let host = access
            .tls
            .as_ref()
            .map_or(address.to_string(), |tls| format!("{}:{}", tls.server_name.to_str(), address.port()));
        Ok(Self {
            sender,
            host,
            access: Arc::clone(access),
            authorization: access.authorization.clone(),
            _task: task,
        })
    }

    /// Returns the `cached` connection if it is still open, and reconnects otherwise.
    pub async fn reuse(cached: Option<Self>, address: SocketAddr, access: &Arc<Access>) -> io::Result<Self> {
        if let Some(mut http) = cached
            && http.is_open().await
        {
            return Ok(http);
        }
        Self::connect(address, access).await
    }

    /// Sends a request and waits for the response headers.
    async fn begin(
        &mut self,
        method: &str,
        path: &str,
        headers: &Values,
        body: Option<String>,
    ) -> io::Result<Response<Incoming>> {
        let mut all_headers = Values::from([("host".to_owned(), self.host.clone())]);
        // Without this header, a server may choose any content coding (RFC 9110, section 12.5.3).
        all_headers.insert("accept-encoding".to_owned(), "identity".to_owned());
        all_headers.extend(self.authorization.clone().map(|value| ("authorization".to_owned(), value)));
        if let Some(body) = &body {
            let is_json = serde_json::from_str::<serde::de::IgnoredAny>(body).is_ok();
            all_headers.insert(
                "content-type".to_owned(),
                format!("application/{}", if is_json { "json" } else { "x-www-form-urlencoded" }),
            );
        }
        all_headers.extend(headers.iter().map(|(name, value)| (name.to_lowercase(), value.clone())));
        let request =
            all_headers.iter().fold(Request::builder().method(method).uri(path), |request, (name, value)| {
                request.header(name, value)
            });
        let request = request
            .body(body.unwrap_or_default().into())
            .map_err(|error| impossible(format!("{method} {path}: {error}")))?;
        let failed = |error: hyper::Error| {
            if error.is_parse() {
                malformed(format!("the response is not valid HTTP: {error}"))
            } else {
                io::Error::other(error)
            }
        };
        self.sender.ready().await.map_err(failed)?;
        self.sender.send_request(request).await.map_err(failed)
    }

    /// Sends a request whose response is streamed until the connection closes.
    pub async fn post_for_lines(&mut self, path: &str, body: String) -> io::Result<BodyLines> {
        let headers = Values::from([("content-type".to_owned(), "application/json".to_owned())]);
        let body = self.begin("POST", path, &headers, Some(body)).await?.into_body();
        Ok(BodyLines { body, unread: Vec::new() })
    }

    pub async fn send(
        &mut self,
        method: &str,
        path: &str,
        headers: &Values,
        body: Option<String>,
    ) -> io::Result<RawResponse> {
        let (head, body) = self.begin(method, path, headers, body).await?.into_parts();
        if let Some(coding) = head.headers.get(CONTENT_ENCODING)
            && !coding.as_bytes().eq_ignore_ascii_case(b"identity")
        {
            return Err(impossible(format!(
                "the response has the Content-Encoding {coding:?}, which the client cannot read; turn off the \
                 server's compression"
            )));
        }
        let is_chunked = (head.headers.get_all(TRANSFER_ENCODING).iter().next_back())
            .is_some_and(|codings| codings.as_bytes().to_ascii_lowercase().ends_with(b"chunked"));
        // TLS reports a connection that was not closed deliberately as an error.
        let has_marked_end = is_chunked || body.size_hint().exact().is_some() || self.access.tls.is_some();
        let body =
            Limited::new(body, MAX_MESSAGE_BYTES).collect().await.map_err(io::Error::other)?.to_bytes();
        let text = String::from_utf8_lossy(&body).into_owned();
        let is_error = !head.status.is_success();
        let response = RawResponse {
            number: Some(head.status.as_u16().into()),
            text: if is_error { self.access.redact(text) } else { self.access.redact_data(text) },
            is_error,
            location: head.headers.get(LOCATION).and_then(|value| value.to_str().ok()).map(str::to_owned),
            may_be_truncated: !has_marked_end && !is_complete_json(&body)?,
        };
        if self.access.is_refused_by(head.status.as_u16()) {
            Err(denied(response.to_string()))
        } else {
            Ok(response)
        }
    }
}

/// Returns whether a body is a JSON document that no further byte could continue, as it could a number.
///
/// Fails if the body is only the beginning of a document.
fn is_complete_json(body: &[u8]) -> io::Result<bool> {
    let Some(last) = body.trim_ascii().last() else { return Ok(false) };
    match serde_json::from_slice::<serde::de::IgnoredAny>(body) {
        Ok(_) => Ok(!last.is_ascii_digit()),
        Err(error) if error.is_eof() => Err(cut_off()),
        Err(_) => Ok(false),
    }
}

fn cut_off() -> io::Error {
    io::Error::other("the response has no Content-Length, and its body may have been cut off")
}

/// Waits until the server accepts and closes an empty connection, which shows that it outlived its last response.
///
/// Connecting is not enough, because the kernel can close a dead process's listener after its connections. It then
/// resets the connections that were never accepted.
async fn confirm_running(address: SocketAddr) -> io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.shutdown().await?;
    stream.read(&mut [0]).await.map(drop)
}

/// A streamed response body, read line by line.
pub(crate) struct BodyLines {
    body: Incoming,
    unread: Vec<u8>,
}

impl BodyLines {
    /// Returns the next complete line, or `None` at the end of the body.
    pub async fn next(&mut self) -> io::Result<Option<String>> {
        loop {
            if let Some(end) = self.unread.iter().position(|byte| *byte == b'\n') {
                return Ok(Some(String::from_utf8_lossy(self.unread.drain(..=end).as_slice()).into_owned()));
            }
            if self.unread.len() > MAX_MESSAGE_BYTES {
                return Err(io::Error::other(format!("a response line exceeds {MAX_MESSAGE_BYTES} bytes")));
            }
            let Some(frame) = self.body.frame().await else { return Ok(None) };
            self.unread.extend(frame.map_err(io::Error::other)?.into_data().unwrap_or_default());
        }
    }
}

impl Connection for Http {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { self.sender.ready().await.is_ok() })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let (spec, values) = call.definition()?;
            let body = spec.body.as_ref().map(|body| render(body, &values));
            let method =
                spec.method.as_deref().unwrap_or(if body.is_some() { "POST" } else { "GET" }).to_uppercase();
            let path = render_path(spec.path.as_deref().unwrap_or_default(), &values);
            call.member.written.record(call.request);
            let response =
                self.send(&method, &path, &call.member.render_all(&call.file.client.headers), body).await?;
            let kind = call.request.kind();
            let errors = &call.file.errors;
            match response.doubt(kind, spec, errors) {
                Doubt::None => {}
                Doubt::UnlessRunning => {
                    confirm_running(call.member.environment.listen).await.map_err(|_| cut_off())?;
                }
                Doubt::Always => return Err(cut_off()),
            }
            let outcome = response.outcome(kind, spec, errors, &values)?;
            if let ("read", Outcome::Reply(Reply::Response(result))) = (kind, &outcome) {
                if !response.may_be_truncated {
                    call.member.written.stop();
                } else if call.member.written.has_longer(call.request, result) {
                    return Err(cut_off());
                }
            }
            Ok(outcome)
        })
    }
}
