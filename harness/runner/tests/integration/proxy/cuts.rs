//! Tests for cutting links, by blocking or resetting connections, and for closing connections.

use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_runner::network::proxy::{Proxies, ProxyError, Rule};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::proxy::support::{
    DEADLINE, FOREVER, FROM, TO, TestNetwork, assert_closed, assert_dial_is_reset, assert_reset, test_network,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_forwards_data_in_both_directions() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    connection.send("one\ntwo\nthr").await;
    assert_eq!(connection.receive().await, "one\n");
    assert_eq!(connection.receive().await, "two\n");
    connection.send("ee\n").await;
    assert_eq!(connection.receive().await, "three\n");
    connection.receiver.get_mut().write_all(b"back").await.unwrap();
    let mut back = [0; 4];
    timeout(DEADLINE, connection.sender.read_exact(&mut back)).await.unwrap().unwrap();
    assert_eq!(&back, b"back");
    net.until("all is counted", |c| c.delivered_messages == 3 && c.returned_bytes == 4).await;
    let counters = net.counters();
    assert_eq!((counters.offered_messages, counters.offered_bytes), (3, 14));
    assert_eq!((counters.connections_accepted, counters.connections_open), (1, 1));
    net.assert_balance();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_blocked_link_delivers_everything_after_the_heal() {
    let mut net = test_network().await;
    let mut old = net.connect().await;
    old.send("before\n").await;
    assert_eq!(old.receive().await, "before\n");
    net.until("all is counted", |c| c.delivered_messages == 1).await;

    net.set(Rule::drop());
    let before = net.counters();
    old.send("held\n").await;
    old.receiver.get_mut().write_all(b"back").await.unwrap();
    let mut new = net.dial().await;
    new.write_all(b"new\n").await.unwrap();
    net.until("the new connection is there", |c| c.connections_open == 2).await;
    net.wait_a_while().await;
    let during = net.counters();
    assert_eq!(
        (during.offered_bytes, during.delivered_bytes),
        (before.offered_bytes, before.delivered_bytes)
    );
    assert_eq!(during.returned_bytes, 0);

    net.network.heal();
    assert_eq!(old.receive().await, "held\n");
    let mut back = [0; 4];
    timeout(DEADLINE, old.sender.read_exact(&mut back)).await.unwrap().unwrap();
    let mut line = String::new();
    net.accept().await.read_line(&mut line).await.unwrap();
    assert_eq!(line, "new\n");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_that_were_read_before_the_cut_are_blocked_too() {
    let mut net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    connection.send("on its way\n").await;
    net.until("it waits in the proxy", |c| c.held_messages == 1).await;
    // Without the cut, the message would be due now.
    net.set(Rule::drop());
    net.wait_a_while().await;
    assert_eq!((net.counters().delivered_messages, net.counters().held_messages), (0, 1));
    net.network.heal();
    assert_eq!(connection.receive().await, "on its way\n");
    net.until("nothing is held", |c| c.held_bytes == 0).await;
    net.assert_balance();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cut_takes_effect_before_set_rule_returns() {
    let mut net = test_network().await;
    let connection = net.connect().await;
    let mut sender = connection.sender;
    let mut receiver = connection.receiver;
    let flood = tokio::spawn(async move { while sender.write_all(b"flood\n").await.is_ok() {} });
    let sink = tokio::spawn(async move { tokio::io::copy(&mut receiver, &mut tokio::io::sink()).await });
    let mut last = 0;
    for _ in 0..20 {
        net.until("the flood flows", |c| c.delivered_messages > last + 100).await;
        net.set(Rule::drop());
        let after_cut = net.counters();
        net.wait_a_while().await;
        assert_eq!(after_cut, net.counters());
        net.assert_balance();
        last = after_cut.delivered_messages;
        net.network.heal();
    }
    flood.abort();
    sink.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rejecting_link_resets_old_and_new_connections() {
    let mut net = test_network().await;
    let mut old = net.connect().await;
    old.send("before\n").await;
    assert_eq!(old.receive().await, "before\n");
    net.set(Rule::reject());
    assert_reset(&mut old.sender).await;
    assert_reset(old.receiver.get_mut()).await;
    assert_dial_is_reset(net.network.address(FROM, TO).unwrap()).await;
    net.until("both are counted", |c| c.connections_rejected == 2 && c.connections_open == 0).await;
    net.network.heal();
    let mut again = net.connect().await;
    again.send("after\n").await;
    assert_eq!(again.receive().await, "after\n");
    net.wait_a_while().await;
}

#[tokio::test]
async fn a_blocked_connection_is_reset_when_the_rule_changes_to_reject() {
    let net = test_network().await;
    net.set(Rule::drop());
    let mut held = net.dial().await;
    net.until("it is held", |c| c.connections_open == 1).await;
    net.set(Rule::reject());
    assert_reset(&mut held).await;
}

#[tokio::test]
async fn a_rule_applies_to_one_direction_only() {
    let net = test_network().await;
    let back = TcpListener::bind("127.0.0.1:0").await.unwrap();
    net.network.set_upstream(FROM, back.local_addr().unwrap()).unwrap();
    net.set(Rule::drop());
    let mut sender = TcpStream::connect(net.network.address(TO, FROM).unwrap()).await.unwrap();
    sender.write_all(b"x").await.unwrap();
    let (mut receiver, _) = timeout(DEADLINE, back.accept()).await.unwrap().unwrap();
    timeout(DEADLINE, receiver.read_exact(&mut [0])).await.unwrap().unwrap();
}

#[tokio::test]
async fn closes_and_resets_propagate_to_the_other_side() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    connection.send("last words\n").await;
    drop(connection.sender);
    let mut received = String::new();
    timeout(DEADLINE, connection.receiver.read_to_string(&mut received)).await.unwrap().unwrap();
    assert_eq!(received, "last words\n");
    drop(connection.receiver);

    let mut connection = net.connect().await;
    drop(connection.receiver);
    assert_closed(&mut connection.sender).await;
    drop(connection.sender);

    let mut connection = net.connect().await;
    connection.receiver.get_ref().set_zero_linger().unwrap();
    drop(connection.receiver);
    assert_reset(&mut connection.sender).await;

    let mut connection = net.connect().await;
    connection.sender.set_zero_linger().unwrap();
    drop(connection.sender);
    assert_reset(connection.receiver.get_mut()).await;
    net.until("all have ended", |c| c.connections_open == 0).await;
    net.assert_balance();
}

#[tokio::test]
async fn delayed_data_is_delivered_after_the_sender_has_closed() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    connection.send("last words\nand half a").await;
    net.until("it was read", |c| c.offered_bytes == 21).await;
    drop(connection.sender);
    net.until("it waits", |c| c.held_bytes == 21).await;
    net.network.heal();
    let mut received = String::new();
    timeout(DEADLINE, connection.receiver.read_to_string(&mut received)).await.unwrap().unwrap();
    assert_eq!(received, "last words\nand half a");
}

#[tokio::test]
async fn data_discarded_by_a_reset_is_counted() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    connection.send("one\ntwo\nhalf").await;
    net.until("it was read", |c| c.offered_bytes == 12).await;
    connection.receiver.get_ref().set_zero_linger().unwrap();
    drop(connection.receiver);
    assert_reset(&mut connection.sender).await;
    net.until("it is discarded", |c| c.discarded_messages == 2 && c.discarded_bytes == 12).await;
    assert_eq!((net.counters().held_messages, net.counters().held_bytes), (0, 0));
}

#[tokio::test]
async fn a_connection_to_an_unreachable_receiver_is_reset() {
    let net = test_network().await;
    drop(net.receiver);
    let address = net.network.address(FROM, TO).unwrap();
    assert_dial_is_reset(address).await;
    let unreachable = |from, to| net.network.counters(from, to).unwrap().connections_unreachable;
    assert_eq!(unreachable(FROM, TO), 1);
    // A receiver whose address was never set (n1) is unreachable too.
    let address = net.network.address(TO, FROM).unwrap();
    assert_dial_is_reset(address).await;
    assert_eq!(unreachable(TO, FROM), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rule_change_while_connecting_does_not_reconnect() {
    let net = test_network().await;
    for turn in 1..=200 {
        let mut sender = net.dial().await;
        sender.write_all(b"once\n").await.unwrap();
        let mut receiver = tokio::select! {
            receiver = net.accept() => receiver,
            () = async { loop {
                net.set(Rule { delay: Duration::from_nanos(1), ..Rule::pass() });
                net.set(Rule::pass());
                tokio::task::yield_now().await;
            } } => unreachable!("rules change until the connection is made"),
        };
        net.set(Rule { delay: Duration::from_nanos(turn), ..Rule::pass() });
        let mut line = String::new();
        timeout(DEADLINE, receiver.read_line(&mut line)).await.unwrap().unwrap();
        assert_eq!(line, "once\n", "turn {turn}");
    }
}

#[tokio::test]
async fn upstream_address_can_be_changed() {
    let net = test_network().await;
    let elsewhere = TcpListener::bind("127.0.0.1:0").await.unwrap();
    net.network.set_upstream(TO, elsewhere.local_addr().unwrap()).unwrap();
    let _sender = net.dial().await;
    timeout(DEADLINE, elsewhere.accept()).await.unwrap().unwrap();
}

#[tokio::test]
async fn dropping_the_network_closes_everything() {
    let net = test_network().await;
    let mut open = net.connect().await;
    net.set(Rule::drop());
    let mut held = net.dial().await;
    let address = net.network.address(FROM, TO).unwrap();
    net.until("both are there", |c| c.connections_open == 2).await;
    drop(net.network);
    assert_closed(&mut open.sender).await;
    assert_closed(open.receiver.get_mut()).await;
    assert_closed(&mut held).await;
    let closed = async { while TcpStream::connect(address).await.is_ok() {} };
    timeout(DEADLINE, closed).await.unwrap();
}

#[tokio::test]
async fn there_is_a_link_for_each_ordered_pair_of_nodes() {
    let nodes = NodeId::all(3);
    let network = Proxies::start(&nodes, 1).unwrap();
    let links: Vec<String> = network.links().iter().map(|(from, to)| format!("{from}{to}")).collect();
    assert_eq!(links, ["n1n2", "n1n3", "n2n1", "n2n3", "n3n1", "n3n2"]);
    let unknown = NodeId::new(4);
    assert!(matches!(network.address(FROM, FROM), Err(ProxyError::UnknownLink { .. })));
    assert!(matches!(network.counters(FROM, unknown), Err(ProxyError::UnknownLink { .. })));
    let nowhere = network.set_upstream(unknown, "127.0.0.1:1".parse().unwrap());
    assert_eq!(nowhere.unwrap_err().to_string(), "there is no node n4 in this network");
    let wrong = network.set_rule(FROM, TO, Rule { loss: 2.0, ..Rule::pass() }).unwrap_err();
    let expected =
        "the rule for the link from n1 to n2 is invalid: loss: expected a probability from 0 to 1, found 2";
    assert_eq!(wrong.to_string(), expected);
    let receiver = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    network.set_upstream(TO, receiver.local_addr().unwrap()).unwrap();
    tokio::spawn(async move { while receiver.accept().await.is_ok() {} });
    network.set_rule(FROM, TO, Rule { loss: 2.0, ..Rule::reject() }).unwrap_err();
    assert!(network.is_passable(FROM, TO, DEADLINE).await.unwrap(), "the old rule stays in force");
    assert!(matches!(Proxies::start(&[FROM, FROM], 1), Err(ProxyError::Duplicate(FROM))));
}

#[test]
fn start_fails_outside_a_runtime() {
    assert!(matches!(Proxies::start(&[FROM, TO], 1), Err(ProxyError::NoRuntime)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn is_passable_checks_an_idle_link() {
    let net = test_network().await;
    let soon = Duration::from_millis(50);
    assert!(net.network.is_passable(FROM, TO, DEADLINE).await.unwrap());
    assert_eq!(net.accept().await.read_line(&mut String::new()).await.unwrap(), 0, "there is no data");
    net.set(Rule::drop());
    assert!(!net.network.is_passable(FROM, TO, soon).await.unwrap(), "a blocked link does not respond");
    net.set(Rule::reject());
    assert!(!net.network.is_passable(FROM, TO, DEADLINE).await.unwrap());
    net.network.heal();
    assert!(net.network.is_passable(FROM, TO, DEADLINE).await.unwrap());
    let nobody = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    net.network.set_upstream(TO, nobody).unwrap();
    assert!(!net.network.is_passable(FROM, TO, DEADLINE).await.unwrap(), "nobody listens there");
}

/// Returns the sender's end of a connection whose receiver has lost power.
async fn half_open(net: &mut TestNetwork) -> TcpStream {
    let mut connection = net.connect().await;
    connection.send("one\n").await;
    connection.receive().await;
    net.network.announce_power_loss(TO);
    drop(connection.receiver);
    net.wait_a_while().await;
    assert_eq!(net.counters().connections_open, 1);
    connection.sender
}

#[tokio::test]
async fn a_half_open_connection_is_reset_only_when_the_survivor_sends() {
    let mut net = test_network().await;
    let mut sender = half_open(&mut net).await;
    sender.write_all(b"two\n").await.unwrap();
    assert_reset(&mut sender).await;
}

#[tokio::test]
async fn a_keepalive_probe_detects_a_half_open_connection() {
    let mut net = test_network().await;
    let mut sender = half_open(&mut net).await;
    SockRef::from(&sender).set_tcp_keepalive(&TcpKeepalive::new().with_time(Duration::from_secs(1))).unwrap();
    assert_reset(&mut sender).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_link_accepts_connections_but_holds_their_data() {
    let mut net = test_network().await;
    net.network.carry_streams();
    net.set(Rule { accepts_connections: true, ..Rule::drop() });
    let mut connection = timeout(DEADLINE, net.connect()).await.expect("the handshake was dropped");
    connection.send("held\n").await;
    net.wait_a_while().await;
    assert_eq!(net.counters().delivered_bytes, 0);

    net.network.heal();
    assert_eq!(connection.receive().await, "held\n");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn abandoned_requests_arrive_after_the_sender_is_reset() {
    let net = test_network().await;
    let mut old = net.connect().await;
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    old.send("queued\n").await;
    net.until("it waits in the proxy", |c| c.held_messages == 1).await;
    net.set(Rule::drop());

    net.network.abandon_connections(FROM, TO).unwrap();
    assert_reset(&mut old.sender).await;
    net.network.heal();
    assert_eq!(old.receive().await, "queued\n");
    // The sender never closed its side, so the receiver must not see a graceful close.
    assert_reset(old.receiver.get_mut()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn abandoned_requests_are_held_while_the_link_is_cut() {
    let mut net = test_network().await;
    let mut old = net.connect().await;
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    old.send("queued\n").await;
    net.until("it waits in the proxy", |c| c.held_messages == 1).await;
    net.set(Rule::drop());

    net.network.abandon_connections(FROM, TO).unwrap();
    assert_reset(&mut old.sender).await;
    net.wait_a_while().await;
    assert_eq!(old.receiver.get_ref().try_read(&mut [0]).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
}
