//! The requests of the first guest; see [`Control`](crate::Control).

use std::io;
use std::os::fd::AsFd;

use nix::errno::Errno;
use nix::libc;

use crate::Failure;
use crate::control::{Reply, Request};
use crate::protocol::Message;
use crate::tracer::call::CallError;
use crate::tracer::state::{Key, Kind};
use crate::tracer::{Tracer, sys};

impl Tracer {
    /// Carries out a request, and keeps the reply for the next read of the descriptor.
    pub(super) fn obey(&mut self, key: Key, request: &[u8]) -> Result<(), CallError> {
        let mut reply = Reply::Done;
        match serde_json::from_slice(request).map_err(|_| Errno::EINVAL)? {
            Request::AddAddress(host, address) => self.network.add_address(host, address),
            Request::SetLink(from, to, state) => {
                self.network.set_link(from, to, state);
                self.show_network()?;
            }
            Request::AddRelay(relay) => reply = Reply::Address(self.network.add_relay(relay)?),
            Request::Mute(host) => self.network.mute(host),
            Request::DestroyOrphans(host) => self.network.destroy_orphans(host),
            Request::Count(from, to) => reply = Reply::Counts(self.network.link_counts(from, to)),
            Request::Tell(text) => {
                Message::Told(text).send().map_err(Failure::internal("reach the controller"))?;
                // The controller's byte is never read, so every later request sees it too.
                if sys::poll_now(io::stdin().as_fd(), libc::POLLIN) != 0 {
                    reply = Reply::Interrupted;
                }
            }
        }
        if let Some(Kind::Control(unread)) = self.descriptors.kind(key) {
            *unread = serde_json::to_vec(&reply).map_err(Failure::internal("reply to a guest"))?;
        }
        Ok(())
    }
}
