//! Checks whether an idle link works.

use std::net::SocketAddr;
use std::time::Duration;

use ordalia_node::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::network::proxy::{Proxies, ProxyError};

impl Proxies {
    /// Returns whether a new connection over a link reaches the receiver within the time limit. No data is
    /// sent on the connection.
    ///
    /// # Errors
    /// Fails if there is no such link.
    pub async fn is_passable(&self, from: NodeId, to: NodeId, limit: Duration) -> Result<bool, ProxyError> {
        let address = self.address(from, to)?;
        Ok(timeout(limit, reach_end(address)).await.is_ok_and(|ended| ended.is_ok()))
    }
}

/// Connects, shuts down the write half, and waits for the receiver to close the connection. If the receiver
/// is unreachable, the proxy resets the connection. If the link is cut, there is no response.
async fn reach_end(address: SocketAddr) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    stream.shutdown().await?;
    let mut ignored = [0; 256];
    while stream.read(&mut ignored).await? > 0 {}
    Ok(())
}
