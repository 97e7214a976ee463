//! A resource that an owner has, or waits for, during its session: a lock, leadership or a membership.

use ordalia_node::{ErrorCode, ErrorReply, Key, Value};
use ordalia_vocabulary::coordination::SessionNumber;
use ordalia_vocabulary::recipes::RecipeResponse;

use crate::client::{Session, SessionEvent};
use crate::recipes::{Election, ElectionOutcome, Lock, LockOutcome, Membership, MembershipOutcome};

ordalia_node::named! {
    /// A resource kind, with the name of the parent node for resources of that kind.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(super) enum Kind {
        Lock = "locks",
        Leadership = "elections",
        Hold = "holders",
        Member = "members",
    }
}

impl Kind {
    /// Returns the parent node's path for a key.
    pub fn directory(self, key: &Key) -> String {
        format!("/{self}/{key}")
    }
}

/// The outcome for one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Acquired,
    Released,
    Failed(ErrorReply),
}

#[derive(Debug)]
enum Recipe {
    Lock(Lock),
    Election(Election),
    Membership(Membership),
}

#[derive(Debug)]
pub(super) struct Resource {
    kind: Kind,
    recipe: Recipe,
    /// Whether the resource is being released.
    pub is_releasing: bool,
}

impl Resource {
    /// Starts acquiring a resource.
    pub fn acquire(kind: Kind, key: &Key, owner: &str, session: &mut Session) -> Self {
        let directory = kind.directory(key);
        let name = Value::from(owner);
        let recipe = match kind {
            Kind::Lock => Recipe::Lock(Lock::acquire(directory, name, session)),
            Kind::Leadership => Recipe::Election(Election::campaign(directory, name, session)),
            Kind::Hold | Kind::Member => {
                Recipe::Membership(Membership::join(&directory, owner, name, session))
            }
        };
        Self { kind, recipe, is_releasing: false }
    }

    /// Leaves a group that the owner may have joined through another agent.
    pub fn leave_by_name(key: &Key, owner: &str, session: &mut Session) -> Self {
        let kind = Kind::Member;
        let membership = Membership::leave_by_name(&kind.directory(key), owner, session);
        Self { kind, recipe: Recipe::Membership(membership), is_releasing: true }
    }

    /// Checks with the ensemble whether the owner is still a member, because another agent may have left for it.
    pub fn confirm(&mut self, session: &mut Session) {
        if let (Kind::Member, Recipe::Membership(membership)) = (self.kind, &mut self.recipe) {
            membership.confirm(session);
        }
    }

    /// Releases the resource, or stops waiting for it.
    pub fn release(&mut self, session: &mut Session) {
        self.is_releasing = true;
        match &mut self.recipe {
            Recipe::Lock(lock) => lock.release(session),
            Recipe::Election(election) => election.resign(session),
            Recipe::Membership(membership) => membership.leave(session),
        }
    }

    pub fn on(&mut self, event: &SessionEvent, session: &mut Session) -> Option<Outcome> {
        Some(match &mut self.recipe {
            Recipe::Lock(lock) => match lock.on(event, session)? {
                LockOutcome::Acquired { .. } => Outcome::Acquired,
                LockOutcome::Released => Outcome::Released,
                LockOutcome::Lost => lost(),
                LockOutcome::Failed(refusal) => Outcome::Failed(refusal),
            },
            Recipe::Election(election) => match election.on(event, session)? {
                ElectionOutcome::Elected { .. } => Outcome::Acquired,
                ElectionOutcome::Resigned => Outcome::Released,
                ElectionOutcome::Lost => lost(),
                ElectionOutcome::Failed(refusal) => Outcome::Failed(refusal),
            },
            Recipe::Membership(membership) => match membership.on(event, session)? {
                MembershipOutcome::Joined => Outcome::Acquired,
                MembershipOutcome::Left => Outcome::Released,
                MembershipOutcome::Failed(refusal) => Outcome::Failed(refusal),
            },
        })
    }

    /// Returns the response for the owner, if it holds the resource.
    pub fn acquired(&self, session: SessionNumber) -> Option<RecipeResponse> {
        match &self.recipe {
            Recipe::Lock(lock) => lock.token().map(|token| RecipeResponse::Acquired { token }),
            Recipe::Election(election) => election.epoch().map(|epoch| RecipeResponse::Elected { epoch }),
            Recipe::Membership(membership) => membership.is_joined().then_some(match self.kind {
                Kind::Hold => RecipeResponse::Held { session },
                _ => RecipeResponse::Joined,
            }),
        }
    }

    /// Returns the response for the owner after a release.
    pub fn released(kind: Kind) -> RecipeResponse {
        match kind {
            Kind::Lock => RecipeResponse::Released,
            Kind::Leadership => RecipeResponse::Resigned,
            Kind::Hold | Kind::Member => RecipeResponse::Left,
        }
    }
}

fn lost() -> Outcome {
    Outcome::Failed(ErrorReply::new(ErrorCode::Abort, "another client removed its node"))
}
