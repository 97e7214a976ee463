//! Systems that are not part of the program.

use std::collections::BTreeMap;
use std::fmt::Debug;

use ordalia_node::{Body, Declaration, ErrorCode};
use ordalia_store::plan::TestPlan;

use crate::target::Target;

/// The description of an external system. The simulator cannot run it.
pub trait System: Debug + Send + Sync {
    /// Its name, requests and options.
    fn info(&self) -> &Declaration;

    /// Its usual settings: at least a workload and a number of nodes.
    fn defaults(&self) -> &TestPlan;

    /// If it is not installed: what is missing, and how to install it.
    fn missing(&self) -> Option<String>;

    /// Checks a number of nodes.
    ///
    /// # Errors
    /// What is expected.
    fn check_size(&self, nodes: u16) -> Result<(), String>;

    /// The target for one run.
    ///
    /// # Errors
    /// Why these options are not possible.
    fn target(&self, options: &BTreeMap<String, String>) -> Result<Box<dyn Target>, String>;

    /// Requests that show whether its description is right.
    fn samples(&self) -> Samples;
}

/// Requests that show whether the description of a system is right.
#[derive(Clone, Debug, Default)]
pub struct Samples {
    /// For one node of a new cluster, in this order.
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
    /// The request.
    pub request: Body,
    /// The right reply.
    pub expected: Expected,
    /// For a read, the replies that were right before the updates of earlier samples.
    pub outdated: Vec<Expected>,
    /// What to change if something else comes back.
    pub remedy: &'static str,
}
