//! The client host, which performs each call in a separate task with the user's client.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use ordalia::generator::{Reply, Thread};
use ordalia::history::OpError;
use ordalia::node::{Body, ErrorReply, NodeId};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, timeout_at};

use crate::{Service, sandbox};

/// The name of the host of all clients.
pub(super) const CLIENTS: &str = "clients";

/// The thread of the requests that are repeated. No client has its number.
pub(super) const RETRIES: Thread = Thread::MAX;

/// The kind of error if the client's `invoke` has returned an error that is no refusal.
pub(super) const FAILED: &str = "invoke-failed";
pub(super) const TIMEOUT: &str = "timeout";

/// A request of a client thread to a node.
pub(super) struct Call {
    pub thread: Thread,
    pub node: NodeId,
    pub request: Body,
    pub timeout: Duration,
}

type Replies = Rc<RefCell<Vec<(Thread, Reply)>>>;

/// The test's endpoint, outside all hosts.
pub(super) struct Caller {
    calls: UnboundedSender<Call>,
    replies: Replies,
}

/// The end of the host of the clients.
pub(super) struct Calls {
    calls: UnboundedReceiver<Call>,
    replies: Replies,
}

pub(super) fn channel() -> (Caller, Calls) {
    let (sender, receiver) = unbounded_channel();
    let replies = Replies::default();
    (Caller { calls: sender, replies: Rc::clone(&replies) }, Calls { calls: receiver, replies })
}

impl Caller {
    /// The call begins in the next step.
    pub(super) fn begin(&self, call: Call) {
        // The host of the clients runs as long as this sender exists.
        let _ = self.calls.send(call);
    }

    /// The calls that have ended in the last step.
    pub(super) fn take_replies(&self) -> Vec<(Thread, Reply)> {
        self.replies.take()
    }
}

impl Calls {
    pub(super) async fn perform<S: Service>(mut self) {
        let idle = Rc::new(RefCell::new(BTreeMap::<(Thread, NodeId), S::Client>::new()));
        while let Some(call) = self.calls.recv().await {
            let idle = Rc::clone(&idle);
            let replies = Rc::clone(&self.replies);
            sandbox::spawn(async move {
                let key = (call.thread, call.node);
                let mut client = idle.borrow_mut().remove(&key);
                let reply = perform::<S>(&call, &mut client).await;
                // After any other result, a late response could be mistaken for the next call's.
                let is_usable = matches!(reply, Reply::Response(_) | Reply::Refused(_));
                if let Some(client) = client
                    && is_usable
                {
                    idle.borrow_mut().insert(key, client);
                }
                replies.borrow_mut().push((call.thread, reply));
            });
        }
    }
}

/// Describes an error from the user's client. For a refused connection, turmoil's message is just the
/// address.
pub(super) fn explain(error: &(dyn Error + 'static)) -> String {
    match error.downcast_ref::<io::Error>().map(io::Error::kind) {
        Some(kind @ io::ErrorKind::ConnectionRefused) => format!("{kind} by {error}"),
        _ => error.to_string(),
    }
}

async fn perform<S: Service>(call: &Call, client: &mut Option<S::Client>) -> Reply {
    let request = match S::INFO.read(&call.request) {
        Ok(request) => request,
        Err(refusal) => return Reply::Refused(refusal),
    };
    let deadline = Instant::now() + call.timeout;
    let timed_out = |_| OpError::with_text(TIMEOUT, format!("no answer within {:?}", call.timeout));
    let client = match client {
        Some(client) => client,
        None => match timeout_at(deadline, S::connect(call.node)).await.map_err(timed_out) {
            Ok(Ok(connected)) => client.insert(connected),
            Ok(Err(why)) => return Reply::NotSent(OpError::with_text("connection-refused", explain(&*why))),
            Err(timeout) => return Reply::NotSent(timeout),
        },
    };
    match timeout_at(deadline, S::invoke(client, request)).await.map_err(timed_out) {
        Ok(Ok(response)) => Reply::Response(Body::new(&response)),
        Ok(Err(why)) => match why.downcast::<ErrorReply>() {
            Ok(refusal) => Reply::Refused(*refusal),
            Err(why) => Reply::Lost(OpError::with_text(FAILED, explain(&*why))),
        },
        Err(timeout) => Reply::Lost(timeout),
    }
}
