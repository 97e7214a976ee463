//! The external service, which the nodes call over HTTP.

mod events;
mod server;

pub(crate) use events::ServiceEvents;
pub(crate) use server::Server;
