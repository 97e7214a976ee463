//! Where the nodes of a test are to run. This is plain data; nothing is contacted until it is opened.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ordalia_node::NodeId;
use ordalia_store::record::{Placed, PlacementKind};

use super::containers::Containers;
use super::hosts::Hosts;
use super::running::RunningSystem;
use super::{HostsPlan, Placement, PlacementError, Project, RunningPlan};
use crate::target::Target;

/// Where the nodes of a target run.
#[derive(Clone, Debug, Default)]
pub enum Site {
    /// In the [`Target::placement`], usually as children of the controller.
    #[default]
    Here,
    /// Each on a host of its own, over ssh.
    Hosts(HostsPlan),
    /// As services of a Compose file.
    Containers(Box<Project>),
    /// They run already, and somebody else has started them.
    Running(RunningPlan),
}

impl Site {
    /// Whether this is [`Site::Here`].
    pub fn is_here(&self) -> bool {
        matches!(self, Self::Here)
    }

    /// The ways in which a test here could change or remove the user's own data, each as one line. A test with a hazard
    /// starts only with the user's consent.
    pub fn hazards(&self) -> Vec<String> {
        match self {
            Self::Here | Self::Hosts(_) => Vec::new(),
            Self::Containers(project) => project.hazards.clone(),
            Self::Running(plan) => {
                let describe =
                    |reset| format!("the system is already running, and `{reset}` resets each of its nodes");
                plan.resets.iter().map(describe).collect()
            }
        }
    }

    /// What the user should know about how the test uses this site, one line each.
    pub fn notes(&self) -> Vec<String> {
        match self {
            Self::Containers(project) => project.notes(),
            Self::Here | Self::Hosts(_) | Self::Running(_) => Vec::new(),
        }
    }

    /// The record of where the first nodes are. `None` for [`Site::Here`].
    pub fn record(&self, nodes: u16) -> Option<Placed> {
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
        Some(Placed { kind, places })
    }

    /// Takes control of the places. `records` has the directory of each node in the directory `run`.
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
