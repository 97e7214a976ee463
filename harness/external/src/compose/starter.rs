//! Generates a starter section for a Compose file, based on its services' images and ports.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::Path;

use ordalia_runner::target::TargetError;
use ordalia_store::record::read_text;
use serde_json::Value;

use super::{Document, SECTION, read};

const ETCD: &str = "  client:
    protocol: etcd
    local_reads: false # set to true to test serializable reads, which may be stale
";

const ZOOKEEPER: &str = "  start_timeout: 60s
  leader: { send: srvr, contains: 'Mode: leader' } # the servers must allow this command
  client:
    protocol: zookeeper
    followers_refuse: false
    local_reads: false # set to true to test reads without a preceding write, which may be stale
";

const REDIS: &str = "  node:
    ready: { redis: PING }
  client:
    protocol: redis
  requests:
    read: { command: 'GET {key}' }
    write: { command: 'SET {key} {value}' }
  errors:
    definite: [READONLY] # a replica's response to a write
";

const NATS: &str = "  client:\n    protocol: nats\n";

const POSTGRES: &str = "  setup: [psql, -h, '{host}', -U, postgres, -c, 'CREATE TABLE IF NOT EXISTS kv (k text PRIMARY KEY, v text)']
  client:
    protocol: postgres
    # password: { env: PGPASSWORD }
";

const MYSQL: &str = "  setup: [mysql, -e, 'CREATE DATABASE IF NOT EXISTS test; CREATE TABLE IF NOT EXISTS test.kv (k varchar(99) PRIMARY KEY, v text)']
  client:
    protocol: mysql
    database: test
    # password: { env: MYSQL_PWD }
";

/// The client settings for an unrecognized image. They fail validation until the user chooses a protocol.
const UNKNOWN: &str = r#"  client:
    # Ordalia does not know which protocol this image uses. Specify http, redis, etcd, zookeeper, nats, postgres or mysql,
    # or exec for a custom client.
    protocol: unknown
  # For http, describe the requests as shown below. {key} is a string such as k3, and {value} is a JSON value such as 17.
  # requests:
  #   read: { method: GET, path: '/kv/{key}', value: /value } # `value` is a JSON pointer into the response
  #   write: { method: PUT, path: '/kv/{key}', body: '{"value": {value}}' }
  # errors:
  #   absent: [404] # the key does not exist
  # A leader probe lets faults target the leader.
  # leader: { http: /status, pointer: /role, contains: leader }
"#;

/// Words that identify an image as a companion tool, such as `redis_exporter`, rather than the system itself.
const TOOLS: [&str; 7] = ["exporter", "commander", "ui", "admin", "operator", "browser", "backup"];

/// Recognized systems: a word in the image name, the default port, and the client settings.
const KNOWN: [(&str, u16, &str); 9] = [
    ("etcd", 2379, ETCD),
    ("zookeeper", 2181, ZOOKEEPER),
    ("redis", 6379, REDIS),
    ("valkey", 6379, REDIS),
    ("nats", 4222, NATS),
    ("postgres", 5432, POSTGRES),
    ("postgresql", 5432, POSTGRES),
    ("mysql", 3306, MYSQL),
    ("mariadb", 3306, MYSQL),
];

/// Appends an `x-ordalia` section to a Compose file and returns the section. The nodes are taken from the largest group
/// of services that share an image.
///
/// # Errors
/// Fails if the file cannot be read or written, defines no services, or already contains this section.
pub fn add_section(path: &Path) -> Result<StarterSection, TargetError> {
    let document = read(path)?;
    let name = path.display();
    if document.value.get(SECTION).is_some() {
        return Err(TargetError::Config(format!("{name} already has an {SECTION} section")));
    }
    let section = section(&document)
        .ok_or_else(|| TargetError::Config(format!("{name}: expected a Compose file with `services`")))?;
    let text = read_text(path).map_err(TargetError::other)?;
    let bytes =
        std::fs::read(path).map_err(|error| TargetError::caused(format!("{name}: {error}"), error))?;
    if !bytes.ends_with(text.as_bytes()) {
        return Err(TargetError::Config(format!(
            "cannot append to {name} because it is in UTF-16; save it as UTF-8, or add this section manually:\n{}",
            section.text
        )));
    }
    let added = format!("{}\n{}", if text.ends_with('\n') { "" } else { "\n" }, section.text);
    if super::yaml::parse(&(text + &added)).is_err() {
        return Err(TargetError::Config(format!(
            "cannot append to {name} because of its YAML style; add this section manually:\n{}",
            section.text
        )));
    }
    let appended =
        File::options().append(true).open(path).and_then(|mut file| file.write_all(added.as_bytes()));
    appended.map(|()| section).map_err(|error| TargetError::caused(format!("{name}: {error}"), error))
}

/// The section written by [`add_section`].
#[derive(Debug)]
pub struct StarterSection {
    /// The section, as YAML.
    pub text: String,
    /// False if the protocol was not recognized, so the user must fill it in.
    pub has_protocol: bool,
}

fn section(document: &Document) -> Option<StarterSection> {
    let services = document.value.get("services")?.as_object()?;
    let mut in_order = Vec::from_iter(services);
    in_order.sort_by_key(|(name, _)| document.line(&["services".to_owned(), (*name).clone()]));
    let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, service) in in_order {
        groups.entry(service.get("image").unwrap_or(&service["build"]).to_string()).or_default().push(name);
    }
    let known = |nodes: &[&str]| recognize(&services[nodes[0]]);
    let nodes = groups.values().max_by_key(|nodes| (nodes.len(), known(nodes).is_some()))?;
    let (port, client) = match known(nodes) {
        Some((port, client)) => (port.to_string(), client),
        None => {
            (inner_port(&services[nodes[0]]).map_or("unknown".to_owned(), |port| port.to_string()), UNKNOWN)
        }
    };
    let text = format!(
        "# Ordalia's test configuration. It accepts the target file keys; see harness/docs/reference/target-file.md in the Ordalia repository.
{SECTION}:
  nodes: [{}] # these services receive requests and faults; all others run undisturbed
  port: {port} # the client port inside the containers
  defaults: {{ rate: 200 }} # operations per second; add `failover-time: none` if the primary is fixed
{client}",
        nodes.join(", ")
    );
    Some(StarterSection { text, has_protocol: known(nodes).is_some() })
}

/// Recognizes a system by its image or program name, and returns its default port and client settings.
fn recognize(service: &Value) -> Option<(u16, &'static str)> {
    let command = service["command"].as_str().or(service["command"][0].as_str());
    let program = command.and_then(|command| command.split_whitespace().next());
    for path in [service["image"].as_str(), program].into_iter().flatten() {
        // Strip the registry and the tag, which say nothing about the protocol.
        let name = path.rsplit('/').next()?.split([':', '@']).next()?;
        let words = Vec::from_iter(name.split(['-', '_', '.']));
        if words.iter().any(|word| TOOLS.contains(word)) {
            return None;
        }
        if let Some((_, port, client)) = KNOWN.iter().find(|(word, ..)| words.contains(word)) {
            return Some((*port, *client));
        }
    }
    None
}

/// Returns the container-side number of a service's first port.
fn inner_port(service: &Value) -> Option<u16> {
    let first = service.pointer("/ports/0").or(service.pointer("/expose/0"))?;
    let text = crate::plain(first.get("target").unwrap_or(first));
    text.rsplit(':').next()?.split('/').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_protocol_is_not_guessed() {
        for image in ["mongo:7", "postgrest/postgrest", "redis/agent", "redis_exporter"] {
            let directory = tempfile::tempdir().unwrap();
            let file = directory.path().join("compose.yml");
            std::fs::write(&file, format!("services:\n  db: {{image: '{image}', ports: ['1:81']}}\n"))
                .unwrap();
            assert!(!add_section(&file).unwrap().has_protocol, "{image}");
            let error = crate::load(&file).err().unwrap().to_string();
            assert!(error.contains("http"), "{error}");
        }
    }

    #[test]
    fn a_file_in_utf16_is_read_but_not_appended_to() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("compose.yml");
        let text = "\u{feff}services:\r\n  db: {image: redis}\r\n";
        let bytes = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        std::fs::write(&file, &bytes).unwrap();
        let error = add_section(&file).unwrap_err().to_string();
        assert!(error.contains("UTF-16") && error.contains("protocol: redis"), "{error}");
        assert_eq!(std::fs::read(&file).unwrap(), bytes);
    }

    #[test]
    fn known_images_generate_valid_sections() {
        for (image, port) in KNOWN.map(|(word, port, _)| (word, port)) {
            let directory = tempfile::tempdir().unwrap();
            let file = directory.path().join("compose.yml");
            let node = format!("{{image: '{image}:1', ports: ['1:81/tcp']}}");
            std::fs::write(&file, format!("services:\n  b: {node}\n  proxy: {{image: x}}\n  a: {node}"))
                .unwrap();
            let section = add_section(&file).unwrap().text;
            assert!(
                section.contains("nodes: [b, a]") && section.contains(&format!("port: {port} ")),
                "{section}"
            );
            assert_eq!(crate::load(&file).unwrap().defaults().nodes, Some(2));
            assert!(add_section(&file).unwrap_err().to_string().contains("already"));
        }
    }
}
