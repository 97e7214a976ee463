//! TCP helpers for clients.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use tokio::io::BufReader;
use tokio::net::TcpStream;

pub(crate) async fn connect(address: SocketAddr) -> io::Result<BufReader<TcpStream>> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(BufReader::new(stream))
}

/// Returns whether nothing has arrived since the last response, not even EOF.
pub(crate) fn is_quiet(stream: &BufReader<TcpStream>) -> bool {
    stream.buffer().is_empty()
        && stream.get_ref().try_read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}
