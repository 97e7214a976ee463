//! The settings that can be changed at run time.

use ordalia_coordination::client::{Session, SessionEvent};
use ordalia_coordination::recipes::{Configuration, ConfigurationOutcome};
use ordalia_node::{BoxError, NodeEvent, NodeEventKind, Value};
use ordalia_vocabulary::coordination::Stat;
use serde_json::json;

use super::{EVENTS, Out};
use crate::bugs::Bug;
use crate::options::{PERIODS_MS, Settings};
use crate::paths;

/// The setting that controls how long a measurement takes, in ms.
pub(crate) const PERIOD: &str = "sampling_period_ms";
/// The setting that holds the URL to which each round's mean is posted.
pub(crate) const API_URL: &str = "api_url";
/// The maximum URL length, in bytes.
const MAX_URL_BYTES: usize = 2000;

/// The current settings, kept up to date by watches.
#[derive(Debug)]
pub(crate) struct Config {
    period: Configuration<u64>,
    api: Configuration<String>,
    default_period_ms: u64,
    default_api: String,
}

impl Config {
    pub fn new(settings: &Settings, session: &mut Session) -> Self {
        let accepts_any = settings.bugs.has(Bug::AnyConfig);
        let period = if accepts_any { any_period } else { period };
        Self {
            period: Configuration::new(paths::config(PERIOD), period, session),
            api: Configuration::new(paths::config(API_URL), url, session),
            default_period_ms: settings.period_ms,
            default_api: settings.api_url.clone(),
        }
    }

    /// Restores the watches in a new session.
    pub fn renew(&mut self, session: &mut Session) {
        self.period.renew(session);
        self.api.renew(session);
    }

    /// Returns how long a measurement takes, in ms.
    pub fn period_ms(&self) -> u64 {
        self.period.value().copied().unwrap_or(self.default_period_ms)
    }

    /// Returns the URL to which each round's mean is posted.
    pub fn api_url(&self) -> &str {
        self.api.value().unwrap_or(&self.default_api)
    }

    /// Processes a session event. Returns true if the sampling period changed.
    pub fn on(&mut self, event: &SessionEvent, sensor: &str, session: &mut Session, out: &mut Out) -> bool {
        let api = self.api.on(event, session);
        let url = self.api.value().cloned().map(Value::from);
        report(API_URL, api, url, sensor, out);
        let period = self.period.on(event, session);
        let is_new = matches!(period, Some(ConfigurationOutcome::InForce(_)));
        report(PERIOD, period, self.period.value().copied().map(Value::from), sensor, out);
        is_new
    }
}

/// Records a setting change in the history. Malformed values are also logged.
fn report(
    name: &'static str,
    outcome: Option<ConfigurationOutcome>,
    in_force: Option<Value>,
    sensor: &str,
    out: &mut Out,
) {
    let setting = |value: &Value, stat: Stat| json!({"sensor": sensor, "name": name, "value": value, "version": stat.version});
    match outcome {
        None => {}
        Some(ConfigurationOutcome::InForce(stat)) => {
            let value = in_force.unwrap_or_default();
            out.node_event(NodeEvent::new(EVENTS, NodeEventKind::Ok, "configured", setting(&value, stat)));
        }
        Some(ConfigurationOutcome::Malformed { stat, value, text }) => {
            out.trace("refuse-setting", format!("{name}: {text}; the old value stays in force"));
            let value = setting(&value, stat);
            out.node_event(NodeEvent::new(EVENTS, NodeEventKind::Invoke, "configured", value.clone()));
            out.node_event(
                NodeEvent::new(EVENTS, NodeEventKind::Fail, "configured", value).because("malformed", text),
            );
        }
    }
}

fn period(value: &Value) -> Result<u64, BoxError> {
    value.as_u64().filter(|period| PERIODS_MS.contains(period)).ok_or_else(|| {
        let (min, max) = PERIODS_MS.into_inner();
        format!("expected a whole number from {min} to {max}, found {value}").into()
    })
}

/// Implements the `any-config` bug, which accepts any value and substitutes a default for non-numbers.
#[expect(clippy::unnecessary_wraps, reason = "it replaces a function that can fail")]
fn any_period(value: &Value) -> Result<u64, BoxError> {
    Ok(value.as_u64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(1000).clamp(0, 60_000))
}

fn url(value: &Value) -> Result<String, BoxError> {
    let url =
        value.as_str().filter(|url| url.len() <= MAX_URL_BYTES && url.bytes().all(|b| b.is_ascii_graphic()));
    match url {
        Some(url) if has_http_host(url) => Ok(url.to_owned()),
        _ => Err(format!("expected an address such as http://host:8080/means, found {value}").into()),
    }
}

/// Returns whether `url` starts with `http://` and a host name, optionally followed by a valid port.
fn has_http_host(url: &str) -> bool {
    let Some(rest) = url.strip_prefix("http://") else { return false };
    let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
    match host.split_once(':') {
        Some((name, port)) => !name.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0),
        None => !host.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_are_whole_numbers_within_bounds() {
        assert_eq!(period(&json!(10)).unwrap(), 10);
        assert_eq!(period(&json!(60_000)).unwrap(), 60_000);
        for invalid in
            [json!(9), json!(60_001), json!(-10), json!(10.5), json!("500"), Value::Null, json!([])]
        {
            assert!(period(&invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn only_valid_http_urls_are_accepted() {
        for valid in ["http://api", "http://api/means", "http://10.0.0.1:8080/means?x=1", "http://h"] {
            assert_eq!(url(&json!(valid)).unwrap(), valid);
        }
        for invalid in
            ["", "http://", "http:///means", "ftp://h", "http://h:0/", "http://h:x", "http://a b", "h"]
        {
            assert!(url(&json!(invalid)).is_err(), "{invalid}");
        }
        assert!(url(&json!(8080)).is_err());
        assert!(url(&json!(format!("http://{}", "x".repeat(3000)))).is_err());
    }
}
