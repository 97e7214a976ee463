//! Calls between nodes: one line per message and per reply, over pooled connections.

use crate::participant::Reply;
use crate::state::number;
use crate::{Node, bugs};
use std::collections::HashMap;
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Mutex;
use std::time::Duration;

/// The only error after which the message may have taken effect, or may yet do so.
pub const UNKNOWN: &str = "unknown";
const TIMEOUT: Duration = Duration::from_millis(500);

/// The connections to every other node, by its index.
pub struct Peers(HashMap<usize, Pool>);

struct Pool {
    address: SocketAddr,
    idle: Mutex<Vec<Connection>>,
}

type Connection = BufReader<TcpStream>;

impl Peers {
    /// Parses a list such as `n2=127.0.0.1:4002,n3=127.0.0.1:4003`.
    pub fn parse(list: &str) -> Peers {
        let pools = list.split(',').filter_map(|peer| peer.split_once('=')).map(|(name, address)| {
            let index = number(&name[1..]) - 1;
            let address = address.parse().expect("an address");
            (index, Pool { address, idle: Mutex::default() })
        });
        Peers(pools.collect())
    }

    pub fn cluster_size(&self) -> usize {
        self.0.len() + 1
    }
}

/// Returns false if the other side is known to have closed the connection.
pub fn is_open(stream: &TcpStream) -> bool {
    let peeked = stream.set_nonblocking(true).and_then(|()| stream.peek(&mut [0]));
    stream.set_nonblocking(false).is_ok()
        && peeked.map_or_else(|error| error.kind() == ErrorKind::WouldBlock, |count| count > 0)
}

/// Reads a complete line, and returns it without the newline.
pub fn read_line(stream: &mut impl BufRead) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line)?;
    if line.pop() == Some('\n') { Ok(line) } else { Err(ErrorKind::UnexpectedEof.into()) }
}

impl Pool {
    /// Returns an idle connection, or else a new one.
    fn take(&self) -> io::Result<Connection> {
        while let Some(connection) = self.idle.lock().unwrap().pop() {
            if is_open(connection.get_ref()) {
                return Ok(connection);
            }
        }
        let stream = TcpStream::connect_timeout(&self.address, TIMEOUT)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        Ok(BufReader::new(stream))
    }

    fn call(&self, message: &str) -> Reply {
        let mut connection = self.take().map_err(|_| "unreachable")?;
        connection.get_mut().write_all(format!("{message}\n").as_bytes()).map_err(|_| UNKNOWN)?;
        let reply = match read_line(&mut connection) {
            Ok(line) => line.strip_prefix("ok ").map(String::from).ok_or(line),
            // BUG pool-mixup: the connection is reused after a timeout, so the next call gets the late reply.
            Err(error) if bugs::enabled("pool-mixup") && error.kind() == ErrorKind::WouldBlock => {
                Err(UNKNOWN.into())
            }
            Err(_) => return Err(UNKNOWN.into()),
        };
        self.idle.lock().unwrap().push(connection);
        reply
    }
}

impl Node {
    /// Sends a message to a node, which may be this one, and waits for the reply.
    pub fn call(&self, node: usize, message: &str) -> Reply {
        if node == self.id { self.handle(message) } else { self.peers.0[&node].call(message) }
    }
}

/// Serves one connection from a peer until it closes.
pub fn serve(node: &Node, stream: TcpStream) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let line = match node.handle(&read_line(&mut stream)?) {
            Ok(result) => format!("ok {result}\n"),
            Err(refusal) => format!("{refusal}\n"),
        };
        stream.get_mut().write_all(line.as_bytes())?;
    }
}
