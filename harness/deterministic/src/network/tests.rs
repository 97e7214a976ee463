use ordalia_nemesis::{LinkChange, compose};

use super::*;
use crate::time::{MILLISECOND, SECOND};

const CLIENT: Host = Host(1);
const SERVER: Host = Host(2);
const SERVER_IP: Ipv4Addr = Ipv4Addr::new(10, 0, 2, 2);
const ADDRESS: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(SERVER_IP), 80);

/// Two hosts.
struct Test(Network);

impl Test {
    fn new() -> Self {
        let mut network = Network::new(1);
        network.add_address(CLIENT, Ipv4Addr::new(10, 0, 1, 2));
        network.add_address(SERVER, SERVER_IP);
        Self(network)
    }

    fn wait(&mut self, duration_ns: u64) {
        let end_ns = self.0.now_ns + duration_ns;
        while self.0.next_time_ns() <= end_ns {
            self.0.advance(self.0.next_time_ns().max(self.0.now_ns));
        }
        self.0.advance(end_ns);
    }

    fn disturb(&mut self, changes: &[LinkChange]) {
        self.0.set_link(CLIENT, SERVER, compose(changes));
        self.0.set_link(SERVER, CLIENT, compose(changes));
    }

    fn listen(&mut self) -> SocketId {
        let listener = self.0.open(SERVER, Protocol::Tcp);
        self.0.bind(listener, ADDRESS).unwrap();
        self.0.listen(listener, 1).unwrap();
        listener
    }

    fn dial(&mut self) -> SocketId {
        let client = self.0.open(CLIENT, Protocol::Tcp);
        assert_eq!(self.0.connect(client, ADDRESS), Err(Errno::EINPROGRESS));
        self.wait(MILLISECOND);
        client
    }

    /// Two hosts that share a network, with a listener and the address of a relay to it.
    fn with_relay(has_lines: bool) -> (Self, SocketId, SocketAddr) {
        let mut test = Self(Network::new(1));
        let listener = test.0.open(SERVER, Protocol::Tcp);
        let upstream = (Ipv4Addr::LOCALHOST, 80).into();
        test.0.bind(listener, upstream).unwrap();
        test.0.listen(listener, 1).unwrap();
        let address = test.0.add_relay(Relay { from: CLIENT, to: SERVER, upstream, has_lines }).unwrap();
        (test, listener, address)
    }

    /// Two hosts that share a network, with the sockets of a connection through a relay for lines.
    fn relayed() -> (Self, SocketId, SocketId) {
        let (mut test, listener, address) = Self::with_relay(true);
        let client = test.0.open(CLIENT, Protocol::Tcp);
        assert_eq!(test.0.connect(client, address), Err(Errno::EINPROGRESS));
        test.wait(MILLISECOND);
        let (server, _) = test.0.next_connection(listener).unwrap();
        (test, client, server)
    }

    /// The sockets of the client and of the server.
    fn connect(&mut self) -> (SocketId, SocketId) {
        let listener = self.listen();
        let client = self.dial();
        let (server, _) = self.0.next_connection(listener).unwrap();
        self.0.accept(listener);
        (client, server)
    }

    fn read(&mut self, id: SocketId) -> Result<Vec<u8>, Errno> {
        self.0.receive(id, usize::MAX, false).map(|received| received.bytes)
    }

    fn set(&mut self, id: SocketId, name: OptionName, value: i32) {
        self.0.set_option(id, name, value.to_ne_bytes().to_vec()).unwrap();
    }
}

#[test]
fn a_stream_arrives_whole_and_in_order_under_all_faults_of_packets() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    let delay = LinkChange::Delay { delay_ms: 5, jitter_ms: 20 };
    test.disturb(&[LinkChange::Loss(0.2), LinkChange::Duplicate(0.2), LinkChange::Reorder(0.2), delay]);
    let sent = Vec::from_iter((0..3_000_000_u32).map(|number| (number % 251) as u8));
    let mut written = 0;
    let mut received = Vec::new();
    for _ in 0..20_000 {
        written += test.0.send(client, &sent[written..], None).unwrap_or(0);
        test.wait(50 * MILLISECOND);
        received.extend(test.read(server).unwrap_or_default());
    }
    assert!(received == sent, "{} of {} bytes", received.len(), sent.len());
}

#[test]
fn a_reader_that_does_not_read_stops_the_writer_without_breaking_the_connection() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    while test.0.send(client, &[7; 100_000], None).is_ok() {
        test.wait(MILLISECOND);
    }
    test.wait(3600 * SECOND);
    assert_eq!(test.0.readiness(client), Readiness::default());
    while test.read(server).is_ok() {
        test.wait(MILLISECOND);
    }
    assert_eq!(test.0.queued_bytes(client), (0, 0));
}

#[test]
fn data_sent_during_a_cut_arrives_with_the_next_retransmission() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    test.disturb(&[LinkChange::Cut(CutMode::Drop)]);
    test.0.send(client, b"late", None).unwrap();
    test.wait(2 * SECOND);
    test.disturb(&[]);
    // The retransmissions are at 0.2, 0.6, 1.4 and 3 s.
    test.wait(900 * MILLISECOND);
    assert_eq!(test.read(server), Err(Errno::EAGAIN));
    test.wait(200 * MILLISECOND);
    assert_eq!(test.read(server).unwrap(), b"late");
}

#[test]
fn a_rejecting_cut_resets_the_end_that_sends() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    test.disturb(&[LinkChange::Cut(CutMode::Reject)]);
    test.0.send(client, b"x", None).unwrap();
    test.wait(MILLISECOND);
    assert_eq!([test.read(client), test.read(server)], [Err(Errno::ECONNRESET), Err(Errno::EAGAIN)]);
}

#[test]
fn a_connection_is_refused_without_a_listener_and_times_out_behind_a_cut() {
    let mut test = Test::new();
    let refused = test.dial();
    assert_eq!(test.0.connection_result(refused), Err(Errno::ECONNREFUSED));

    test.disturb(&[LinkChange::Cut(CutMode::Drop)]);
    let silent = test.dial();
    test.wait(126 * SECOND);
    assert_eq!(test.0.connection_result(silent), Err(Errno::EINPROGRESS));
    test.wait(2 * SECOND);
    assert_eq!(test.0.connection_result(silent), Err(Errno::ETIMEDOUT));
}

#[test]
fn keep_alive_finds_a_cut_and_leaves_a_working_connection_alone() {
    let mut test = Test::new();
    let (client, _) = test.connect();
    test.set(client, (SOL_SOCKET, libc::SO_KEEPALIVE), 1);
    for name in [libc::TCP_KEEPIDLE, libc::TCP_KEEPINTVL, libc::TCP_KEEPCNT] {
        test.set(client, (libc::IPPROTO_TCP, name), 2);
    }
    test.wait(60 * SECOND);
    assert_eq!(test.read(client), Err(Errno::EAGAIN));
    test.disturb(&[LinkChange::Cut(CutMode::Drop)]);
    test.wait(7 * SECOND);
    assert_eq!(test.read(client), Err(Errno::ETIMEDOUT));
}

#[test]
fn a_closed_connection_leaves_no_state_behind() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    test.0.close(client);
    test.wait(MILLISECOND);
    assert_eq!(test.read(server).unwrap(), b"");
    test.0.close(server);
    test.wait(MILLISECOND);
    // Only the listener remains.
    assert_eq!([test.0.sockets.len(), test.0.connections.len(), test.0.timers.len()], [1, 0, 0]);
}

#[test]
fn each_host_has_its_own_ports() {
    let mut test = Test::new();
    let anywhere = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), 80);
    let results = [CLIENT, SERVER, SERVER].map(|host| {
        let socket = test.0.open(host, Protocol::Tcp);
        test.0.bind(socket, anywhere)
    });
    assert_eq!(results, [Ok(()), Ok(()), Err(Errno::EADDRINUSE)]);
}

#[test]
fn a_datagram_is_duplicated_by_its_link() {
    let mut test = Test::new();
    let server = test.0.open(SERVER, Protocol::Udp);
    test.0.bind(server, ADDRESS).unwrap();
    let client = test.0.open(CLIENT, Protocol::Udp);
    test.disturb(&[LinkChange::Duplicate(1.0)]);
    test.0.send(client, b"x", Some(ADDRESS)).unwrap();
    test.wait(MILLISECOND);
    let reads = [test.read(server), test.read(server), test.read(server)];
    assert_eq!(reads, [Ok(b"x".to_vec()), Ok(b"x".to_vec()), Err(Errno::EAGAIN)]);
}

#[test]
fn the_peer_of_a_destroyed_socket_is_reset_only_when_it_sends() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    test.disturb(&[LinkChange::Cut(CutMode::Drop)]);
    test.0.close(server);
    test.0.destroy_orphans(SERVER);
    test.disturb(&[]);
    test.wait(60 * SECOND);
    assert_eq!(test.read(client), Err(Errno::EAGAIN));

    test.0.send(client, b"ping", None).unwrap();
    test.wait(SECOND);
    assert_eq!(test.read(client), Err(Errno::ECONNRESET));
}

#[test]
fn a_slow_link_splits_some_messages() {
    let mut test = Test::new();
    let (client, server) = test.connect();
    test.disturb(&[LinkChange::Delay { delay_ms: 10, jitter_ms: 0 }]);
    let mut reads = Vec::new();
    for _ in 0..50 {
        test.0.send(client, b"message", None).unwrap();
        for _ in 0..50 {
            test.wait(MILLISECOND);
            reads.extend(test.read(server));
        }
    }
    assert!(reads.len() > 50);
    assert_eq!(reads.concat(), b"message".repeat(50));
}

#[test]
fn a_cut_relay_holds_responses_back_and_delivers_them_when_it_heals() {
    let (mut test, client, server) = Test::relayed();
    test.0.set_link(CLIENT, SERVER, compose(&[LinkChange::Cut(CutMode::Drop)]));
    test.0.send(server, b"late", None).unwrap();
    test.wait(2 * SECOND);
    assert_eq!(test.read(client), Err(Errno::EAGAIN));
    test.disturb(&[]);
    test.wait(MILLISECOND);
    assert_eq!(test.read(client).unwrap(), b"late");
}

#[test]
fn a_handshake_through_a_stream_relay_needs_both_directions() {
    for (from, to) in [(CLIENT, SERVER), (SERVER, CLIENT)] {
        let (mut test, _, address) = Test::with_relay(false);
        test.0.set_link(from, to, compose(&[LinkChange::Cut(CutMode::Drop)]));
        let client = test.0.open(CLIENT, Protocol::Tcp);
        assert_eq!(test.0.connect(client, address), Err(Errno::EINPROGRESS));
        test.wait(2 * SECOND);
        assert_eq!(test.0.connect(client, address), Err(Errno::EALREADY));
    }
}

#[test]
fn a_cut_of_the_opposite_link_does_not_affect_a_relay_for_lines() {
    let (mut test, client, server) = Test::relayed();
    test.0.set_link(SERVER, CLIENT, compose(&[LinkChange::Cut(CutMode::Drop)]));
    test.0.send(server, b"now", None).unwrap();
    test.wait(MILLISECOND);
    assert_eq!(test.read(client).unwrap(), b"now");
}

#[test]
fn a_relay_that_rejects_resets_both_ends_of_an_idle_connection() {
    let (mut test, client, server) = Test::relayed();
    test.disturb(&[LinkChange::Cut(CutMode::Reject)]);
    assert_eq!([test.read(client), test.read(server)], [Err(Errno::ECONNRESET), Err(Errno::ECONNRESET)]);
}

#[test]
fn a_relay_records_a_retransmitted_line_once() {
    let (mut test, client, _) = Test::relayed();
    test.disturb(&[LinkChange::Delay { delay_ms: 900, jitter_ms: 0 }]);
    test.0.send(client, b"one\ntwo\n", None).unwrap();
    test.wait(5 * SECOND);
    let bytes = Vec::from_iter(test.0.take_transmissions().into_iter().flat_map(|sent| sent.payload));
    assert_eq!(bytes, b"one\ntwo\n");
}

#[test]
fn a_power_loss_leaves_a_relayed_connection_half_open() {
    let (mut test, client, server) = Test::relayed();
    test.0.mute(SERVER);
    test.0.close(server);
    test.0.destroy_orphans(SERVER);
    test.wait(60 * SECOND);
    assert_eq!(test.read(client), Err(Errno::EAGAIN));
    test.0.send(client, b"anyone?", None).unwrap();
    test.wait(MILLISECOND);
    assert_eq!(test.read(client), Err(Errno::ECONNRESET));
}

#[test]
fn retransmissions_take_none_of_the_bandwidth_of_a_relay() {
    let (mut test, client, server) = Test::relayed();
    test.disturb(&[LinkChange::Bandwidth(100_000)]);
    for _ in 0..3 {
        test.0.send(client, &[7; 100_000], None).unwrap();
        test.wait(1100 * MILLISECOND);
        assert_eq!(test.read(server).unwrap().len(), 100_000);
    }
}

#[test]
fn acknowledgements_are_no_evidence_that_a_relay_was_slow() {
    let (mut test, client, _) = Test::relayed();
    test.disturb(&[LinkChange::Delay { delay_ms: 50, jitter_ms: 0 }]);
    test.0.send(client, b"one way", None).unwrap();
    test.wait(SECOND);
    assert_eq!(test.0.link_counts(SERVER, CLIENT).shaped.delayed, 0);
}
