//! Systems that are not part of the program.

use std::fmt::Debug;

use ordalia_node::{Body, Declaration, ErrorCode, SizeError};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::Fingerprint;

use crate::target::{Target, TargetError};

/// The description of an external system. The simulator cannot run it.
pub trait System: Debug + Send + Sync {
    /// The system's name, requests and options.
    fn info(&self) -> &Declaration;

    /// The system's usual settings: at least a number of nodes, and a workload if a usual one fits its requests.
    fn defaults(&self) -> &TestPlan;

    /// Whether a search may choose the number of nodes: the description names none, and tells each node its peers.
    fn is_resizable(&self) -> bool;

    /// What is missing and how to install it; `None` if the system is installed.
    fn missing(&self) -> Option<String>;

    /// Checks a number of nodes.
    ///
    /// # Errors
    /// Fails if the system cannot have this size. The error says what is expected.
    fn check_size(&self, nodes: u16) -> Result<(), SizeError>;

    /// The target for one run, with the options and the hosts of a plan.
    ///
    /// # Errors
    /// Fails if they are not possible, and says why.
    fn target(&self, plan: &TestPlan) -> Result<Box<dyn Target>, TargetError>;

    /// Adds the programs and files that the system uses with the options of a plan. By default its version is unknown, so no
    /// stored results are reused.
    fn add_to_fingerprint(&self, _plan: &TestPlan, fingerprint: &mut Fingerprint) {
        fingerprint.mark_unverifiable(&self.info().name);
    }

    /// Requests that show whether its description is right.
    fn samples(&self) -> Samples;
}

/// Requests that show whether the description of a system is right.
#[derive(Clone, Debug, Default)]
pub struct Samples {
    /// The samples for one node of a new cluster, in the order in which they are sent.
    pub in_order: Vec<Sample>,
    /// A request with an effect that disturbs no other sample.
    pub update: Option<Body>,
    /// What the node answers after a restart, if it has kept its data.
    pub after_restart: Option<Sample>,
    /// Updates of a key that no other sample uses, and then its read. If that read fits, the description of both is right.
    pub control: Vec<Sample>,
    /// What the description could have in addition.
    pub advice: Vec<String>,
}

/// Fields that an answer must have, or the refusal.
pub type Expected = Result<Body, ErrorCode>;

/// A request, and what must come back.
#[derive(Clone, Debug)]
pub struct Sample {
    /// The request that is sent to a node.
    pub request: Body,
    /// The reply of a node that works and is described correctly.
    pub expected: Expected,
    /// For a read, the replies that were right before the updates of earlier samples.
    pub outdated: Vec<Expected>,
    /// Whether the request is repeated for a while as long as its reply is an outdated one.
    pub is_awaited: bool,
    /// What to change if something else comes back.
    pub remedy: &'static str,
}
