//! The return type of asynchronous methods on targets, placements and networks.

use std::pin::Pin;

/// A boxed future, so that traits with asynchronous methods can be trait objects.
pub type BoxedFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
