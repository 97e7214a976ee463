//! The paths in the tree.

use ordalia_node::NodeId;

/// The path under which the live sensors are listed.
pub const SENSORS: &str = "/sensors";
/// The path under which the candidates are listed.
pub const ELECTION: &str = "/election";
/// The path of the node that names the leader. Its version fences the leader's writes.
pub const LEADER: &str = "/leader";
/// The path under which all rounds are stored.
pub const ROUNDS: &str = "/rounds";
/// The path of the node that holds the number of the current round.
pub const CURRENT: &str = "/current";
/// The path of the node that counts all passes.
pub const COUNTER: &str = "/counter";

/// The path under which the settings are stored.
pub const CONFIG: &str = "/config";

/// Returns a round's path.
pub fn round(number: u64) -> String {
    format!("{ROUNDS}/{number}")
}

/// Returns the path of a sensor's measurement in a round.
pub fn measurement(number: u64, sensor: &str) -> String {
    format!("{ROUNDS}/{number}/{MEASURED}{sensor}")
}

/// The name prefix for measurement nodes.
pub const MEASURED: &str = "m-";

/// Returns the path of the node that marks a sensor's pass as counted.
pub fn pass(number: u64, sensor: &str) -> String {
    format!("{ROUNDS}/{number}/p-{sensor}")
}

/// Returns the path of a round's mean.
pub fn mean(number: u64) -> String {
    format!("{ROUNDS}/{number}/mean")
}

/// Returns the path of the node that exists once the round's barrier is open.
pub fn released(number: u64) -> String {
    format!("{ROUNDS}/{number}/released")
}

/// Returns a setting's path.
pub fn config(name: &str) -> String {
    format!("{CONFIG}/{name}")
}

/// Returns whether `name` is a cluster node's name. Other names in the sensor list are ignored.
pub fn is_sensor(name: &str) -> bool {
    name.parse::<NodeId>().is_ok()
}
