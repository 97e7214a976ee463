//! A link's port, which accepts, ignores or refuses connection attempts.
//!
//! The kernel completes a handshake before the proxy learns of it, so the outcome of `connect` has to be
//! arranged in advance.

use std::future::poll_fn;
use std::io;
use std::net::{Shutdown, SocketAddr};
use std::sync::Mutex;
use std::task::Poll;

use socket2::SockRef;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::Notify;

use crate::lock;
use crate::network::proxy::Mode;
use crate::network::proxy::socket::set_dropping;
use crate::placement::{PortReservation, reserve_port};

const BACKLOG: u32 = 1024;

/// A listening port on 127.0.0.1. Changes take effect before the setter returns.
#[derive(Debug)]
pub(crate) struct Listener {
    /// Keeps other programs from taking the port while no socket listens on it.
    port: PortReservation,
    runtime: Handle,
    state: Mutex<State>,
    reopened: Notify,
}

#[derive(Debug, Default)]
struct State {
    mode: Mode,
    is_upstream_down: bool,
    /// `None` while connections are being refused.
    socket: Option<TcpListener>,
}

impl Listener {
    /// Listens on a free port.
    pub fn open(runtime: Handle) -> io::Result<Self> {
        let listener =
            Self { port: reserve_port()?, runtime, state: Mutex::default(), reopened: Notify::new() };
        listener.set_mode(Mode::Pass)?;
        Ok(listener)
    }

    pub fn address(&self) -> SocketAddr {
        self.port.addr
    }

    /// Sets how handshakes are treated. Fails if the port cannot be reopened.
    pub fn set_mode(&self, mode: Mode) -> io::Result<()> {
        let mut state = lock(&self.state);
        state.mode = mode;
        self.apply(&mut state)
    }

    /// Sets whether the receiver refuses connections. Fails if the port cannot be reopened.
    pub fn set_upstream_down(&self, is_down: bool) -> io::Result<()> {
        let mut state = lock(&self.state);
        state.is_upstream_down = is_down;
        self.apply(&mut state)
    }

    /// Waits for the next connection. This is cancel safe.
    pub async fn accept(&self) -> io::Result<TcpStream> {
        loop {
            let accepted = poll_fn(|context| match &lock(&self.state).socket {
                Some(socket) => socket.poll_accept(context),
                None => Poll::Pending,
            });
            tokio::select! {
                biased;
                accepted = accepted => return Ok(accepted?.0),
                () = self.reopened.notified() => {}
            }
        }
    }

    fn apply(&self, state: &mut State) -> io::Result<()> {
        // If the link is dropping and the receiver is down, ignore connection attempts instead of refusing them,
        // because a real cut would also drop the refusal.
        let is_dropping = state.mode == Mode::Drop;
        if state.mode == Mode::Reject || (state.is_upstream_down && !is_dropping) {
            if let Some(socket) = state.socket.take() {
                // Closing is not enough, because a forked child shares the socket until it calls exec.
                let _ = SockRef::from(&socket).shutdown(Shutdown::Both);
            }
        } else if let Some(socket) = &state.socket {
            set_dropping(socket, is_dropping);
        } else {
            state.socket = Some(self.listen(is_dropping)?);
            self.reopened.notify_one();
        }
        Ok(())
    }

    fn listen(&self, is_dropping: bool) -> io::Result<TcpListener> {
        let _context = self.runtime.enter();
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.set_reuseport(true)?;
        set_dropping(&socket, is_dropping);
        socket.bind(self.address())?;
        socket.listen(BACKLOG)
    }
}
