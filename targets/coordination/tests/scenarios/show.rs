//! Responses and events as text.

use ordalia_coordination::ServiceResponse;
use ordalia_node::ErrorReply;
use ordalia_vocabulary::coordination::{CoordinationResponse, Event, WatchEventType};

pub fn events(events: &[Event]) -> String {
    let one = |event: &Event| {
        let what = match event.what {
            WatchEventType::Created => "created",
            WatchEventType::Changed => "changed",
            WatchEventType::Removed => "removed",
            WatchEventType::Children => "children of",
            WatchEventType::Expired => "session expired at",
        };
        let version = event.version.map_or(String::new(), |version| format!(" (version {version})"));
        format!("event {}: {what} {}{version}", event.number, event.path)
    };
    events.iter().map(one).collect::<Vec<_>>().join(", ")
}

pub fn response(response: &CoordinationResponse) -> String {
    use CoordinationResponse as A;
    match response {
        A::SessionOpened { session } => format!("session {session}"),
        A::SessionClosed => "closed".into(),
        A::Alive { events } if events.is_empty() => "alive".into(),
        A::Alive { events } => format!("alive, {}", self::events(events)),
        A::Created { path, .. } => format!("created {path}"),
        A::Got { value, stat } => format!("{value} (version {})", stat.version),
        A::SetDone { stat } => format!("set (version {})", stat.version),
        A::Removed => "removed".into(),
        A::Existence { stat: None } => "absent".into(),
        A::Existence { stat: Some(stat) } => format!("exists (version {})", stat.version),
        A::Listing { names, .. } => format!("[{}]", names.join(", ")),
        A::MultiDone { results } => {
            format!("all done: {}", results.iter().map(self::response).collect::<Vec<_>>().join(", "))
        }
        A::Checked => "checked".into(),
        A::Synced { zxid } => format!("zxid {zxid}"),
        A::Unwatched => "unwatched".into(),
    }
}

pub fn result(result: &Result<ServiceResponse, ErrorReply>) -> String {
    match result {
        Ok(ServiceResponse::Coordination(response)) => self::response(response),
        Ok(other) => format!("{other:?}"),
        Err(refusal) => refusal.to_string(),
    }
}
