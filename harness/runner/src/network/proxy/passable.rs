//! Checks whether an idle link works.

use std::net::SocketAddr;
use std::time::Duration;

use ordalia_node::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::network::proxy::{Proxies, ProxyError};

impl Proxies {
    /// Whether a new connection through a link reaches its receiver within the time limit. The receiver sees a
    /// connection without data.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub async fn is_passable(&self, from: NodeId, to: NodeId, limit: Duration) -> Result<bool, ProxyError> {
        let address = self.address(from, to)?;
        Ok(timeout(limit, reach_end(address)).await.is_ok_and(|ended| ended.is_ok()))
    }
}

/// Connects, closes the sending direction, and waits until the receiver closes the connection. If the receiver cannot
/// be reached, the proxy resets the connection. If the link is cut, there is no answer.
async fn reach_end(address: SocketAddr) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.shutdown().await?;
    let mut ignored = [0; 256];
    while stream.read(&mut ignored).await? > 0 {}
    Ok(())
}
