//! The nodes: hosts of turmoil that run the service, or nothing while they are down.
//!
//! A host that is down still runs, so that it refuses connections as a machine does whose process has ended.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::future::pending;
use std::io;
use std::rc::Rc;

use ordalia::node::{NodeConfig, NodeId};
use ordalia_sim::{Happened, SimSettings};
use ordalia_store::record::{Ending, NodeDeath};
use tokio::runtime::{Handle, Id};
use turmoil::fs::shim::std::fs;

use super::calls::explain;
use super::{Cluster, Result};
use crate::sandbox::{self, Panic, take_panics};
use crate::{DATA, Service};

/// A node, as the test sees it.
pub(super) struct Host {
    id: NodeId,
    /// The faults that keep it down.
    pub(super) killed_by: BTreeSet<u64>,
    shared: Rc<Shared>,
}

/// What the test and the software of a host tell each other.
#[derive(Default)]
struct Shared {
    is_up: Cell<bool>,
    runtime: Cell<Option<Id>>,
    ending: Cell<Option<Result<Ending>>>,
}

impl Host {
    /// Adds a host to the simulation. It is down.
    pub(super) fn add<S: Service>(
        sim: &mut turmoil::Sim<'static>,
        id: NodeId,
        settings: &SimSettings,
    ) -> Self {
        let options = settings.target.options.clone();
        let bugs = settings.target.bugs.iter().cloned().collect();
        let config = NodeConfig { id, nodes: NodeId::all(settings.nodes), options, bugs };
        let host = Self { id, killed_by: BTreeSet::new(), shared: Rc::default() };
        let shared = Rc::clone(&host.shared);
        sim.host(id.to_string(), move || software::<S>(config.clone(), Rc::clone(&shared)));
        host
    }
}

/// It never ends, because an error would abort the step of turmoil for all other hosts.
async fn software<S: Service>(config: NodeConfig, shared: Rc<Shared>) -> turmoil::Result {
    if shared.is_up.get() {
        shared.runtime.set(Some(Handle::current().id()));
        fs::create_dir_all(DATA)?;
        fs::sync_dir("/")?;
        sandbox::spawn(async move { shared.ending.set(Some(ending(S::node(config).await))) });
    }
    pending().await
}

/// How a node has ended that has returned this.
fn ending(result: turmoil::Result) -> Result<Ending> {
    let Err(why) = result else { return Ok(Ending::Described("it returned".to_owned())) };
    if why.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::AddrInUse) {
        return Err(format!(
            "cannot listen at {why}, which is in use. A simulated kill closes only the sockets that are dropped with the tasks, \
             and not one in a static, a leaked box or a cycle of references"
        ));
    }
    Ok(Ending::Described(format!("it failed: {}", explain(&*why))))
}

impl Cluster<'_> {
    /// Starts a node, unless it runs or a fault keeps it down.
    pub(super) fn start(&mut self, node: NodeId) {
        let host = &self.hosts[node.index()];
        if host.killed_by.is_empty() && !host.shared.is_up.replace(true) {
            self.sim.bounce(node.to_string());
            self.log.trace(|| Happened::Up { node });
        }
    }

    /// Drops all tasks of a node, and with `loses_power` also what it has not synced. Returns whether it was running.
    pub(super) fn stop(&mut self, node: NodeId, loses_power: bool, why: &str) -> bool {
        let was_up = self.hosts[node.index()].shared.is_up.replace(false);
        if loses_power {
            self.sim.crash(node.to_string());
        }
        self.sim.bounce(node.to_string());
        // A killed process runs no destructors, so their panics are not the fault of the service.
        take_panics();
        self.hosts[node.index()].shared.ending.take();
        self.statuses.forget(node);
        if was_up {
            self.log.trace(|| Happened::Down { node, why: why.to_owned() });
        }
        was_up
    }

    /// Records and stops the nodes that have panicked or returned in the last step.
    pub(super) fn notice_deaths(&mut self) -> Result {
        // The first panic of a node is the cause of its others, and of its return.
        let mut panics = take_panics();
        panics.dedup_by_key(|panic| panic.runtime);
        for panic in panics.into_iter().rev() {
            self.blame_panic(panic)?;
        }
        let ended =
            Vec::from_iter(self.hosts.iter().filter_map(|host| Some((host.id, host.shared.ending.take()?))));
        for (node, how) in ended {
            let how = how.map_err(|why| format!("{node} {why}"))?;
            if !self.log.has_load_begun {
                return Err(format!("{node} ended before the test began: {how}"));
            }
            self.stop(node, false, &how.to_string());
            let death =
                NodeDeath { time: self.log.load_ns(), node: node.to_string(), how, log_tail: Vec::new() };
            self.log.run.info.deaths.push(death);
        }
        Ok(())
    }

    fn blame_panic(&self, panic: Panic) -> Result {
        if panic.is_of_simulator() {
            return Err(format!("the simulator cannot run this service: it {panic}"));
        }
        let has_run = |host: &&Host| panic.runtime.is_some() && host.shared.runtime.get() == panic.runtime;
        let host = self.hosts.iter().find(has_run).ok_or_else(|| format!("the client {panic}"))?;
        host.shared.ending.set(Some(Ok(Ending::Panic { location: panic.location, message: panic.message })));
        Ok(())
    }
}
