//! A turmoil host, which runs the service, or idles while its node is down.
//!
//! An idle host keeps running so that it refuses connections, like a machine whose server process has exited.

use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;
use std::future::pending;
use std::io;
use std::rc::Rc;

use ordalia::node::{NodeConfig, NodeId};
use ordalia_sim::SimSettings;
use ordalia_store::record::ExitReason;
use tokio::runtime::{Handle, Id};

use super::bypass::BypassDetector;
use super::calls::explain;
use crate::disk::{self, SharedDisk};
use crate::shim::blocking as fs;
use crate::{DATA, Service, sandbox};

/// A node, as the test sees it.
pub(super) struct Host {
    pub(super) id: NodeId,
    /// The faults that keep it down.
    pub(super) killed_by: BTreeSet<u64>,
    pub(super) shared: Rc<SharedHostState>,
}

/// The state that the test shares with a host's software.
#[derive(Default)]
pub(super) struct SharedHostState {
    pub(super) is_up: Cell<bool>,
    pub(super) runtime: Cell<Option<Id>>,
    pub(super) ending: Cell<Option<Result<ExitReason, String>>>,
    /// Set when the node first starts.
    pub(super) disk: OnceCell<SharedDisk>,
    pub(super) bypass: BypassDetector,
}

impl Host {
    /// Adds a host to the simulation. It is down.
    pub(super) fn add<S: Service>(
        sim: &mut turmoil::Sim<'static>,
        id: NodeId,
        settings: &SimSettings,
    ) -> Self {
        let options = settings.plan.options.clone();
        let bugs = settings.plan.bugs.iter().cloned().collect();
        let config = NodeConfig { id, nodes: NodeId::all(settings.nodes()), options, bugs };
        let host = Self { id, killed_by: BTreeSet::new(), shared: Rc::default() };
        let shared = Rc::clone(&host.shared);
        sim.host(id.to_string(), move || software::<S>(config.clone(), Rc::clone(&shared)));
        host
    }
}

/// It never ends, because an error would abort the step of turmoil for all other hosts.
async fn software<S: Service>(config: NodeConfig, shared: Rc<SharedHostState>) -> turmoil::Result {
    if shared.is_up.get() {
        shared.runtime.set(Some(Handle::current().id()));
        let disk = disk::current()?;
        shared.disk.get_or_init(|| disk);
        shared.bypass.watch()?;
        fs::create_dir_all(DATA)?;
        fs::sync_dir("/")?;
        sandbox::spawn(async move { shared.ending.set(Some(ending(S::node(config).await))) });
    }
    pending().await
}

/// How a node has ended that has returned this.
fn ending(result: turmoil::Result) -> Result<ExitReason, String> {
    let Err(why) = result else { return Ok(ExitReason::Described("it returned".to_owned())) };
    if why.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::AddrInUse) {
        return Err(format!(
            "cannot listen on {why}, which is in use. A simulated kill only closes sockets that are \
             dropped along with their tasks, not those held in a static, a leaked box or a reference \
             cycle"
        ));
    }
    Ok(ExitReason::Described(format!("it failed: {}", explain(&*why))))
}
