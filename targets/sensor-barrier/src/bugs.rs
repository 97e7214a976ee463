//! The defects that can be planted: the sensors' own, and those of the service that are visible here.

use ordalia_coordination::bugs::Bug as Service;
use ordalia_node::BugInfo;

ordalia_node::bugs! {
    BarrierTimeout = "barrier-timeout",
        "a sensor passes the barrier after a session time-out, although the round is not released";
    SessionIdle = "session-idle",
        "no heartbeat is sent while a sensor measures",
        with "sampling-period-ms" = "3000", with "session-timeout-ms" = "700";
    TwoLeaders = "two-leaders",
        "a leader continues after its session has ended, and its writes are not fenced",
        with "session-timeout-ms" = "700";
    EarlyRelease = "early-release",
        "a round is released when a majority of the sensors has written measurements";
    DoublePost = "double-post",
        "each attempt of a post has a new id, so that a repetition is recorded again",
        with "api" = "mixed";
    LostIncrement = "lost-increment",
        "the counter is read and set without a version check";
    MeanOfAll = "mean-of-all",
        "the leader keeps the measurements of earlier rounds, so that sensors that have left still count";
    MeanAnew = "mean-anew",
        "a new leader computes a new mean, although one was stored and perhaps posted",
        with "api" = "slow", with "session-timeout-ms" = "700";
    ConfigOnce = "config-once",
        "the watches of the settings are not set again after a session has ended";
    AnyConfig = "any-config",
        "a malformed setting is accepted";
    StaleRound = "stale-round",
        "a sensor whose session ended at the barrier continues with the next round number";
    IgnoreRejoined = "ignore-rejoined",
        "a leader that has seen a sensor leave never waits for it again, although it has rejoined",
        with "session-timeout-ms" = "700";
    SkipRepost = "skip-repost",
        "a new leader assumes that a stored mean was posted, and only releases the round",
        with "api" = "slow", with "session-timeout-ms" = "700";
}

/// The defects of the service that are visible here.
pub const SERVICE: &[BugInfo] = &[
    Service::LostWatch.info(),
    BugInfo { with: &[("session-timeout-ms", "700")], ..Service::EphemeralLeak.info() },
    Service::VersionIgnored.info(),
];
