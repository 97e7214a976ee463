//! A minimal state machine for unit tests: a compare-and-set register.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use crate::StateMachine;

/// A state machine that holds one number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Register(pub u64);

/// Compare-and-set: if the register holds the first number, replaces it with the second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Swap(pub u64, pub u64);

/// The response to a command or a read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Response {
    Swapped,
    Is(u64),
}

impl StateMachine for Register {
    type Command = Swap;
    type Query = ();
    type Response = Response;
    type Snapshot = u64;

    fn apply(&mut self, Swap(from, to): &Swap) -> Response {
        if self.0 != *from {
            return Response::Is(self.0);
        }
        self.0 = *to;
        Response::Swapped
    }

    fn query(&self, (): &()) -> Response {
        Response::Is(self.0)
    }

    fn snapshot(&self) -> Cow<'_, u64> {
        Cow::Borrowed(&self.0)
    }

    fn restore(number: u64) -> Self {
        Self(number)
    }

    fn weight(_: &Swap) -> usize {
        16
    }
}
