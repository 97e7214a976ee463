//! Raft's options. A target that embeds Raft declares them alongside its own.

use std::time::Duration;

use ordalia_node::{NodeConfig, OptionDistribution, OptionInfo, StartError};

use crate::bugs::{Bugs, membership};
use crate::{Reads, Settings};

const READS: OptionInfo = OptionInfo {
    values: &[Reads::ReadIndex.name(), Reads::Lease.name(), Reads::Local.name()],
    // Never sample `local`, because it is not linearizable.
    distribution: Some(OptionDistribution::OneOf(&[Reads::Lease.name()])),
    ..OptionInfo::new(
        "reads",
        Reads::ReadIndex.name(),
        "how reads are served; local reads are deliberately not linearizable",
    )
};
const ELECTION_TIMEOUT: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(100, 600)),
    ..OptionInfo::new(
        "election-timeout-ms",
        "300",
        "the minimum election timeout; the maximum is twice this value, and the heartbeat interval is \
         one sixth of it",
    )
};
const SNAPSHOT_EVERY: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(3, 300)),
    extremes: &["2", "3", "8"],
    ..OptionInfo::new("snapshot-every", "1000", "the number of entries applied between snapshots")
};
const CATCH_UP: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::OneOf(&["0", "1", "10"])),
    ..OptionInfo::new(
        "snapshot-catchup-entries",
        "100",
        "the number of snapshotted entries to retain in the log, capped at --snapshot-every",
    )
};
const CHUNK: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(256, 4096)),
    ..OptionInfo::new("snapshot-chunk-bytes", "65536", "the maximum size of a snapshot chunk")
};
// The distribution starts at 32 because, with smaller batches, followers on slow links cannot keep up with the
// load.
const MAX_ENTRIES: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(32, 256)),
    extremes: &["1", "2", "4"],
    ..OptionInfo::new("max-append-entries", "512", "the maximum number of entries per AppendEntries message")
};
const MAX_BYTES: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(16_384, 65_536)),
    ..OptionInfo::new(
        "max-append-bytes",
        "1048576",
        "the maximum total size of the entries in an AppendEntries message",
    )
};
const MAX_IN_FLIGHT: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::OneOf(&["1", "8"])),
    ..OptionInfo::new(
        "max-inflight-appends",
        "2",
        "the maximum number of in-flight AppendEntries messages per follower",
    )
};
const MAX_REQUESTS: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(64, 1024)),
    ..OptionInfo::new(
        "max-requests",
        "20000",
        "the maximum number of pending client requests per node; further requests are rejected",
    )
};
const MAX_READS: OptionInfo = OptionInfo {
    distribution: Some(OptionDistribution::LogUniform(4, 128)),
    ..OptionInfo::new(
        "max-reads",
        "50000",
        "the maximum number of reads queued on the leader; further reads are retried",
    )
};
const RULES: OptionInfo = OptionInfo {
    values: &["on", "off"],
    ..OptionInfo::new(
        "rules",
        "on",
        "whether each node checks its own steps against the rules of the Raft paper",
    )
};

const COMMON: &[OptionInfo] = &[
    READS,
    ELECTION_TIMEOUT,
    SNAPSHOT_EVERY,
    CATCH_UP,
    CHUNK,
    MAX_ENTRIES,
    MAX_BYTES,
    MAX_IN_FLIGHT,
    MAX_REQUESTS,
];

/// Raft's command-line options.
pub const INFO: &[OptionInfo] = ordalia_node::joined!(COMMON, &[MAX_READS, RULES]);

/// A variant of [`INFO`] for services whose guarantees depend on timely reads. It excludes `max-reads` from option
/// randomization, because a small limit delays reads.
pub const INFO_FOR_TIMELY_READS: &[OptionInfo] =
    ordalia_node::joined!(COMMON, &[OptionInfo { distribution: None, ..MAX_READS }, RULES]);

/// Parses Raft's options and planted bugs from a node's configuration.
///
/// # Errors
/// Fails if a value is invalid. The message lists the expected values.
pub fn parse(config: &NodeConfig) -> Result<Settings, StartError> {
    let options = &config.options;
    let snapshot_every = SNAPSHOT_EVERY.read_number(options, 1..)?;
    let size = |option: OptionInfo| -> Result<usize, StartError> {
        Ok(usize::try_from(option.read_number(options, 1..)?).unwrap_or(usize::MAX))
    };
    Ok(Settings {
        reads: READS.read_name(options, &Reads::ALL, Reads::name)?,
        election_timeout: Duration::from_millis(ELECTION_TIMEOUT.read_number(options, 10..=3_600_000)?),
        snapshot_every,
        retained: CATCH_UP.read_number(options, 0..)?.min(snapshot_every),
        chunk_bytes: size(CHUNK)?,
        max_entries: size(MAX_ENTRIES)?,
        max_bytes: size(MAX_BYTES)?,
        max_in_flight: size(MAX_IN_FLIGHT)?,
        max_requests: size(MAX_REQUESTS)?,
        max_reads: size(MAX_READS)?,
        checks_rules: RULES.read_name(options, &[true, false], |is_on| if is_on { "on" } else { "off" })?,
        bugs: Bugs::among(&config.bugs),
        membership_bugs: membership::Bugs::among(&config.bugs),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use ordalia_node::NodeId;

    use super::*;

    fn parse_with(options: &[(&str, &str)]) -> Result<Settings, StartError> {
        let options: BTreeMap<_, _> =
            options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        parse(&NodeConfig { id: NodeId::new(1), nodes: NodeId::all(3), options, bugs: [].into() })
    }

    #[test]
    fn declared_defaults_match_default_settings() {
        assert_eq!(parse_with(&[]).unwrap(), Settings::default());
    }

    #[test]
    fn retained_entries_never_exceed_the_snapshot_interval() {
        let settings = parse_with(&[("snapshot-every", "7"), ("reads", "local")]).unwrap();
        assert_eq!((settings.snapshot_every, settings.retained, settings.reads), (7, 7, Reads::Local));
    }

    #[test]
    fn all_sampled_values_are_accepted() {
        let assert_accepted =
            |name, value: &str| assert!(parse_with(&[(name, value)]).is_ok(), "{name} {value}");
        for OptionInfo { name, distribution, extremes, .. } in INFO {
            for value in *extremes {
                assert_accepted(*name, value);
            }
            match distribution {
                Some(OptionDistribution::OneOf(values)) => {
                    for value in *values {
                        assert_accepted(*name, value);
                    }
                }
                Some(OptionDistribution::Uniform(min, max) | OptionDistribution::LogUniform(min, max)) => {
                    for value in &[min, max] {
                        assert_accepted(*name, &value.to_string());
                    }
                }
                None => {}
            }
        }
    }

    #[test]
    fn errors_name_the_invalid_value() {
        for (name, value, expected) in [
            ("reads", "quorum", "expected read-index, lease or local, found \"quorum\""),
            ("snapshot-every", "0", "from 1"),
            ("election-timeout-ms", "fast", "\"fast\""),
        ] {
            let error = parse_with(&[(name, value)]).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
