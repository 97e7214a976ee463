//! Determines where the nodes run: locally, on remote hosts, in containers, or in an existing cluster.

use std::collections::BTreeSet;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Component, Path, PathBuf};

use ordalia_nemesis::Link;
use ordalia_node::{NodeId, OptionInfo};
use ordalia_runner::placement::{
    EngineChoice, ExistingClusterPlan, ExistingNode, HostsPlan, LinkCommands, NodeService, Project,
    ProjectSettings, Site, Upload,
};
use ordalia_runner::target::{CustomData, TargetError};
use ordalia_store::plan::{Command, TestPlan};

use crate::clients::confined_requests;
use crate::file::{ComposeSpec, RunningSpec, TargetFile, Words};
use crate::template::{self, Values, render};

/// The built-in `--container-engine` option for targets that run in containers.
pub(crate) const ENGINE: OptionInfo = OptionInfo::one_of(
    "container-engine",
    &["auto", "docker", "podman"],
    "the container engine to use; auto selects Docker if it is available",
);

/// Chooses where the nodes run under `plan`. `common` contains the options and `{directory}`.
pub(super) fn choose(file: &TargetFile, common: &Values, plan: &TestPlan) -> Result<Site, TargetError> {
    match (&file.compose, &file.running, plan.hosts.is_empty()) {
        (None, None, true) => Ok(Site::Here),
        (Some(compose), _, true) => {
            containers(file, compose, common, ENGINE.text(&plan.options)).map(Box::new).map(Site::Containers)
        }
        (_, Some(running), true) => already_running(file, running, common).map(Site::Running),
        (None, None, false) if file.client.stdio => Err(TargetError::Config(
            "--hosts: these nodes talk over standard input and output, not over a network".to_owned(),
        )),
        (None, None, false) => Ok(Site::Hosts(HostsPlan {
            hosts: plan.hosts.clone(),
            port: file.port.map(u16::from),
            uploads: Vec::new(),
            requires: file
                .requires
                .iter()
                .filter(|name| name.starts_with('/') || !name.contains('/'))
                .cloned()
                .collect(),
            install: file.install.clone(),
        })),
        (.., false) => Err(TargetError::Config(
            "--hosts: this file already lists its nodes; remote hosts require a target file with a \
             `command` in [node]"
                .to_owned(),
        )),
    }
}

/// Returns the nodes that have a custom `data` directory.
pub(super) fn custom_data(file: &TargetFile, common: &Values, site: &Site, nodes: u16) -> Vec<CustomData> {
    let is_reset = file.roles.iter().any(|role| role.reset.is_some());
    let mut custom = Vec::new();
    for (role, members) in file.assign_roles(nodes) {
        let Some(data) = &role.data else { continue };
        for node in members {
            let mut values = common.clone();
            values.extend([
                ("id".to_owned(), node.to_string()),
                ("number".to_owned(), node.number().to_string()),
                ("index".to_owned(), node.index().to_string()),
            ]);
            let is_known = template::placeholders(data).iter().all(|(name, _)| values.contains_key(*name));
            let path = Path::new(&common["directory"]).join(render(data, &values));
            custom.push(CustomData {
                node,
                local_path: (is_known && site.is_here()).then_some(path),
                is_reset,
            });
        }
    }
    custom
}

/// Returns a note that lists the faults for which `[running]` defines no commands.
pub(super) fn missing_commands(file: &TargetFile) -> Option<String> {
    let RunningSpec { stop, cut, .. } = file.running.as_ref()?;
    let needs =
        [(stop, "kills require `stop` and `start`"), (cut, "partitions require `cut`, `heal` and `reaches`")];
    let missing =
        Vec::from_iter(needs.iter().filter(|(command, _)| command.is_none()).map(|(_, text)| *text));
    (!missing.is_empty()).then(|| format!("in [running], {}", missing.join(", and ")))
}

/// Returns the files to copy to remote hosts: those in `upload`, plus any in the target file's directory that the
/// nodes' commands refer to. Some of them exist only after `build` has run.
pub(super) fn uploads(file: &TargetFile, common: &Values) -> Vec<Upload> {
    let directory = Path::new(&common["directory"]);
    let within = |text: &str| {
        let path = Path::new(text).strip_prefix(directory).unwrap_or(Path::new(text));
        let parts = path.components().filter(|part| *part != Component::CurDir);
        parts.clone().all(|part| matches!(part, Component::Normal(_))).then(|| PathBuf::from_iter(parts))
    };
    let listed = file.upload.iter().filter_map(|name| within(&render(name, common)));
    let words = Vec::from_iter(file.words_on_nodes.iter().map(|word| render(word, common)));
    let pieces = words.iter().flat_map(|word| word.split([' ', '\n', '=', '\'', '"']).chain([word.as_str()]));
    let named = pieces.filter_map(within).filter(|name| directory.join(name).is_file());
    let paths = BTreeSet::from_iter(listed.chain(named));
    let is_top = |name: &&PathBuf| !name.ancestors().skip(1).any(|above| paths.contains(above));
    paths
        .iter()
        .filter(is_top)
        .map(|name| Upload { name: name.clone(), source: directory.join(name) })
        .collect()
}

fn containers(
    file: &TargetFile,
    compose: &ComposeSpec,
    common: &Values,
    engine: &str,
) -> Result<Project, TargetError> {
    let path = Path::new(&common["directory"]).join(render(&compose.file, common));
    let nodes = compose
        .nodes
        .iter()
        .map(|node| NodeService { service: node.name.clone(), port: node.port.or(file.port).map(u16::from) });
    let engine = match engine {
        "docker" => EngineChoice::Docker,
        "podman" => EngineChoice::Podman,
        _ => EngineChoice::Auto,
    };
    let settings = ProjectSettings {
        override_file: crate::compose::override_file(&path),
        file: path.clone(),
        nodes: nodes.collect(),
        jobs: compose.jobs.clone(),
        allows_outbound: compose.outbound,
        engine,
    };
    let document = crate::compose::resolve(&settings)?;
    let with_context = |why| TargetError::caused(format!("{}: {why}", path.display()), why);
    let project = Project::new(settings, &document).map_err(with_context)?;
    if project.keeps_data
        && let Some(why) = &file.shares_data
    {
        return Err(with_context(TargetError::Config(format!(
            "a writable mount may contain data from before the run: {why}"
        ))));
    }
    Ok(project)
}

fn already_running(
    file: &TargetFile,
    running: &RunningSpec,
    common: &Values,
) -> Result<ExistingClusterPlan, TargetError> {
    let names = Vec::from_iter(running.addresses.iter().map(|address| render(address, common)));
    let ids = NodeId::all(names.len() as u16);
    let values = |node: NodeId| {
        common.clone().into_iter().chain(placeholders("", node, &names[node.index()])).collect::<Values>()
    };
    let node = |&node: &NodeId| {
        let name = names[node.index()].clone();
        let values = values(node);
        let stop_and_start = running.stop.as_ref().zip(running.start.as_ref());
        let stop_and_start =
            stop_and_start.map(|(stop, start)| (stop.render(&values), start.render(&values)));
        Ok(ExistingNode { address: resolve(&name)?, name, stop_and_start })
    };
    let nodes: Vec<ExistingNode> = ids.iter().map(node).collect::<Result<_, TargetError>>()?;
    if BTreeSet::from_iter(nodes.iter().map(|node| node.address)).len() < nodes.len() {
        return Err(TargetError::Config("[running]: expected a distinct address for each node".to_owned()));
    }
    let link = |link: Link| {
        let mut values = values(link.to);
        values.extend(placeholders("peer_", link.from, &names[link.from.index()]));
        let of = |command: &Option<Words>| command.as_ref().map(|words| words.render(&values));
        Some((
            link,
            LinkCommands { cut: of(&running.cut)?, heal: of(&running.heal)?, reaches: of(&running.reaches)? },
        ))
    };
    let pairs = ids.iter().flat_map(|&from| ids.iter().map(move |&to| Link { from, to }));
    let shown = |words: &Words| Command::new(words.0.iter().map(String::as_str)).to_string();
    let resets = file.roles.iter().filter_map(|role| role.reset.as_ref());
    Ok(ExistingClusterPlan {
        links: pairs.filter(|link| link.from != link.to).filter_map(link).collect(),
        directory: common["directory"].clone().into(),
        resets: resets.map(shown).collect(),
        setup: file.setup.as_ref().map(shown),
        confined_requests: confined_requests(file),
        nodes,
    })
}

/// Returns the host part of an address such as `db1:5432` or `[::1]:5432`.
pub(crate) fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

fn placeholders(prefix: &str, node: NodeId, address: &str) -> [(String, String); 6] {
    let port = address.rsplit(':').next().unwrap_or_default();
    let values: [(&str, &dyn ToString); 6] = [
        ("id", &node),
        ("number", &node.number()),
        ("index", &node.index()),
        ("host", &host_of(address)),
        ("port", &port),
        ("client", &address),
    ];
    values.map(|(name, value)| (format!("{prefix}{name}"), value.to_string()))
}

/// Resolves an address, preferring IPv4 because not every client supports IPv6.
fn resolve(address: &str) -> Result<SocketAddr, TargetError> {
    let with_context = |why: &dyn std::fmt::Display| {
        format!("[running]: expected an address such as db1:5432, found {address:?}: {why}")
    };
    address
        .to_socket_addrs()
        .map_err(|error| TargetError::caused(with_context(&error), error))?
        .min_by_key(SocketAddr::is_ipv6)
        .ok_or_else(|| TargetError::Config(with_context(&"the name does not resolve to an address")))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::file::Source;

    #[test]
    fn unscoped_requests_are_rejected_if_data_persists() {
        let directory = tempfile::tempdir().unwrap();
        let error = |mount: &str, read: &str| {
            let requests = format!(
                "{{add: {{command: 'INCRBY {{token}} {{delta}}'}}, read: {{command: 'GET {read}'}}}}"
            );
            let section =
                format!("{{nodes: [db], port: 1, client: {{protocol: redis}}, requests: {requests}}}");
            let file = directory.path().join("compose.yaml");
            fs::write(&file, format!("services: {{db: {{volumes: ['{mount}']}}}}\nx-ordalia: {section}"))
                .unwrap();
            crate::load(&file).unwrap().target(&TestPlan::default()).err().map(|error| error.to_string())
        };
        assert_eq!([error("/data", "sum"), error("./data:/data", "{token}")], [None, None]);
        assert!(error("./data:/data", "sum").unwrap().contains("expected {token} in the read request"));
    }

    #[test]
    fn only_listed_or_referenced_files_are_uploaded() {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("lib")).unwrap();
        for name in ["server.py", "a.conf", "lib/b.py", "client.py", "secret"] {
            fs::write(directory.path().join(name), "").unwrap();
        }
        let text = r#"upload = ["lib"]
            node.command = ["sh", "-c", "python3 ./server.py {listen} --conf={directory}/a.conf lib/b.py ../secret"]
            client = { protocol = "exec", command = "python3 client.py" }"#;
        let file = Source::new("t.toml".to_owned(), text.to_owned()).read(&Values::new()).unwrap();
        let common = Values::from([("directory".to_owned(), directory.path().display().to_string())]);
        let names = Vec::from_iter(uploads(&file, &common).into_iter().map(|upload| upload.name));
        assert_eq!(names, ["a.conf", "lib", "server.py"].map(PathBuf::from));
    }
}
