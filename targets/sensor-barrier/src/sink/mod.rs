//! The unreliable HTTP API to which the leader posts each round's mean measurement.
//!
//! The API records only the first post with a given `id`, but responds to duplicates with status 200 as well, so a
//! post whose response was lost can safely be retried. Status 500 means that nothing was recorded.

use std::collections::BTreeSet;
use std::time::Duration;

use ordalia_node::{ExternalService, ExternalServiceReply, NodeEvent, NodeEventKind, Value};
use serde_json::json;

/// The maximum length of a post's ID, in bytes.
const MAX_ID_BYTES: usize = 64;

/// The API's failure mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Ok,
    Slow,
    Errors,
    Breaks,
    Mixed,
}

/// The outcome of one post.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PostOutcome {
    Success,
    /// The response is delayed by this many milliseconds.
    Late(u64),
    Refused,
    BrokenBefore,
    BrokenAfter,
}

/// The simulated API to which the leader posts each round's mean.
#[derive(Debug)]
pub struct Sink {
    mode: Mode,
    recorded: BTreeSet<String>,
}

impl Sink {
    /// Creates an API with the failure mode selected by the target's `api` option. An unknown mode is treated as
    /// `ok`, which never fails.
    pub fn new(mode: &str) -> Self {
        let mode = match mode {
            "slow" => Mode::Slow,
            "errors" => Mode::Errors,
            "breaks" => Mode::Breaks,
            "mixed" => Mode::Mixed,
            _ => Mode::Ok,
        };
        Self { mode, recorded: BTreeSet::new() }
    }

    /// Samples a post's outcome. Unless the mode is `Ok`, one post in three is slow or fails.
    fn outcome(&self, rng: &mut dyn FnMut() -> u64) -> PostOutcome {
        let mode = match (self.mode, rng() % 3) {
            (Mode::Ok, _) | (_, 1..) => return PostOutcome::Success,
            (Mode::Mixed, _) => match rng() % 3 {
                0 => Mode::Slow,
                1 => Mode::Errors,
                _ => Mode::Breaks,
            },
            (mode, _) => mode,
        };
        match mode {
            Mode::Slow => PostOutcome::Late(100 + rng() % 900),
            Mode::Errors => PostOutcome::Refused,
            _ if rng().is_multiple_of(2) => PostOutcome::BrokenBefore,
            _ => PostOutcome::BrokenAfter,
        }
    }
}

impl ExternalService for Sink {
    fn post(
        &mut self,
        _time_ns: u64,
        path: &str,
        body: &Value,
        rng: &mut dyn FnMut() -> u64,
    ) -> ExternalServiceReply {
        let after = Duration::from_millis(1 + rng() % 4);
        let reply = |status, events| ExternalServiceReply { after, status, events };
        if !is_means(path) {
            return reply(Some(404), Vec::new());
        }
        let Some((id, mut record)) = record(body) else { return reply(Some(400), Vec::new()) };

        // These two failures occur before the post is recorded.
        let outcome = self.outcome(rng);
        match outcome {
            PostOutcome::Refused => return reply(Some(500), Vec::new()),
            PostOutcome::BrokenBefore => return reply(None, Vec::new()),
            PostOutcome::Success | PostOutcome::Late(_) | PostOutcome::BrokenAfter => {}
        }

        // From here on the post is recorded, even if the response is late or lost. `first` is false for a
        // duplicate ID.
        record["first"] = Value::from(self.recorded.insert(id));
        let events = vec![NodeEvent::new(0, NodeEventKind::Ok, "posted", record)];
        match outcome {
            PostOutcome::Late(ms) => {
                ExternalServiceReply { after: Duration::from_millis(ms), status: Some(200), events }
            }
            PostOutcome::BrokenAfter => reply(None, events),
            _ => reply(Some(200), events),
        }
    }
}

/// The URL path to which each round's mean is posted.
pub(crate) const PATH: &str = "/means";

/// Returns whether `path` is [`PATH`] or one of its subpaths.
fn is_means(path: &str) -> bool {
    let path = path.split('?').next().unwrap_or_default();
    path.strip_prefix(PATH).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Parses a post's body into its ID and the record to store. Returns `None` if the body is malformed.
fn record(body: &Value) -> Option<(String, Value)> {
    let id = body.get("id")?.as_str().filter(|id| !id.is_empty() && id.len() <= MAX_ID_BYTES)?;
    let round = body.get("round")?.as_u64()?;
    let epoch = body.get("epoch")?.as_u64()?;
    let mean = body.get("mean")?.as_f64().filter(|mean| mean.is_finite())?;
    let sensor = body.get("sensor")?.as_str().filter(|name| crate::paths::is_sensor(name))?;
    let record = json!({"round": round, "mean": mean, "epoch": epoch, "sensor": sensor, "id": id});
    Some((id.to_owned(), record))
}

#[cfg(test)]
mod tests;
