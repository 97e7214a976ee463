//! The znode paths that the sensors use.

use ordalia_node::NodeId;

/// The parent of the live sensors' ephemeral znodes.
pub const SENSORS: &str = "/sensors";
/// The parent of the candidates' ephemeral sequential znodes.
pub const ELECTION: &str = "/election";
/// Identifies the current leader. The znode's version fences the leader's writes.
pub const LEADER: &str = "/leader";
/// The parent of the per-round znodes.
pub const ROUNDS: &str = "/rounds";
/// Holds the current round number.
pub const CURRENT: &str = "/current";
/// Holds the total number of barrier passes.
pub const COUNTER: &str = "/counter";

/// The parent of the run-time settings.
pub const CONFIG: &str = "/config";

/// Returns a round's path.
pub fn round(number: u64) -> String {
    format!("{ROUNDS}/{number}")
}

/// Returns the path of a sensor's measurement in a round.
pub fn measurement(number: u64, sensor: &str) -> String {
    format!("{ROUNDS}/{number}/{MEASUREMENT_PREFIX}{sensor}")
}

/// The name prefix for measurement znodes.
pub const MEASUREMENT_PREFIX: &str = "m-";

/// Returns the path of the marker znode that is created when a sensor's pass through the barrier is counted.
pub fn pass(number: u64, sensor: &str) -> String {
    format!("{ROUNDS}/{number}/p-{sensor}")
}

/// Returns the path of a round's mean.
pub fn mean(number: u64) -> String {
    format!("{ROUNDS}/{number}/mean")
}

/// Returns the path of the znode whose creation releases a round's barrier.
pub fn released(number: u64) -> String {
    format!("{ROUNDS}/{number}/released")
}

/// Returns a setting's path.
pub fn config(name: &str) -> String {
    format!("{CONFIG}/{name}")
}

/// Returns whether `name` is a cluster node's name. Children of `/sensors` with any other name are ignored.
pub fn is_sensor(name: &str) -> bool {
    name.parse::<NodeId>().is_ok()
}
