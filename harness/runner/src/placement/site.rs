//! Describes where a test's nodes run. A [`Site`] is plain data: no host or container engine is contacted until it is
//! opened.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ordalia_node::NodeId;
use ordalia_store::record::{PlacementInfo, PlacementKind};

use super::containers::Containers;
use super::hosts::Hosts;
use super::running::RunningSystem;
use super::{ExistingClusterPlan, HostsPlan, Placement, PlacementError, Project};
use crate::target::Target;

/// Where a target's nodes run.
#[derive(Clone, Debug, Default)]
pub enum Site {
    /// The nodes run in the [`Target::placement`], usually as child processes of the controller.
    #[default]
    Here,
    /// Each node runs on its own remote host, over ssh.
    Hosts(HostsPlan),
    /// The nodes run as services from a Compose file.
    Containers(Box<Project>),
    /// The nodes are already running and are managed externally.
    Running(ExistingClusterPlan),
}

impl Site {
    /// Returns whether this is [`Site::Here`].
    pub fn is_here(&self) -> bool {
        matches!(self, Self::Here)
    }

    /// Returns why the nodes cannot share a compressed clock, if they cannot.
    pub fn obstacle_to_compression(&self) -> Option<&'static str> {
        match self {
            Self::Here => None,
            Self::Hosts(_) => Some("the nodes run on other hosts"),
            Self::Containers(_) => Some("the nodes run in containers"),
            Self::Running(_) => Some("the nodes are already running"),
        }
    }

    /// Returns one-line notes for the user about how the test uses this site.
    pub fn notes(&self) -> Vec<String> {
        match self {
            Self::Containers(project) => project.notes(),
            Self::Here | Self::Hosts(_) | Self::Running(_) => Vec::new(),
        }
    }

    /// Returns a record of where the first `nodes` nodes run, or `None` for [`Site::Here`].
    pub fn record(&self, nodes: u16) -> Option<PlacementInfo> {
        let (kind, mut places) = match self {
            Self::Here => return None,
            Self::Hosts(plan) => (PlacementKind::Hosts, plan.hosts.clone()),
            Self::Containers(project) => (
                PlacementKind::Containers,
                project.settings.nodes.iter().map(|node| node.service.clone()).collect(),
            ),
            Self::Running(plan) => {
                (PlacementKind::Running, plan.nodes.iter().map(|node| node.name.clone()).collect())
            }
        };
        places.truncate(nodes.into());
        Some(PlacementInfo { kind, places })
    }

    /// Connects to the site and returns its placement. `records` maps each node to its directory under `run`.
    pub(crate) async fn open(
        &self,
        target: &dyn Target,
        run: &Path,
        records: &BTreeMap<NodeId, PathBuf>,
    ) -> Result<Box<dyn Placement>, PlacementError> {
        Ok(match self {
            Self::Here => target.placement()?,
            Self::Hosts(plan) => Box::new(Hosts::connect(plan, records).await?),
            Self::Containers(project) => {
                let logs = std::path::absolute(run.join("services")).map_err(PlacementError::Controller)?;
                Box::new(Box::pin(Containers::create(project, logs)).await?)
            }
            Self::Running(plan) => {
                Box::new(RunningSystem::adopt(plan, records, target.info().timing.start).await?)
            }
        })
    }
}
