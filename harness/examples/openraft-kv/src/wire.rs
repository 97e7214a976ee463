//! Requests and responses as JSON lines over TCP, one at a time per connection.

use std::io::{ErrorKind, Result};

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

use crate::io::net::{TcpListener, TcpStream};

pub struct Connection(BufReader<TcpStream>);

impl Connection {
    pub async fn open(address: &str) -> Result<Self> {
        Self::new(TcpStream::connect(address).await?)
    }

    fn new(stream: TcpStream) -> Result<Self> {
        stream.set_nodelay(true)?;
        Ok(Self(BufReader::new(stream)))
    }

    /// After an error, or if the future is dropped, the connection must not be used again.
    pub async fn ask<A: DeserializeOwned>(&mut self, request: &impl Serialize) -> Result<A> {
        self.send(request).await?;
        self.receive().await
    }

    async fn send(&mut self, message: &impl Serialize) -> Result<()> {
        let mut line = serde_json::to_vec(message)?;
        line.push(b'\n');
        self.0.write_all(&line).await
    }

    async fn receive<T: DeserializeOwned>(&mut self) -> Result<T> {
        let mut line = Vec::with_capacity(256);
        match self.0.read_until(b'\n', &mut line).await? {
            0 => Err(ErrorKind::UnexpectedEof.into()),
            _ => Ok(serde_json::from_slice(&line)?),
        }
    }
}

/// Serves each connection's requests in a separate task.
pub async fn serve<R, A, F>(
    listener: TcpListener,
    handle: impl Fn(R) -> F + Clone + Send + 'static,
) -> Result<()>
where
    R: DeserializeOwned + Send,
    A: Serialize + Send + Sync,
    F: Future<Output = A> + Send,
{
    loop {
        let stream = listener.accept().await?.0;
        let handle = handle.clone();
        tokio::spawn(async move {
            let mut connection = Connection::new(stream).ok()?;
            while let Ok(request) = connection.receive().await {
                let response = handle(request);
                connection.send(&response.await).await.ok()?;
            }
            Some(())
        });
    }
}
