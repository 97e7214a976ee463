//! Minimal reproductions of planted bugs. Each finding must identify a round and a sensor.

use ordalia_checker::Judgement;
use ordalia_node::Value;
use ordalia_sensor_barrier::SensorBarrier;
use ordalia_sim::testing::regression;

fn names_round_and_sensor(judgement: &Judgement) -> bool {
    let named = |finding: &Value| finding["round"].is_u64() && finding["sensor"].is_string();
    serde_json::json!(judgement)["locations"].as_array().is_some_and(|all| all.iter().any(named))
}

macro_rules! regressions {
    ($($name:ident $file:literal)*) => {
        $(#[test]
        fn $name() {
            let file = concat!("tests/regressions/", $file);
            regression::check::<SensorBarrier>(file, ordalia_workloads::find, names_round_and_sensor);
        })*
    };
}

regressions! {
    barrier_timeout "barrier-timeout"
    session_idle "session-idle"
    two_leaders "two-leaders"
    early_release "early-release"
    double_post "double-post"
    lost_increment "lost-increment"
}
