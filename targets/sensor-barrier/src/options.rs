//! The target's options.

use std::ops::RangeInclusive;
use std::time::Duration;

use ordalia_node::{BugInfo, NodeConfig, OptionDistribution, OptionInfo, StartError, joined};

use crate::bugs::{self, Bugs};
use crate::sink;

/// The valid sampling periods, in ms.
pub const PERIODS_MS: RangeInclusive<u64> = 10..=60_000;
/// The API's default base URL.
const DEFAULT_API: &str = "http://127.0.0.1:8080";
const SESSIONS_MS: RangeInclusive<u64> = 200..=600_000;

const SESSION_TIMEOUT: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(700, 2000)),
    ..OptionInfo::new(
        "session-timeout-ms",
        "2000",
        "how long the ensemble waits for a heartbeat before expiring a sensor's session",
    )
};
const SINK: OptionInfo = OptionInfo::one_of(
    "sink",
    &["memory", "redis"],
    "where the API stores the means; redis requires real processes",
);

const SAMPLING_PERIOD: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(100, 3000)),
    ..OptionInfo::new(
        "sampling-period-ms",
        "300",
        "how long a measurement takes, unless overridden by /config/sampling_period_ms",
    )
};
/// Selects the API's failure mode.
pub(crate) const API: OptionInfo = OptionInfo {
    values: &["ok", "slow", "errors", "breaks", "mixed"],
    distribution: Some(OptionDistribution::OneOf(&["slow", "errors", "breaks", "mixed"])),
    ..OptionInfo::new(
        "api",
        "ok",
        "the API's intermittent failure mode: slow responses, status 500, or broken connections",
    )
};

/// The options of both the coordination service and the sensors.
pub const INFO: &[OptionInfo] =
    joined!(ordalia_coordination::options::INFO, &[SESSION_TIMEOUT, SAMPLING_PERIOD, API, SINK]);

/// The sensor bugs, plus the coordination service bugs that affect the sensors.
pub const BUGS: &[BugInfo] = joined!(bugs::INFO, bugs::SERVICE);

/// A sensor's settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The session timeout.
    pub session_timeout: Duration,
    /// The default sampling period, in milliseconds.
    pub period_ms: u64,
    /// The default URL to which each round's mean is posted.
    pub api_url: String,
    /// The planted bugs.
    pub bugs: Bugs,
}

/// Parses a sensor's options.
///
/// # Errors
/// Fails if a value is invalid. The message lists the expected values.
pub fn sensor(config: &NodeConfig) -> Result<Settings, StartError> {
    let options = &config.options;
    let ms = |option: OptionInfo, bounds: RangeInclusive<u64>| {
        let expected = format!("{} to {}", bounds.start(), bounds.end());
        option.read_number(options, bounds).map_err(|_| option.refuse(options, &expected))
    };
    Ok(Settings {
        session_timeout: Duration::from_millis(ms(SESSION_TIMEOUT, SESSIONS_MS)?),
        period_ms: ms(SAMPLING_PERIOD, PERIODS_MS)?,
        api_url: format!(
            "{}{}",
            options.get(NodeConfig::API_URL).map_or(DEFAULT_API, String::as_str),
            sink::PATH
        ),
        bugs: Bugs::among(&config.bugs),
    })
}
