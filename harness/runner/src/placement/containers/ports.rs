//! Parses a service's `ports`, in the short and the long syntax.

use std::ops::RangeInclusive;

use serde_json::Value;

use super::mounts::list;

/// An entry of `ports`.
struct Mapping {
    in_container: RangeInclusive<u16>,
    published: Option<RangeInclusive<u16>>,
}

impl Mapping {
    fn parse(entry: &Value) -> Option<Self> {
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        if entry.is_object() {
            let published = range(&text(&entry["published"]));
            return Some(Self { in_container: range(&text(&entry["target"]))?, published });
        }
        let short = text(entry);
        let mut parts = short.split('/').next()?.rsplit(':');
        Some(Self { in_container: range(parts.next()?)?, published: parts.next().and_then(range) })
    }
}

/// Parses `80` or `80-82`.
fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

/// If `port` is a published port but not a container port, returns the container port that it maps to.
pub(super) fn container_port_for(service: &Value, port: u16) -> Option<u16> {
    let mappings = Vec::from_iter(list(service, "ports").iter().filter_map(Mapping::parse));
    if mappings.iter().any(|mapping| mapping.in_container.contains(&port)) {
        return None;
    }
    mappings.iter().find_map(|Mapping { in_container, published }| {
        let offset = port - published.as_ref().filter(|published| published.contains(&port))?.start();
        // A range of published ports may also be a choice for a single container port.
        Some(in_container.start().saturating_add(offset).min(*in_container.end()))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn published_port_is_recognized_in_every_syntax() {
        let behind = |ports: Value| container_port_for(&json!({ "ports": ports }), 9001);
        for entry in [
            json!("9001:80"),
            json!("[::1]:9001:80/tcp"),
            json!("9000-9002:79-81"),
            json!("9000-9002:80"),
            json!({"target": 80, "published": "9001"}),
            json!({"target": "80", "published": 9001}),
            json!({"target": 80, "published": "9000-9002", "host_ip": "127.0.0.1"}),
        ] {
            assert_eq!(behind(json!([entry])), Some(80), "{entry}");
        }
        for entry in [json!(9001), json!("127.0.0.1::9001"), json!({"target": 9001})] {
            assert_eq!(behind(json!(["9001:80", entry])), None, "{entry}");
        }
    }
}
