//! Runs ZooKeeper and Redis as Compose services. The sensors stay on the host, because their events use its
//! clock.

use std::net::{SocketAddr, SocketAddrV4};
use std::path::Path;

use ordalia_runner::placement::{NodeService, Project, Site};
use ordalia_runner::target::TargetError;
use ordalia_store::plan::TestPlan;

use crate::ZookeeperBackedTarget;

/// The name of the service that is the sink, and its port.
const SINK: (&str, u16) = ("redis", 6379);

pub(crate) struct Containers {
    pub project: Box<Project>,
    /// The client address of each server.
    pub servers: Vec<SocketAddrV4>,
    pub sink: Option<SocketAddr>,
}

impl Containers {
    /// The servers are the nodes of the file's own description. The error says what the file lacks.
    pub(crate) fn new(file: &Path, has_sink: bool) -> Result<Self, TargetError> {
        let wrong = |expected: &str| TargetError::Config(format!("{}: expected {expected}", file.display()));
        let Site::Containers(mut project) =
            ordalia_external::load(file)?.target(&TestPlan::default())?.info().site
        else {
            return Err(wrong("a Compose file"));
        };
        let server =
            |node: &NodeService| Some(SocketAddrV4::new(project.address(&node.service)?, node.port?));
        let servers = Vec::from_iter(project.settings.nodes.iter().filter_map(server));
        if servers.len() != usize::from(ZookeeperBackedTarget::SERVERS) {
            return Err(wrong(&format!(
                "{} nodes to act as the ZooKeeper servers",
                ZookeeperBackedTarget::SERVERS
            )));
        }
        if project.keeps_data {
            return Err(wrong(
                "only volumes that are removed after the run; otherwise the sensors would see rounds \
                 from an earlier run",
            ));
        }
        let sink = has_sink
            .then(|| project.address(SINK.0).ok_or_else(|| wrong("a service named redis")))
            .transpose()?;
        // Each server has an endpoint of the bridge in front of it.
        for node in &mut project.settings.nodes {
            node.port = None;
        }
        Ok(Self { project, servers, sink: sink.map(|address| (address, SINK.1).into()) })
    }
}
