//! Links with delay, loss, duplicates, reordering or limited bandwidth.

use std::time::{Duration, Instant};

use ordalia_runner::network::proxy::Rule;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::proxy::support::{DEADLINE, FOREVER, FROM, TO, test_network, test_network_with_seed};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_are_delayed_according_to_the_current_rule() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    let delay = Duration::from_millis(30);
    net.set(Rule { delay, ..Rule::pass() });
    for _ in 0..3 {
        let sent = Instant::now();
        connection.send("late\n").await;
        assert_eq!(connection.receive().await, "late\n");
        assert!(sent.elapsed() >= delay, "{:?}", sent.elapsed());
    }
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    connection.send("very late\n").await;
    net.until("it waits", |c| c.held_messages == 1).await;
    net.set(Rule { delay, ..Rule::pass() });
    assert_eq!(connection.receive().await, "very late\n");
}

#[tokio::test]
async fn responses_are_delayed_independently() {
    let mut net = test_network().await;
    let mut connection = net.connect().await;
    net.network.set_rules(FROM, TO, Rule::pass(), Rule { delay: FOREVER, ..Rule::pass() }).unwrap();
    connection.send("request\n").await;
    assert_eq!(connection.receive().await, "request\n");

    connection.receiver.write_all(b"answer").await.unwrap();
    net.wait_a_while().await;
    assert_eq!(net.counters().returned_bytes, 0);

    net.set(Rule::pass());
    let mut response = [0; 6];
    timeout(DEADLINE, connection.sender.read_exact(&mut response)).await.unwrap().unwrap();
    assert_eq!(&response, b"answer");
}

#[tokio::test]
async fn jitter_preserves_message_order() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { jitter: Duration::from_millis(2), ..Rule::pass() });
    for number in 0..100 {
        connection.send(&format!("{number}\n")).await;
    }
    for number in 0..100 {
        assert_eq!(connection.receive().await, format!("{number}\n"));
    }
    // With up to an hour of jitter, all three messages are almost certain to be held.
    net.set(Rule { jitter: FOREVER, ..Rule::pass() });
    connection.send("a\nb\nc\n").await;
    net.until("they wait", |c| c.held_messages == 3).await;
}

#[tokio::test]
async fn message_loss_is_determined_by_the_seed() {
    let mut arrived = Vec::new();
    for seed in [7, 7, 8] {
        let net = test_network_with_seed(seed).await;
        net.set(Rule { loss: 0.5, ..Rule::pass() });
        let numbers = net.connect().await.numbers(1000).await;
        assert!(numbers.is_sorted_by(|a, b| a < b), "there are no reordered or duplicated messages");
        assert_eq!(net.counters().dropped_messages, 1000 - numbers.len() as u64);
        assert!((400..600).contains(&numbers.len()), "{}", numbers.len());
        net.assert_balance();
        arrived.push(numbers);
    }
    assert_eq!(arrived[0], arrived[1]);
    assert_ne!(arrived[0], arrived[2]);
}

#[tokio::test]
async fn messages_that_span_a_rule_change_are_not_dropped() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    connection.send("half a me").await;
    net.until("the first half is forwarded", |c| c.delivered_bytes == 9).await;
    net.set(Rule { loss: 1.0, ..Rule::pass() });
    connection.send("ssage\nlost\nhalf a loss").await;
    net.until("one is lost", |c| c.dropped_messages == 1 && c.held_bytes == 11).await;
    net.network.heal();
    connection.send(" that is none\n").await;
    assert_eq!(connection.receive().await, "half a message\n");
    assert_eq!(connection.receive().await, "half a loss that is none\n");
}

#[tokio::test]
async fn duplication_delivers_some_messages_twice() {
    let net = test_network().await;
    net.set(Rule { duplicate: 0.5, ..Rule::pass() });
    let mut numbers = net.connect().await.numbers(1000).await;
    assert!((1400..1600).contains(&numbers.len()), "{}", numbers.len());
    assert_eq!(net.counters().duplicated_messages, numbers.len() as u64 - 1000);
    assert!(numbers.is_sorted());
    numbers.dedup();
    assert_eq!(numbers.len(), 1000);
    net.until("all is counted", |c| c.held_bytes == 0).await;
    net.assert_balance();
}

#[tokio::test]
async fn reordering_loses_no_messages() {
    let net = test_network().await;
    net.set(Rule { reorder: 0.3, ..Rule::pass() });
    let mut numbers = net.connect().await.numbers(1000).await;
    let overtaken = numbers.windows(2).filter(|pair| pair[0] > pair[1]).count();
    assert!((150..350).contains(&overtaken), "{overtaken}");
    assert_eq!(net.counters().reordered_messages, overtaken as u64);
    numbers.sort_unstable();
    assert_eq!(numbers, (0..1000).collect::<Vec<_>>());
}

#[tokio::test]
async fn selected_message_type_is_held_until_the_rule_is_lifted() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { held_types: 1, ..Rule::pass() });
    connection.send("{\"type\":\"late\"}\n{\"type\":\"soon\"}\n").await;
    assert_eq!(connection.receive().await, "{\"type\":\"soon\"}\n");
    net.set(Rule { jitter: Duration::from_nanos(1), ..Rule::pass() });
    assert_eq!(connection.receive().await, "{\"type\":\"late\"}\n");
    net.until("all is counted", |c| c.held_bytes == 0).await;
    net.assert_balance();
}

#[tokio::test]
async fn messages_are_replayed_when_the_rule_is_lifted() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { replay: 1.0, ..Rule::pass() });
    connection.send("old\n").await;
    assert_eq!(connection.receive().await, "old\n");
    net.network.heal();
    assert_eq!(connection.receive().await, "old\n");
    net.until("all is counted", |c| c.held_bytes == 0).await;
    net.assert_balance();
}

#[tokio::test]
async fn jammed_link_initially_delivers_nothing() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    for _ in 0..2 {
        net.set(Rule { bandwidth: Some(1_000), jam: FOREVER, ..Rule::pass() });
        connection.send("late\n").await;
        net.until("it waits", |c| c.held_messages == 1).await;
        net.network.heal();
        assert_eq!(connection.receive().await, "late\n");
    }
}

#[tokio::test]
async fn lone_message_is_not_reordered() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { reorder: 1.0, ..Rule::pass() });
    connection.send("alone\n").await;
    assert_eq!(connection.receive().await, "alone\n");
    assert_eq!(net.counters().reordered_messages, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bandwidth_is_never_exceeded() {
    let net = test_network().await;
    let mut connection = net.connect().await;
    net.set(Rule { bandwidth: Some(1_000_000), ..Rule::pass() });
    let started_at = Instant::now();
    let text = "x".repeat(99) + "\n";
    connection.send(&text.repeat(2000)).await;
    drop(connection.sender);
    let mut received = Vec::new();
    timeout(DEADLINE, connection.receiver.read_to_end(&mut received)).await.unwrap().unwrap();
    // The first 10 ms of data is sent immediately as a burst.
    assert!(started_at.elapsed() >= Duration::from_millis(190), "{:?}", started_at.elapsed());
    assert_eq!(received, text.repeat(2000).into_bytes());
    net.until("all is counted", |c| c.held_bytes == 0).await;
    net.assert_balance();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_share_the_bandwidth_of_their_link() {
    let net = test_network().await;
    net.set(Rule { bandwidth: Some(1_000_000), ..Rule::pass() });
    let started_at = Instant::now();
    let one = net.connect().await;
    let two = net.connect().await;
    // About 49 KB each.
    let (one, two) = tokio::join!(one.numbers(10_000), two.numbers(10_000));
    assert_eq!(one, two);
    assert!(started_at.elapsed() >= Duration::from_millis(85), "{:?}", started_at.elapsed());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queue_is_bounded_without_losing_data() {
    const TOTAL: usize = 20 << 20;
    const BOUND: u64 = (8 << 20) + (64 << 10);
    let mut net = test_network().await;
    let connection = net.connect().await;
    net.set(Rule { delay: FOREVER, ..Rule::pass() });
    let mut sender = connection.sender;
    let mut receiver = connection.receiver;
    let text = "x".repeat(1023) + "\n";
    let flood = tokio::spawn(async move {
        for _ in 0..TOTAL / text.len() {
            sender.write_all(text.as_bytes()).await.unwrap();
        }
    });
    net.until("the queue is full", |c| c.held_bytes >= 8 << 20).await;
    net.wait_a_while().await;
    assert!(net.counters().held_bytes <= BOUND, "{:?}", net.counters());
    net.network.heal();
    let mut received = Vec::new();
    timeout(DEADLINE, receiver.read_to_end(&mut received)).await.unwrap().unwrap();
    timeout(DEADLINE, flood).await.unwrap().unwrap();
    assert_eq!(received.len(), TOTAL);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_receiver_slows_its_sender() {
    let mut net = test_network().await;
    let connection = net.connect().await;
    let mut sender = connection.sender;
    let mut receiver = connection.receiver;
    let flood = tokio::spawn(async move {
        for _ in 0..640 {
            sender.write_all(&[b'\n'; 64 << 10]).await.unwrap();
        }
    });
    net.until("the receiver's buffers are full", |c| c.held_bytes > 0).await;
    net.wait_a_while().await;
    assert!(net.counters().held_bytes <= 64 << 10, "{:?}", net.counters());
    let mut received = Vec::new();
    timeout(DEADLINE, receiver.read_to_end(&mut received)).await.unwrap().unwrap();
    timeout(DEADLINE, flood).await.unwrap().unwrap();
    assert_eq!(received.len(), 640 * (64 << 10));
}
