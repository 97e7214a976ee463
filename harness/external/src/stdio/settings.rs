//! The network-related options of `maelstrom test`.

use std::time::Duration;

use ordalia_node::Value;
use ordalia_runner::target::TargetError;
use rand::{Rng, RngExt};

use crate::template::Values;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    mean_latency: Duration,
    /// Maps a uniform sample in [0, 1) to a multiple of the mean latency.
    distribution: fn(f64) -> f64,
    /// Returns whether two nodes are neighbours, given the lower index, the higher index and the node count.
    are_neighbours: fn(usize, usize, usize) -> bool,
    /// The fraction of requests that must be served.
    pub availability: f64,
}

impl Settings {
    /// Builds the settings from a target file's options, using Maelstrom's defaults for any that are missing.
    pub fn new(options: &Values) -> Result<Self, TargetError> {
        let text = |name: &str| options.get(name).map_or("none", String::as_str);
        let number =
            |name: &str, max: f64| match text(name) {
                "none" => Ok(0.0),
                "total" => Ok(max),
                text => text.parse().ok().filter(|number| (0.0..=max).contains(number)).ok_or_else(|| {
                    TargetError::Config(format!("--{name}: expected 0 to {max}, found {text:?}"))
                }),
            };
        Ok(Self {
            mean_latency: Duration::from_secs_f64(number("latency", 60_000.0)? / 1e3),
            distribution: match text("latency-dist") {
                "uniform" => |sample| 2.0 * sample,
                "exponential" => |sample| (1.0 - sample).ln().abs(),
                _ => |_| 1.0,
            },
            are_neighbours: match text("topology") {
                "line" => |low, high, _| low + 1 == high,
                "total" => |_, _, _| true,
                "tree" | "tree2" => |low, high, _| (high - 1) / 2 == low,
                "tree3" => |low, high, _| (high - 1) / 3 == low,
                "tree4" => |low, high, _| (high - 1) / 4 == low,
                _ => in_grid,
            },
            availability: number("availability", 1.0)?,
        })
    }

    pub(super) fn latency(&self, rng: &mut impl Rng) -> Duration {
        self.mean_latency.mul_f64((self.distribution)(rng.random()))
    }

    /// Returns each node's neighbours, using Maelstrom's node names.
    pub(super) fn topology(&self, nodes: usize) -> Value {
        let neighbours = |node: usize| {
            (0..nodes).filter(move |other| {
                node != *other && (self.are_neighbours)(node.min(*other), node.max(*other), nodes)
            })
        };
        (0..nodes)
            .map(|node| {
                (format!("n{node}"), neighbours(node).map(|other| format!("n{other}")).collect::<Value>())
            })
            .collect()
    }
}

fn in_grid(low: usize, high: usize, nodes: usize) -> bool {
    let width = (nodes - 1).isqrt() + 1;
    low + width == high || low + 1 == high && !high.is_multiple_of(width)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topologies_have_expected_neighbours() {
        for (name, expected) in [
            ("grid", "n1 n5"),
            ("line", "n1 n3"),
            ("tree2", "n0 n5 n6"),
            ("tree3", "n0"),
            ("total", "n0 n1 n3 n4 n5 n6"),
        ] {
            let settings = Settings::new(&[("topology".to_owned(), name.to_owned())].into()).unwrap();
            assert_eq!(settings.topology(7)["n2"], expected.split(' ').collect::<Value>(), "{name}");
        }
    }
}
