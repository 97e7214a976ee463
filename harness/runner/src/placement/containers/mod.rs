//! Runs the services in a Compose file as nodes, using the Docker or Podman CLI.
//!
//! Compose resolves the file and creates and starts a [`Project`]'s containers, including building images and creating
//! volumes. Kills, pauses and restarts use `docker` or `podman` commands, and link faults use
//! [filters](crate::network::filter). A [`Janitor`] removes the containers, volumes and network, even if the controller
//! is killed with `kill -9`.
//!
//! A restarted container has a new network namespace. It keeps its IP and MAC addresses, so its peers' ARP
//! entries remain valid, and a new filter reapplies the active faults.

mod compose;
mod container;
mod engine;
mod environment;
mod extends;
mod hazards;
mod mounts;
mod ports;
mod profiles;
mod project;
mod replicas;
mod roles;
mod startup;
mod stderr;
mod subnet;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub use compose::{Compose, EngineChoice, ResolvedProject};
use container::Container;
use engine::Engine;
use futures_util::future::join_all;
use ordalia_node::NodeId;
pub use project::{NodeService, Project, ProjectSettings};
pub use replicas::replica_names;
use roles::{Restart, Role};
use tokio::task::spawn_blocking;

#[cfg(doc)]
use super::janitor::Janitor;
use super::{
    Exit, LaunchSpec, LocalPlacement, MachineRequest, MachineResponse, PauseEvidence, Pipes, Placement,
    PlacementError, StartEvidence, StopEvidence,
};
use crate::network::Network;
use crate::network::filter::{Filter, FilterNetwork, FilterProcess, Lifetime};
use crate::target::{BoxedFuture, Ports, TargetError};

/// A [`Placement`] that runs the nodes listed in the project in containers, and any additional nodes as local
/// processes. Dropping it removes the containers.
pub(super) struct Containers {
    containers: Arc<BTreeMap<NodeId, Container>>,
    others: LocalPlacement,
    engine: Arc<Engine>,
    project: Project,
    /// Services assumed to be long-running, because they were still running when the test started.
    guessed_sidecars: Vec<String>,
}

impl Containers {
    /// Creates and starts all services. `logs` is the log directory for services that are not nodes.
    pub(super) async fn create(project: &Project, logs: PathBuf) -> Result<Self, PlacementError> {
        let others = LocalPlacement::new()?;
        let engine = Arc::new(Engine::up(project, logs).await.map_err(|why| unusable(project, why))?);
        let mut containers = BTreeMap::new();
        let nodes = &project.settings.nodes;
        for (node, service) in NodeId::all(nodes.len() as u16).into_iter().zip(nodes) {
            containers.insert(node, Container::new(node, service, project, &engine)?);
        }
        let mut guessed_sidecars = Vec::new();
        for (name, service) in &project.services {
            let is_guessed = project.settings.jobs.is_none() && service.restart != Restart::Always;
            if is_guessed
                && service.role != Role::Node
                && engine.state(&project.container(name)).await.is_ok_and(|state| state.is_alive())
            {
                guessed_sidecars.push(name.clone());
            }
        }
        Ok(Self {
            containers: Arc::new(containers),
            others,
            engine,
            project: project.clone(),
            guessed_sidecars,
        })
    }

    /// Fails if a service that we assumed to be long-running has exited like a one-off job. Such a job may have
    /// modified the data during the test, and those changes must not be blamed on the nodes.
    async fn check_for_late_jobs(&self) -> Result<(), PlacementError> {
        for name in &self.guessed_sidecars {
            let state = self.engine.state(&self.project.container(name)).await;
            // A sidecar may legitimately crash when a node fails, so a non-zero exit status counts only if the service
            // already looked like a job.
            let is_possible_job = self.project.services[name].role == Role::PossibleJob;
            if state.is_ok_and(|state| !state.is_alive() && (state.exit_code == 0 || is_possible_job)) {
                let why = format!(
                    "the {name} service exited during the test, so it may be a job that modified the \
                     data; add `jobs: [{name}]` alongside `nodes` to wait for it, or `jobs: []` if it \
                     is harmless"
                );
                return Err(unusable(&self.project, TargetError::Config(why)));
            }
        }
        Ok(())
    }
}

fn unusable(project: &Project, why: TargetError) -> PlacementError {
    PlacementError::Unusable { place: project.settings.file.display().to_string(), why }
}

/// Each method delegates to the node's container if it has one, and to the local placement otherwise.
impl Placement for Containers {
    fn reserve_address(&mut self, node: NodeId, ports: Ports, nodes: usize) -> io::Result<SocketAddr> {
        match self.containers.get(&node).and_then(|container| Some((container.address, container.port?))) {
            Some(address) => Ok(address.into()),
            None => self.others.reserve_address(node, ports, nodes),
        }
    }

    fn network(&self, for_peers: &BTreeMap<NodeId, SocketAddr>, seed: u64) -> Option<Arc<dyn Network>> {
        let nodes = self.containers.iter().filter_map(|(node, container)| {
            Some((
                *node,
                container.place(),
                SocketAddrV4::new(container.address, for_peers.get(node)?.port()),
            ))
        });
        let containers = Arc::downgrade(&self.containers);
        let start = move |node| {
            let pid = containers.upgrade().and_then(|containers| containers.get(&node)?.pid());
            let pid = pid.ok_or_else(|| io::Error::other("its container is not running"))?;
            Ok(Box::new(FilterProcess::start(Some(pid))?) as Box<dyn Filter>)
        };
        Some(Arc::new(FilterNetwork::new(
            nodes,
            BTreeMap::new(),
            seed,
            Lifetime::Incarnation,
            Box::new(start),
        )))
    }

    fn start<'a>(
        &'a self,
        node: NodeId,
        spec: &'a LaunchSpec,
    ) -> BoxedFuture<'a, Result<(StartEvidence, Option<Pipes>), PlacementError>> {
        let Some(container) = self.containers.get(&node) else { return self.others.start(node, spec) };
        Box::pin(async move { Ok((container.start(&spec.log_file).await?, None)) })
    }

    fn exec(
        &self,
        node: NodeId,
        command: LaunchSpec,
    ) -> BoxedFuture<'_, Result<(Exit, String), PlacementError>> {
        match self.containers.get(&node) {
            Some(container) => self.others.exec(node, container.inside(command)),
            None => self.others.exec(node, command),
        }
    }

    fn kill(&self, node: NodeId) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        self.containers
            .get(&node)
            .map_or_else(|| self.others.kill(node), |container| Box::pin(container.stop(None)))
    }

    fn stop(&self, node: NodeId, grace: Duration) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        self.containers
            .get(&node)
            .map_or_else(|| self.others.stop(node, grace), |container| Box::pin(container.stop(Some(grace))))
    }

    fn pause(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        self.containers
            .get(&node)
            .map_or_else(|| self.others.pause(node), |container| Box::pin(container.set_paused(true)))
    }

    fn resume(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        self.containers
            .get(&node)
            .map_or_else(|| self.others.resume(node), |container| Box::pin(container.set_paused(false)))
    }

    fn stop_all(&self, grace: Duration) -> BoxedFuture<'_, Result<Vec<StopEvidence>, PlacementError>> {
        Box::pin(async move {
            // Check before stopping the nodes, because some services exit when the nodes do.
            let late_jobs = self.check_for_late_jobs().await;
            let others = self.others.stop_all(grace).await;
            let results =
                join_all(self.containers.values().map(|container| container.stop(Some(grace)))).await;
            join_all(self.containers.values().map(Container::complete_log)).await;
            let results = results
                .into_iter()
                .filter(|result| !matches!(result, Err(PlacementError::NotRunning { .. })));
            late_jobs?;
            results.chain(others?.into_iter().map(Ok)).collect()
        })
    }

    fn release(&self) -> BoxedFuture<'_, Result<(), PlacementError>> {
        let engine = Arc::clone(&self.engine);
        Box::pin(async {
            self.engine.save_logs(&self.project).await;
            spawn_blocking(move || engine.down())
                .await
                .map_err(|error| PlacementError::Controller(error.into()))?
        })
    }

    fn failure(&self) -> Option<PlacementError> {
        self.containers.values().find_map(Container::failure)
    }

    fn pid(&self, node: NodeId) -> Option<i32> {
        self.containers.get(&node).map_or_else(|| self.others.pid(node), Container::pid)
    }

    fn try_exit(&self, node: NodeId) -> Option<Exit> {
        self.containers.get(&node).map_or_else(|| self.others.try_exit(node), Container::exit)
    }

    fn has_running_listener(&self, node: NodeId, address: SocketAddr) -> BoxedFuture<'_, bool> {
        // We cannot inspect a container's sockets.
        Box::pin(async move {
            !self.containers.contains_key(&node) && self.others.has_running_listener(node, address).await
        })
    }

    fn send_request(
        &self,
        node: NodeId,
        request: MachineRequest,
    ) -> BoxedFuture<'_, io::Result<MachineResponse>> {
        self.others.send_request(node, request)
    }

    fn fetch<'a>(&'a self, node: NodeId, file: &'a Path) -> BoxedFuture<'a, io::Result<PathBuf>> {
        Box::pin(async move {
            if let Some(container) = self.containers.get(&node) {
                container.complete_log().await;
            }
            Ok(file.to_owned())
        })
    }
}
