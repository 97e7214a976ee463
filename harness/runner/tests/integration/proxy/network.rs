//! Tests the proxies through the [`Network`] trait, as the fault injectors use them.

use ordalia_nemesis::{CutMode, EvidenceItem, Link, LinkChange};
use ordalia_runner::network::proxy::Proxies;
use ordalia_runner::network::{Network, ProxyNetwork};
use ordalia_runner::target::Wiring;
use tokio::net::TcpListener;

use crate::proxy::support::{FROM, TO};

const LINK: Link = Link { from: FROM, to: TO };
const CUT: LinkChange = LinkChange::Cut(CutMode::Reject);

/// Returns a network whose only link, FROM → TO, has been used once. The receiver closes every connection immediately.
async fn network() -> Box<dyn Network> {
    let proxies = Proxies::start_where(&[FROM, TO], 1, |from, _| from == FROM).unwrap();
    let receiver = TcpListener::bind("127.0.0.1:0").await.unwrap();
    proxies.set_upstream(TO, receiver.local_addr().unwrap()).unwrap();
    tokio::spawn(async move { while receiver.accept().await.is_ok() {} });
    assert!(proxies.is_passable(FROM, TO, std::time::Duration::from_secs(60)).await.unwrap());
    Box::new(ProxyNetwork::new(proxies, Wiring::default()))
}

#[tokio::test]
async fn unused_link_is_not_reported_as_broken() {
    let proxies = Proxies::start_where(&[FROM, TO], 1, |from, _| from == FROM).unwrap();
    let network = ProxyNetwork::new(proxies, Wiring::default());
    network.heal().await;
    assert_eq!(network.broken_links().await, []);
}

#[tokio::test]
async fn link_stays_broken_until_all_its_cuts_end() {
    let network = network().await;
    network.heal().await;
    for fault in [1, 2] {
        let begun = network.change_links(fault, &[LINK, Link { from: TO, to: FROM }], CUT).await;
        let expected = EvidenceItem::LinkRule { links: 1, rule: CUT };
        assert_eq!(begun.evidence.items(), [expected], "the other link does not exist");
    }
    for fault in [1, 2] {
        assert_eq!(network.broken_links().await, [LINK]);
        assert_eq!(network.end(fault).await.effective, Some(true));
    }
    assert_eq!(network.broken_links().await, []);
    assert_eq!(network.totals()[0].connections, 4);
}

#[tokio::test]
async fn heal_restores_a_link_with_an_active_fault() {
    let network = network().await;
    network.change_links(1, &[LINK], CUT).await;
    network.heal().await;
    assert_eq!(network.broken_links().await, []);
}
