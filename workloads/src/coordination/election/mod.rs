//! Elections: clients campaign, act as leader for a while, resign, and query the current leader.
//!
//! A client loses its leadership when its session ends. However, a client that resigns successfully must have
//! been the leader up to that point: no other client was elected in the meantime, and no read returned
//! another leader. Each epoch has one leader, and each new leader has a higher epoch.
//!
//! The leaders in this workload are clients. The `leader` workload tests the cluster's own leader.

mod leadership;

use std::time::Duration;

use ordalia_checker::models::{self, LeaseLockChecker};
use ordalia_checker::{Checker, CheckerInfo};
use ordalia_generator::generators::ClientGenerator;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Value};
use ordalia_node::Body;
use ordalia_vocabulary::recipes::{Leadership, RecipeRequest, RecipeResponse};
use rand::RngExt;
use serde_json::json;

use crate::shared::keys::{Keys, OperationSampler, key, owner};
use crate::shared::settings::{MIN_TIMEOUT, is_gone, lenient_stats, request_key, with_general};

/// The checker of elections.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: "leadership",
    about: "a leader query returns a client that was the leader at some point during the query",
    make: |_| Box::new(leadership::Leadership),
}];

/// The percentage of reads by clients that do not lead.
const ASKING: u32 = 75;
/// The percentage of resignations by clients that lead.
const RESIGNING: u32 = 40;

/// The `election` workload.
pub struct Election {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Election {
    /// Creates the workload, with one election for every two clients.
    pub fn new(settings: &WorkloadSettings) -> Self {
        let elections = (settings.threads as u64).div_ceil(2).max(1);
        Self { settings: *settings, keys: Keys::new(elections, 400, settings) }
    }
}

/// Generates the operations of one thread.
struct Client {
    draws: OperationSampler,
    /// The election that the client won, if it still leads as far as it knows, and the epoch.
    leads: Option<(Value, Value)>,
}

impl Client {
    fn observe(&mut self, last: &Event) {
        match (&*last.f, last.kind) {
            ("campaign", EventType::Ok) => self.leads = last.key.clone().zip(last.value.get(0).cloned()),
            // A failed resignation is repeated, unless the leadership was lost.
            ("resign", EventType::Fail) if !is_gone(last) => {}
            ("resign", _) | (_, EventType::Info) => self.leads = None,
            _ => {}
        }
    }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some(last) = last {
            self.observe(last);
        }
        self.draws.done += 1;
        let number = self.draws.object();
        let choice = self.draws.rng.random_range(0..100);
        let (f, key, value) = match &self.leads {
            Some((election, epoch)) if choice < RESIGNING => ("resign", election.clone(), epoch.clone()),
            Some((election, _)) => ("leader", election.clone(), Value::Null),
            None if choice < ASKING => ("leader", key(number), Value::Null),
            None => ("campaign", key(number), Value::Null),
        };
        Some(Op { f, key: Some(key), value })
    }
}

impl Workload for Election {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn least_timeout(&self) -> Duration {
        MIN_TIMEOUT
    }

    fn load(&self) -> Box<dyn Generator> {
        let client = |draws| Client { draws, leads: None };
        self.settings.paced(self.keys.begin().clients(self.settings.seed, client))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        self.keys.final_reads("leader")
    }

    fn request(&self, op: &Op, process: u64) -> Body {
        let key = request_key(op);
        let owner = owner(process);
        Body::new(&match op.f {
            "campaign" => RecipeRequest::Campaign { key, owner },
            "resign" => RecipeRequest::Resign { key, owner },
            _ => RecipeRequest::Leader { key },
        })
    }

    fn complete(&self, op: &Op, request: &Body, reply: Reply) -> Completion {
        use RecipeResponse::{Elected, Leads, Resigned};
        match (op.f, reply.response()) {
            ("campaign", Some(Elected { epoch })) => Completion::ok(json!([epoch, request.get("owner")])),
            ("resign", Some(Resigned)) => Completion::ok(op.value.clone()),
            ("leader", Some(Leads { leader })) => Completion::ok(
                leader.map_or(Value::Null, |Leadership { owner, epoch }| json!([epoch, owner])),
            ),
            ("leader", _) => Completion::unread(op, reply),
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = lenient_stats()
            .expecting(["campaign", "resign", "leader"])
            .observing(&["campaign"], |operation| {
                operation.f == "resign" || operation.f == "leader" && !operation.output.is_null()
            });
        with_general(
            vec![
                models::Leader.checker(),
                Box::new(LeaseLockChecker::new("campaign", "resign").named("epochs")),
                Box::new(leadership::Leadership),
            ],
            stats,
        )
    }
}
