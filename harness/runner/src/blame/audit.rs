//! Aborts a run whose clients cannot talk to an external system, so that a broken setup is not reported as a bug in
//! the system.
//!
//! An unparsable response is ambiguous: either the system violated its own format, or the target file describes that
//! format incorrectly. Denied requests and client program exits are ambiguous in the same way. The audit resolves this
//! using the rest of the run. If a request of the same type gets a well-formed response, the setup works, and the error
//! is left for the judge. If none does, the setup is probably broken, and troubleshooting advice is more useful than a
//! verdict.
//!
//! # Algorithm
//! 1. Every well-formed response is recorded in [`ParsedResponses`].
//! 2. Every ambiguous error becomes a [`Suspect`]. A suspect is cleared once the recorded responses, whether earlier or
//!    later, show that the setup works for that request. See [`Audit::suspicion`].
//! 3. The run is aborted:
//!    - immediately, if a client program violates its protocol, which is never the system's fault;
//!    - during the load, once there are [`MAX_SUSPECTS`] uncleared suspects, unless the latest error is a denial;
//!    - at the end of the load, if any suspect is uncleared;
//!    - at the end of the final phase, if a suspect's request type has never worked.
//!
//! Built-in targets are not audited, because their clients and nodes share the same types.

use ordalia_generator::Completion;
use ordalia_history::verdict::text::shorten;
use ordalia_history::{EventType, OpError, Value};
use ordalia_store::record::{
    ACCESS_DENIED, CLIENT_ENDED, MALFORMED_RESPONSE, ParsedResponses, SuspectedConfigError,
};

use crate::load::clients::Job;
use crate::target::ClientKind;
use crate::world::World;

/// The error kinds that either a broken setup or a faulty system can cause.
const AMBIGUOUS_ERRORS: [&str; 3] = [MALFORMED_RESPONSE, CLIENT_ENDED, ACCESS_DENIED];
/// The number of uncleared suspects that aborts the load early. One is not enough, because it may occur just before the
/// first well-formed response.
const MAX_SUSPECTS: usize = 10;
/// The maximum length of a request or response quoted in an error message.
const MAX_QUOTED_CHARS: usize = 200;

/// Inspects a run's completions for signs of a broken client setup.
pub(crate) struct Audit<'a> {
    world: &'a World<'a>,
    is_external: bool,
    is_load_over: bool,
    parsed: ParsedResponses,
    /// Up to [`MAX_SUSPECTS`] suspects, oldest first. Cleared ones are removed lazily, when a new one is added.
    suspects: Vec<Suspect>,
}

/// A request whose error may have been caused by the client setup rather than the system.
struct Suspect {
    job: Job,
    error: OpError,
}

impl<'a> Audit<'a> {
    pub(crate) fn new(world: &'a World<'a>) -> Self {
        Self {
            world,
            is_external: world.is_external(),
            is_load_over: false,
            parsed: ParsedResponses::default(),
            suspects: Vec::new(),
        }
    }

    /// Inspects a completion before it is recorded. If the workload could not parse the response, rewrites the
    /// completion's error as a malformed response.
    pub(crate) fn inspect(&mut self, job: &Job, completion: &mut Completion, now_ns: u64) {
        if !self.is_external {
            return;
        }
        let Some(error) = &mut completion.error else {
            if completion.kind == EventType::Ok {
                self.record_response(job, &completion.value, now_ns);
            }
            return;
        };

        // A definite rejection has no result, but it is well-formed, so record it as a response too.
        if OpError::is_refusal(&error.kind) {
            self.record_response(job, &Value::Null, now_ns);
            return;
        }
        if error.kind == Completion::UNEXPECTED_RESPONSE {
            *error = to_malformed_response(error);
        }
        if AMBIGUOUS_ERRORS.contains(&error.kind.as_str()) {
            self.add_suspect(Suspect { job: job.clone(), error: error.clone() });
        }
    }

    /// Aborts the run if any suspect is still uncleared at the end of the load.
    pub(crate) fn end_load(&mut self) {
        self.is_load_over = true;
        if let Some(suspect) = self.suspects.iter().find(|suspect| !self.is_cleared(suspect)) {
            self.abort(suspect);
        }
    }

    /// Aborts the run if any suspect's request type has never received a well-formed response. The remaining suspects
    /// are left for the judge.
    pub(crate) fn end_final_phase(&self) {
        let never_worked = Some(SuspectedConfigError::NeverFitted);
        if let Some(suspect) = self.suspects.iter().find(|suspect| self.suspicion(suspect) == never_worked) {
            self.abort(suspect);
        }
    }

    fn record_response(&mut self, job: &Job, result: &Value, now_ns: u64) {
        self.parsed.note(job.op.f, job.op.key.as_ref(), result, now_ns);
    }

    /// Tracks an ambiguous error, and aborts the run early if the setup is clearly broken.
    fn add_suspect(&mut self, suspect: Suspect) {
        if self.is_protocol_violation(&suspect) {
            self.abort(&suspect);
            return;
        }
        // A denial never ends the load early, because some systems deny requests until they have elected a leader.
        let may_abort = !self.is_load_over && suspect.error.kind != ACCESS_DENIED;

        // The new suspect is removed right away if earlier responses already clear it.
        self.suspects.push(suspect);
        self.remove_cleared_suspects();

        if may_abort
            && self.suspects.len() >= MAX_SUSPECTS
            && let Some(latest) = self.suspects.last()
        {
            self.abort(latest);
        }
        self.suspects.truncate(MAX_SUSPECTS);
    }

    /// Returns whether a user's client program sent a reply that violates the client protocol.
    fn is_protocol_violation(&self, suspect: &Suspect) -> bool {
        matches!(self.client_kind(&suspect.job), ClientKind::Program { .. })
            && suspect.error.kind == MALFORMED_RESPONSE
    }

    fn remove_cleared_suspects(&mut self) {
        let mut suspects = std::mem::take(&mut self.suspects);
        suspects.retain(|suspect| !self.is_cleared(suspect));
        self.suspects = suspects;
    }

    fn is_cleared(&self, suspect: &Suspect) -> bool {
        self.suspicion(suspect).is_none()
    }

    /// Returns why the setup may be to blame for an error, or `None` if the responses so far show that it works.
    fn suspicion(&self, Suspect { job, error }: &Suspect) -> Option<SuspectedConfigError> {
        if error.kind == MALFORMED_RESPONSE {
            // Only a parsed response of the same form clears this error. For example, parsing a value does not show
            // that the client can parse the response for a missing key.
            self.parsed.doubt(job.op.f, job.op.key.as_ref(), job.invoked_ns)
        } else if self.parsed.has_response(job.op.f) {
            // Any well-formed response to this request type shows that the credentials and the client program work.
            None
        } else {
            Some(SuspectedConfigError::NeverFitted)
        }
    }

    /// Sets the world's configuration error, which the runner polls to end the run. Only the first error is kept.
    fn abort(&self, Suspect { job, error }: &Suspect) {
        let remedy = match error.kind.as_str() {
            ACCESS_DENIED => {
                "start the server without authentication, or set `user` and `password`, `token` or `headers` in [client]".to_owned()
            }
            _ => self.client_kind(job).remedy(),
        };
        let request = shorten(&job.request.to_string(), MAX_QUOTED_CHARS);
        let text = error.text.as_ref().unwrap_or(&error.kind);
        self.world.config_error.get_or_init(|| format!("{request} to {}: {text}; {remedy}", job.node));
    }

    fn client_kind(&self, job: &Job) -> ClientKind {
        self.world.target.inspector().client_kind(job.node)
    }
}

/// Converts a workload's [`Completion::UNEXPECTED_RESPONSE`] error, whose text is the raw response.
fn to_malformed_response(unexpected: &OpError) -> OpError {
    let response = shorten(unexpected.text.as_deref().unwrap_or_default(), MAX_QUOTED_CHARS);
    let text =
        format!("the response {response} does not contain this request's result in the expected format");
    OpError::with_text(MALFORMED_RESPONSE, text)
}
