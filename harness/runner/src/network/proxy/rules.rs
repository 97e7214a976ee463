//! Lets a connection watch its link's rules for changes.

use tokio::sync::watch;

use super::close_reason::CloseReason;
use super::{Mode, Rule};

/// The current rules for both directions of a link.
#[derive(Clone)]
pub(crate) struct Rules {
    pub requests: watch::Receiver<Rule>,
    pub responses: watch::Receiver<Rule>,
}

impl Rules {
    /// Whether at least one direction drops its traffic.
    pub fn is_blocked(&self) -> bool {
        self.requests.borrow().mode == Mode::Drop || self.responses.borrow().mode == Mode::Drop
    }

    /// Waits until [`Self::is_blocked`] equals `is_blocked`. Fails if the network was dropped.
    pub async fn wait_until_blocked(&mut self, is_blocked: bool) -> Result<(), CloseReason> {
        loop {
            self.requests.has_changed().map_err(|_| CloseReason::Shutdown)?;
            if self.is_blocked() == is_blocked {
                return Ok(());
            }
            tokio::select! {
                _ = self.requests.changed() => {}
                _ = self.responses.changed() => {}
            }
        }
    }
}
