//! The controller's commands that make a real node behave in a Byzantine way.
//!
//! Each command is a file, so it survives restarts, reaches a paused node, and cannot be issued by a client.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use ordalia_node::Time;
use ordalia_node::byzantine::{ByzantineDirective, ORDER_VARIABLE};

/// The interval at which the file is read.
const INTERVAL: Duration = Duration::from_millis(20);

pub(crate) struct Orders {
    file: Option<PathBuf>,
    next_read: Time,
    current: Option<ByzantineDirective>,
    confirmed: Option<ByzantineDirective>,
}

impl Orders {
    pub(crate) fn open() -> Self {
        let file = std::env::var_os(ORDER_VARIABLE).map(PathBuf::from);
        Self { file, next_read: Time::ZERO, current: None, confirmed: None }
    }

    pub(crate) fn current(&mut self, now: Time) -> Option<ByzantineDirective> {
        if let Some(file) = &self.file
            && now >= self.next_read
        {
            self.next_read = now + INTERVAL;
            self.current = fs::read(file).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        }
        self.current
    }

    /// Creates the file that shows the controller that the node has followed an order.
    pub(crate) fn confirm(&mut self, order: ByzantineDirective) {
        if self.confirmed.replace(order) != Some(order)
            && let Some(file) = &self.file
            && let Err(error) = fs::write(file.with_extension(order.fault.to_string()), "")
        {
            tracing::warn!(%error, "cannot confirm a request for Byzantine behaviour");
        }
    }
}
