//! Lets a cluster outlive its test, so that the next one need not wait for a start, and meets older processes and longer logs.
//!
//! The nodes of such a cluster keep their files in a directory of its own. Each run gets a copy of their logs so far.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::Ordering::Relaxed;

use ordalia_history::FaultEffect;
use ordalia_node::Body;
use ordalia_store::record::RunDirectory;
use ordalia_supervisor::InterceptOptions;
use serde::{Deserialize, Serialize};

use super::World;
use crate::load::preload::read_back::StoredKey;
use crate::placement::MachineRequest;
use crate::target::NodeEnvironment;
use crate::{RunError, TestSettings};

/// The effects that may show long after their fault. A later test would know of no fault that explains them.
const LASTING_EFFECTS: [FaultEffect; 5] = [
    FaultEffect::DisturbsDisk,
    FaultEffect::MovesClock,
    FaultEffect::ChangesMembers,
    FaultEffect::ChangesVersion,
    FaultEffect::Byzantine,
];
/// A test with longer values, in bytes, leaves so much data that later recoveries would outlast the measured timing.
const MAX_VALUE_BYTES: u64 = 4_000;

/// The settings of a cluster that several tests share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedCluster {
    /// Where the nodes keep their files. It has the layout of a run directory.
    pub directory: PathBuf,
    /// What the supervisors intercept. A running process cannot be given more.
    pub intercept: InterceptOptions,
    /// The number of the first key that no earlier test has used.
    pub first_key: u64,
}

/// A healthy cluster between two tests. Dropping it kills the nodes.
pub struct KeptCluster<'t> {
    pub(crate) world: World<'t>,
    pub(crate) legacy: Legacy,
}

/// What the tests on a cluster have shown so far, and the later ones can therefore require.
#[derive(Debug, Default)]
pub(crate) struct Legacy {
    /// The preload, and keys of earlier tests. Every test reads them back.
    pub stored: Vec<StoredKey>,
    /// The first successful request of each [type](ordalia_history::verdict::probe_kind) that can be repeated.
    pub served: BTreeMap<&'static str, Body>,
}

impl KeptCluster<'_> {
    /// Lets the nodes shut down, as at the end of a test.
    ///
    /// # Errors
    /// Fails if a node cannot be stopped.
    pub async fn stop(self) -> Result<(), RunError> {
        self.world.placement.stop_all(TestSettings::STOP_GRACE).await?;
        Ok(self.world.placement.release().await?)
    }
}

impl TestSettings {
    /// Whether a cluster is as good as new after this test has passed.
    pub fn leaves_usable_cluster(&self) -> bool {
        let mut effects = self.schedule.faults.iter().flat_map(|timed| timed.fault.effects());
        !effects.any(|effect| LASTING_EFFECTS.contains(effect))
            && self.plan.value_size.is_none_or(|size| size.max <= MAX_VALUE_BYTES)
    }
}

impl World<'_> {
    /// Whether all nodes run, and keep nothing that a later run would lack or take for its own.
    pub(crate) fn can_be_kept(&self) -> bool {
        self.launches.iter().all(|(node, launch)| {
            let directory = &self.directories[node];
            self.placement.pid(*node).is_some()
                && !launch.piped
                && launch.data_directory.starts_with(directory)
                && launch.log_file == directory.join("log")
                && !directory.join(NodeEnvironment::EVENTS).exists()
        })
    }

    /// Forgets the test that has ended. A node that exits from now on is a finding of the next one.
    pub(crate) fn end_test(&mut self) {
        self.output.withdraw();
        self.deaths.forget_recorded();
        self.holds = Default::default();
        self.followers = Default::default();
        self.has_seen_compaction.store(false, Relaxed);
        self.earlier_tests += 1;
    }

    /// Prepares a kept cluster for its next test.
    pub(crate) async fn continue_with(
        &mut self,
        settings: &TestSettings,
        run: &RunDirectory,
    ) -> Result<(), RunError> {
        self.begin_test(settings, run)?;
        self.earlier_totals = self.network.totals();
        self.traffic.take();
        for &node in self.nodes.iter().filter(|_| self.is_supervised) {
            let taken = self.placement.send_request(node, MachineRequest::TakeFileEvents).await;
            taken.map_err(RunError::system("cannot reach a supervisor"))?;
        }
        Ok(())
    }
}
