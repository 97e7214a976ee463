//! The bugs that can be planted: sensor bugs, plus the coordination service bugs that affect the sensors.

use ordalia_coordination::bugs::Bug as ServiceBug;
use ordalia_node::BugInfo;

ordalia_node::bugs! {
    BarrierTimeout = "barrier-timeout",
        "a sensor passes the barrier after one session timeout, even if the round has not been released";
    SessionIdle = "session-idle",
        "a sensor sends no heartbeats while it is measuring",
        with "sampling-period-ms" = "3000", with "session-timeout-ms" = "700";
    TwoLeaders = "two-leaders",
        "a leader continues after its session has ended, and its writes are not fenced",
        with "session-timeout-ms" = "700";
    EarlyRelease = "early-release",
        "a round is released as soon as a majority of the sensors have written their measurements";
    DoublePost = "double-post",
        "each attempt to post a mean uses a new ID, so a retry is recorded twice",
        with "api" = "mixed";
    LostIncrement = "lost-increment",
        "the counter is read and set without a version check";
    MeanOfAll = "mean-of-all",
        "the leader keeps measurements from earlier rounds, so departed sensors still contribute to \
         the mean";
    MeanAnew = "mean-anew",
        "a new leader recomputes the mean, even though one was already stored and possibly posted",
        with "api" = "slow", with "session-timeout-ms" = "700";
    ConfigOnce = "config-once",
        "configuration watches are not restored after a session ends";
    AnyConfig = "any-config",
        "a malformed setting is accepted";
    StaleRound = "stale-round",
        "a sensor whose session ended at the barrier continues with the next round number";
    IgnoreRejoined = "ignore-rejoined",
        "once a leader has seen a sensor leave, it never waits for that sensor again, even after it \
         rejoins",
        with "session-timeout-ms" = "700";
    SkipRepost = "skip-repost",
        "a new leader assumes that a stored mean was already posted and simply releases the round",
        with "api" = "slow", with "session-timeout-ms" = "700";
}

/// The coordination service bugs that affect the sensors.
pub const SERVICE: &[BugInfo] = &[
    ServiceBug::LostWatch.info(),
    BugInfo { with: &[("session-timeout-ms", "700")], ..ServiceBug::EphemeralLeak.info() },
    ServiceBug::VersionIgnored.info(),
];
