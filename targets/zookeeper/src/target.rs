//! Starting ZooKeeper's servers, and reading their status.

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_node::{NodeId, Status};
use ordalia_runner::placement::{LaunchSpec, ListenerLookup, installed_program, own_address};
use ordalia_runner::target::{BoxedFuture, NodeEnvironment, NodeReport, TargetError};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// The path of the program in Debian. Its manifest lists the other archives that it needs.
const ARCHIVE: &str = "/usr/share/java/zookeeper.jar";

/// The ports of a server. Each server has its own loopback address.
const CLIENT_PORT: u16 = 2181;
const QUORUM_PORT: u16 = 2888;
const ELECTION_PORT: u16 = 3888;

/// The maximum length of the reply to a four-letter command, in bytes.
const MAX_REPORT: u64 = 64 << 10;

/// ZooKeeper as an ensemble.
#[derive(Debug, Default)]
pub(crate) struct Zookeeper {
    java: PathBuf,
    listeners: ListenerLookup,
}

impl Zookeeper {
    /// Creates the target, if ZooKeeper is installed.
    ///
    /// # Errors
    /// Fails if ZooKeeper is not installed. The error says what is missing.
    pub fn installed() -> Result<Self, TargetError> {
        let java = installed_program("java").ok_or_else(|| {
            TargetError::NotInstalled(
                "ZooKeeper requires java, which is not installed (Debian: default-jre-headless)".to_owned(),
            )
        })?;
        if !Path::new(ARCHIVE).is_file() {
            return Err(TargetError::NotInstalled(format!(
                "ZooKeeper is not installed: cannot find {ARCHIVE} (Debian: zookeeper)"
            )));
        }
        Ok(Self { java, listeners: ListenerLookup::default() })
    }
}

/// The client address of the server with this reserved port.
pub(crate) fn client_address(reserved: SocketAddr) -> SocketAddrV4 {
    SocketAddrV4::new(own_address(reserved), CLIENT_PORT)
}

/// The timing of a server. Session timeouts are accurate to about two ticks.
const TIMING: &str =
    "tickTime=100\ninitLimit=100\nsyncLimit=30\nminSessionTimeout=200\nmaxSessionTimeout=600000\n";

/// The configuration of a server. `servers` are all servers with their reserved ports.
fn configuration(environment: &NodeEnvironment, servers: &BTreeMap<NodeId, SocketAddr>) -> String {
    let data = environment.data.display();
    let mut text = TIMING.to_owned();
    text += &format!(
        "dataDir={data}\nmaxClientCnxns=0\nclientPort={CLIENT_PORT}\nclientPortAddress={}\n",
        own_address(environment.listen)
    );
    for (node, reserved) in servers {
        let node = *node;
        let reserved = *reserved;
        let address = own_address(reserved);
        text += &format!("server.{}={address}:{QUORUM_PORT}:{ELECTION_PORT}\n", node.number());
    }
    text
}

const LOGGING: &str = "log4j.rootLogger=INFO, out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n\
    log4j.appender.out.layout=org.apache.log4j.PatternLayout\n\
    log4j.appender.out.layout.ConversionPattern=%d{ISO8601} %-5p [%t] %c{1}: %m%n\n";

impl Zookeeper {
    pub(crate) fn status(
        &self,
        server: SocketAddrV4,
        within: Duration,
    ) -> BoxedFuture<'_, Result<NodeReport, TargetError>> {
        Box::pin(async move {
            let report = timeout(within, report(server)).await;
            let status = report.map_err(|_| TargetError::Timeout(within))??;
            Ok(NodeReport { pid: self.listeners.process(server), fsyncs: None, status })
        })
    }

    /// How to start a server.
    pub(crate) fn server(
        &self,
        environment: &NodeEnvironment,
        servers: &BTreeMap<NodeId, SocketAddr>,
    ) -> LaunchSpec {
        let data = environment.data.display();
        let class_path = format!("{data}:{ARCHIVE}");
        let arguments = [
            "-Xms64m",
            "-Xmx512m",
            "-Djava.net.preferIPv4Stack=true",
            "-Dzookeeper.admin.enableServer=false",
            "-Dzookeeper.4lw.commands.whitelist=*",
            "-cp",
            &class_path,
            "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            "zoo.cfg",
        ];
        let files = [
            ("zoo.cfg", configuration(environment, servers)),
            ("myid", environment.node.number().to_string()),
            ("log4j.properties", LOGGING.to_owned()),
        ];
        LaunchSpec {
            program: self.java.clone(),
            args: arguments.map(str::to_owned).to_vec(),
            working_directory: Some(environment.data.clone()),
            data_directory: environment.data.clone(),
            files: files.map(|(name, text)| (name.to_owned(), text)).into(),
            log_file: environment.log.clone(),
            ..LaunchSpec::default()
        }
    }
}

/// The status of a server. The error is for people.
pub(crate) async fn report(server: SocketAddrV4) -> Result<Status, TargetError> {
    let text = four_letters(server, "srvr").await.map_err(TargetError::other)?;
    read_status(&text).ok_or_else(|| {
        TargetError::Unavailable(format!("the server is not serving requests: {:?}", text.trim()))
    })
}

/// Sends a four-letter command to a server (ZooKeeper Administrator's Guide, "The Four Letter Words").
async fn four_letters(server: SocketAddrV4, word: &str) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(word.as_bytes()).await?;
    let mut text = String::new();
    stream.take(MAX_REPORT).read_to_string(&mut text).await?;
    Ok(text)
}

/// Parses the reply to `srvr`; `None` if the server is not in a quorum. A follower does not report its leader here, so
/// only the leader itself is known to lead.
fn read_status(text: &str) -> Option<Status> {
    let field = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    let role = field("Mode")?.to_owned();
    let numbers = ["Outstanding", "Connections", "Node count"];
    let numbers = numbers.into_iter().filter_map(|name| {
        let number: u64 = field(name)?.parse().ok()?;
        Some((name.to_lowercase().replace(' ', "_"), number.into()))
    });
    let zxid = field("Zxid").map(|zxid| ("zxid".to_owned(), zxid.into()));
    Some(Status { role, fields: numbers.chain(zxid).collect(), ..Status::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_status_contains_the_role_of_a_server_in_a_quorum() {
        let status =
            read_status("Zookeeper version: 3.8.0\nZxid: 0x100000002\nMode: leader\nNode count: 5\n");
        let status = status.unwrap();
        assert!(status.is_leader());
        assert_eq!(status.fields["node_count"], 5);
        assert_eq!(status.fields["zxid"], "0x100000002");
        assert_eq!(read_status("This ZooKeeper instance is not currently serving requests\n"), None);
    }
}
