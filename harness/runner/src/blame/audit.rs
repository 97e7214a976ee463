//! Aborts a run whose clients cannot talk to an external system, so that a client bug is not reported as a
//! bug in the system.
//!
//! A client program that violates its protocol aborts the run immediately. Other errors are suspect only
//! until some response shows that the clients work ([`ParsedResponses`]). After that, they count towards the
//! verdict.

use ordalia_generator::Completion;
use ordalia_history::verdict::text::shorten;
use ordalia_history::{EventType, OpError, Value};
use ordalia_store::record::{
    ACCESS_DENIED, CLIENT_ENDED, MALFORMED_RESPONSE, ParsedResponses, SuspectedConfigError,
};

use crate::load::clients::Job;
use crate::target::ClientKind;
use crate::world::World;

/// The load stops early after this many suspect errors. A single one may occur just before the first
/// well-formed response.
const MAX_SUSPECTS: usize = 10;
/// The maximum length of a request or response quoted in a message, in characters.
const SHOWN: usize = 200;

/// Watches the completions of a run.
pub(crate) struct Audit<'a> {
    world: &'a World<'a>,
    is_external: bool,
    is_load_over: bool,
    fits: ParsedResponses,
    suspects: Vec<Suspect>,
}

/// A request whose error may be a mistake of the clients.
struct Suspect {
    job: Job,
    error: OpError,
}

impl<'a> Audit<'a> {
    pub(crate) fn new(world: &'a World<'a>) -> Self {
        let is_external = world.is_external();
        Self {
            world,
            is_external,
            is_load_over: false,
            fits: ParsedResponses::default(),
            suspects: Vec::new(),
        }
    }

    /// Inspects a completion before it is recorded, and marks responses that the workload cannot parse as
    /// malformed.
    pub(crate) fn inspect(&mut self, job: &Job, completion: &mut Completion, now_ns: u64) {
        if !self.is_external {
            return;
        }
        let f = job.op.f;
        let key = job.op.key.as_ref();
        match &mut completion.error {
            None if completion.kind == EventType::Ok => self.fits.note(f, key, &completion.value, now_ns),
            Some(error) if OpError::is_refusal(&error.kind) => self.fits.note(f, key, &Value::Null, now_ns),
            Some(error) if error.kind == Completion::UNEXPECTED_RESPONSE => {
                let answer = shorten(error.text.as_deref().unwrap_or_default(), SHOWN);
                let text = format!(
                    "the response {answer} does not contain this request's result in the expected format"
                );
                *error = OpError::with_text(MALFORMED_RESPONSE, text);
                self.suspect(job, error);
            }
            Some(error)
                if [MALFORMED_RESPONSE, CLIENT_ENDED, ACCESS_DENIED].contains(&error.kind.as_str()) =>
            {
                self.suspect(job, error);
            }
            _ => {}
        }
    }

    /// Ends the run if any error of the load is still suspect.
    pub(crate) fn end_load(&mut self) {
        self.is_load_over = true;
        let suspect = self.suspects.iter().find(|suspect| self.doubt(suspect).is_some());
        if let Some(suspect) = suspect {
            self.abort(suspect);
        }
    }

    /// Ends the run if a kind of request has never worked. Lesser doubts are left to the verdict.
    pub(crate) fn end_final_phase(&self) {
        let never_worked = self
            .suspects
            .iter()
            .find(|suspect| self.doubt(suspect) == Some(SuspectedConfigError::NeverFitted));
        if let Some(suspect) = never_worked {
            self.abort(suspect);
        }
    }

    fn suspect(&mut self, job: &Job, error: &OpError) {
        let suspect = Suspect { job: job.clone(), error: error.clone() };
        let is_program =
            matches!(self.world.target.inspector().client_kind(job.node), ClientKind::Program { .. });
        if is_program && error.kind == MALFORMED_RESPONSE {
            return self.abort(&suspect);
        }
        let mut suspects = std::mem::take(&mut self.suspects);
        suspects.push(suspect);
        suspects.retain(|suspect| self.doubt(suspect).is_some());
        // Some systems deny requests until they have elected a leader.
        let is_hopeless = suspects.len() >= MAX_SUSPECTS && error.kind != ACCESS_DENIED;
        if is_hopeless
            && !self.is_load_over
            && let Some(last) = suspects.last()
        {
            self.abort(last);
        }
        suspects.truncate(MAX_SUSPECTS);
        self.suspects = suspects;
    }

    fn doubt(&self, Suspect { job, error }: &Suspect) -> Option<SuspectedConfigError> {
        match error.kind.as_str() {
            MALFORMED_RESPONSE => self.fits.doubt(job.op.f, job.op.key.as_ref(), job.invoked_ns),
            _ => (!self.fits.has_response(job.op.f)).then_some(SuspectedConfigError::NeverFitted),
        }
    }

    fn abort(&self, Suspect { job, error }: &Suspect) {
        let remedy = match error.kind.as_str() {
            ACCESS_DENIED => {
                "start the server without authentication, or set `user` and `password`, or `token`, in [client]".to_owned()
            }
            _ => self.world.target.inspector().client_kind(job.node).remedy(),
        };
        let request = shorten(&job.request.to_string(), SHOWN);
        let text = error.text.as_ref().unwrap_or(&error.kind);
        self.world.config_error.get_or_init(|| format!("{request} to {}: {text}; {remedy}", job.node));
    }
}
