//! The requests of a session.

use ordalia_node::{ErrorCode, ErrorReply, Time};
use ordalia_vocabulary::coordination::{CoordinationRequest, SessionNumber};

use super::CallId;

/// A request that has been sent and is awaiting a response.
#[derive(Clone, Debug)]
pub(super) struct PendingRequest {
    /// `None` for the request that closes the session.
    pub call: Option<CallId>,
    /// The request as it is sent.
    pub request: CoordinationRequest,
    /// The index of the member to which it was sent last.
    pub member_index: usize,
    /// When the request is sent again.
    pub due: Time,
    /// Whether the request changes the tree.
    pub is_write: bool,
}

/// Whether this is a write, which gets a number in the session.
pub(super) fn is_write(request: &CoordinationRequest) -> bool {
    use CoordinationRequest as Ask;
    matches!(request, Ask::Create { .. } | Ask::Set { .. } | Ask::Remove { .. } | Ask::Multi { .. })
}

/// Whether the owner of a session may make this request. A session sends the requests to open, heartbeat and close by
/// itself. Writes without a number are not allowed, because they cannot be retried safely.
pub(super) fn is_allowed(request: &CoordinationRequest) -> bool {
    use CoordinationRequest as Ask;
    let is_read = matches!(
        request,
        Ask::Get { .. }
            | Ask::Exists { .. }
            | Ask::Children { .. }
            | Ask::Sync {}
            | Ask::Unwatch { .. }
            | Ask::SimpleGet { .. }
            | Ask::SimpleList { .. }
    );
    is_read || is_write(request)
}

/// The request with the session's number, and with the next write number if it is a write.
pub(super) fn with_session(
    mut request: CoordinationRequest,
    number: SessionNumber,
    next_seq: u64,
) -> CoordinationRequest {
    use CoordinationRequest as Ask;
    match &mut request {
        Ask::Create { session, seq, .. }
        | Ask::Set { session, seq, .. }
        | Ask::Remove { session, seq, .. }
        | Ask::Multi { session, seq, .. } => (*session, *seq) = (Some(number), Some(next_seq)),
        Ask::Get { session, .. } | Ask::Exists { session, .. } | Ask::Children { session, .. } => {
            *session = Some(number);
        }
        Ask::Unwatch { session, .. } => *session = number,
        _ => {}
    }
    request
}

/// Whether the state machine itself refused the request, so that a retry is useless. Any other error comes from a
/// member that is unavailable at present, and says nothing about copies that other members received.
pub(super) fn is_final(refusal: &ErrorReply) -> bool {
    matches!(
        refusal.code,
        ErrorCode::KeyDoesNotExist
            | ErrorCode::KeyAlreadyExists
            | ErrorCode::PreconditionFailed
            | ErrorCode::MalformedRequest
            | ErrorCode::NotSupported
    )
}
