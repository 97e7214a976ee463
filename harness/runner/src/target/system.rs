//! External systems, which are not compiled into Ordalia.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use ordalia_node::{Body, ClusterSizeError, ErrorCode, TargetDeclaration};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, TestRules};

use crate::target::{Target, TargetError};

/// The description of an external system. The simulator cannot run it.
pub trait System: Debug + Send + Sync {
    /// Returns the system's name, request types and options.
    fn info(&self) -> &TargetDeclaration;

    /// Returns the system's default settings. They always include a node count, and include a workload if a
    /// standard one matches the system's requests.
    fn defaults(&self) -> &TestPlan;

    /// Returns the system as configured by these options, which can change its defaults, roles and requests. Returns
    /// `None` if `self` already describes that configuration.
    ///
    /// # Errors
    /// Fails if the description is invalid with this combination of options.
    fn with_options(
        &self,
        _options: &BTreeMap<String, String>,
    ) -> Result<Option<Arc<dyn System>>, TargetError> {
        Ok(None)
    }

    /// Returns a set of workloads that covers every supported request type, starting with the default workload.
    fn workloads(&self) -> Vec<String> {
        self.defaults().workload.iter().cloned().collect()
    }

    /// Returns the request types that the description lists explicitly. A search (a batch of randomized tests) can pass
    /// only if it sends all of them.
    fn required_requests(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns whether randomized tests may vary the node count. This requires that the description does not fix the
    /// count, and that it tells each node who its peers are.
    fn is_resizable(&self) -> bool;

    /// Describes what is missing and how to install it, or returns `None` if the system is installed.
    fn missing(&self) -> Option<String>;

    /// Validates a cluster size.
    ///
    /// # Errors
    /// Fails if the system does not support this size. The error explains what was expected.
    fn check_size(&self, nodes: u16) -> Result<(), ClusterSizeError>;

    /// Creates the target for one run, using the plan's options and hosts.
    ///
    /// # Errors
    /// Fails with an explanation if the options or hosts are not supported.
    fn target(&self, plan: &TestPlan) -> Result<Box<dyn Target>, TargetError>;

    /// Adds the files that are certain to be part of the system under `plan` to a fingerprint. They never determine its version.
    fn add_to_fingerprint(&self, _plan: &TestPlan, _fingerprint: &mut Fingerprint) {}

    /// Returns the parts of the description that decide how strictly the system is tested under `plan`.
    fn test_rules(&self, _plan: &TestPlan) -> TestRules {
        TestRules::default()
    }

    /// Returns sample requests that verify the system's description.
    fn samples(&self) -> SampleRequests;
}

/// Sample requests that verify a system's description.
#[derive(Clone, Debug, Default)]
pub struct SampleRequests {
    /// The samples for one node of a new cluster, in the order in which they are sent.
    pub in_order: Vec<SampleRequest>,
    /// An update request that does not interfere with any other sample.
    pub update: Option<Body>,
    /// A request to send after a restart, with the response that is expected if the node kept its data.
    pub after_restart: Option<SampleRequest>,
    /// A control experiment: updates to a key that no other sample uses, followed by a read of that key. If the read
    /// eventually returns the written value, the requests are described correctly, so an outdated reply to another
    /// sample is a real stale read.
    pub control: Vec<SampleRequest>,
    /// An update to a key that no other sample uses, and a request that shows whether the update took effect.
    pub observed_update: Option<(Body, SampleRequest)>,
    /// Suggested additions to the system's description.
    pub advice: Vec<String>,
}

/// The expected result of a request: the fields that the response must contain, or an error code.
pub type ExpectedResponse = Result<Body, ErrorCode>;

/// A request and its expected response.
#[derive(Clone, Debug)]
pub struct SampleRequest {
    /// The request that is sent to a node.
    pub request: Body,
    /// The reply expected from a working, correctly described node.
    pub expected: ExpectedResponse,
    /// For a read, the stale replies that were correct before earlier samples updated the key.
    pub outdated: Vec<ExpectedResponse>,
    /// Whether to keep retrying the request, for a limited time, while its reply is stale.
    pub is_awaited: bool,
    /// The suggested fix if the reply does not match.
    pub remedy: &'static str,
}
