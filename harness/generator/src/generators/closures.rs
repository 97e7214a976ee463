//! Generators built from stateful closures.

use ordalia_history::Event;

use crate::{Context, Generator, NextOp};

/// A generator whose `next` is a closure, and which ignores all events.
pub(super) fn from_fn<F: FnMut(&Context<'_>) -> NextOp + Send>(next: F) -> impl Generator + use<F> {
    FromFn(next)
}

struct FromFn<F>(F);

impl<F: FnMut(&Context<'_>) -> NextOp + Send> Generator for FromFn<F> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        (self.0)(context)
    }
}

/// A generator whose `next` is a closure that may ask the inner generator. The inner generator gets all events.
pub(super) fn around<G: Generator, F: FnMut(&mut G, &Context<'_>) -> NextOp + Send>(
    inner: G,
    next: F,
) -> impl Generator {
    NextWrapper { inner, next }
}

struct NextWrapper<G, F> {
    inner: G,
    next: F,
}

impl<G: Generator, F: FnMut(&mut G, &Context<'_>) -> NextOp + Send> Generator for NextWrapper<G, F> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        (self.next)(&mut self.inner, context)
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        self.inner.update(context, event);
    }
}
