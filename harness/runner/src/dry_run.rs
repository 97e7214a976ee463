//! Describes what a test would do and where, without starting anything or contacting other machines.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

use ordalia_nemesis::Schedule;
use ordalia_node::NodeId;
use ordalia_store::plan::{Command, span};

use crate::placement::{
    ExistingClusterPlan, HostDirectory, HostsPlan, LEASE, LaunchSpec, Project, Site, split_host,
};
use crate::target::{NodeEnvironment, Ports, Target};
use crate::world::cluster_network::ClusterNetwork;
use crate::{RunError, TestSettings};

/// The actions that a test would perform in one location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Section {
    /// The location, such as a host.
    pub heading: String,
    /// The actions, in order.
    pub lines: Vec<String>,
}

/// Lists the actions that a test would perform in each location, followed by the faults in its `calibration`,
/// if any, and the test's own faults. `requests` are the request types that it sends. The target cannot be run
/// afterwards.
///
/// # Errors
/// Fails if the target cannot determine how its nodes are started.
pub fn dry_run(
    target: &dyn Target,
    settings: &TestSettings,
    requests: &[String],
    calibration: Option<&Schedule>,
) -> Result<Vec<Section>, RunError> {
    let site = target.info().site;
    let nodes = NodeId::all(settings.schedule.nodes);
    let environments = placeholder_environments(target, &site, &nodes);
    let companion = target.setup().start_companion(&environments, None);
    let _companion = companion.map_err(RunError::system("cannot start the nodes' companion service"))?;
    let has_link_faults = settings.schedule.faults.iter().any(|timed| timed.fault.kind().is_of_links());

    // Each node gets a section that shows how it is started, followed by its auxiliary commands.
    let node_section = |environment: &NodeEnvironment| {
        let node = environment.node;
        let index = environment.node.index();
        let commands = target
            .setup()
            .commands(node)
            .into_iter()
            .map(|(what, launch)| format!("{what}: {}", words(&launch)));
        let start = format!("start: {}", words(&target.launch_spec(environment)));
        let (heading, lines) = match &site {
            Site::Hosts(plan) => (
                format!("{node} on {}", split_host(&plan.hosts[index]).0),
                on_host(plan, start, has_link_faults),
            ),
            Site::Containers(project) if index < project.settings.nodes.len() => {
                in_container(project, node, has_link_faults)
            }
            Site::Running(plan) => at_address(plan, node),
            Site::Here | Site::Containers(_) => (format!("{node} on this machine"), vec![start]),
        };
        Section {
            heading,
            lines: lines
                .into_iter()
                .chain(commands)
                .map(|line| replace_placeholders(&line, &environments, &site))
                .collect(),
        }
    };

    // The schedule gets a section with one line per fault.
    let fault = |timed: &ordalia_nemesis::TimedFault| {
        let [at, lasting] =
            [timed.at_ms, timed.for_ms].map(|ms| span::text(std::time::Duration::from_millis(ms)));
        format!("at {at} for {lasting}: {}", timed.label(None))
    };
    let heading = match settings.plan.compress_time {
        Some(max_rate @ 2..) => {
            format!("faults, on a clock that runs up to {max_rate}× as fast as real time")
        }
        _ => "faults".to_owned(),
    };
    let faults = Section { heading, lines: settings.schedule.faults.iter().map(fault).collect() };

    // Assemble the sections, omitting those for notes and hazards if they would be empty.
    let mut sections = Vec::from_iter(environments.iter().map(node_section));
    let notes = site.notes();
    if !notes.is_empty() {
        sections.push(Section { heading: "before the test".to_owned(), lines: notes });
    }
    if let Some(schedule) = calibration {
        let lines = schedule.faults.iter().map(|timed| timed.label(None)).collect();
        sections.push(Section { heading: "calibration faults".to_owned(), lines });
    }
    sections.push(faults);
    let hazards = settings.hazards(target, requests);
    if !hazards.is_empty() {
        let heading = "requires confirmation, either interactively or with --yes".to_owned();
        sections.push(Section { heading, lines: hazards });
    }
    Ok(sections)
}

/// Builds an environment for each node. Addresses that are only known at run time get placeholders from the RFC 5737
/// documentation range.
fn placeholder_environments(target: &dyn Target, site: &Site, nodes: &[NodeId]) -> Vec<NodeEnvironment> {
    let address = |node: NodeId| {
        let unknown = Ipv4Addr::new(192, 0, 2, 100 + node.number() as u8);
        match site {
            Site::Hosts(plan) => {
                (split_host(&plan.hosts[node.index()]).1.unwrap_or(unknown), plan.port()).into()
            }
            Site::Running(plan) => plan.nodes[node.index()].address,
            _ => SocketAddr::from((unknown, Ports::DEFAULT)),
        }
    };
    let addresses = BTreeMap::from_iter(nodes.iter().map(|node| (*node, address(*node))));
    let peers = ClusterNetwork::direct_peers(target, &addresses);
    let host_directory =
        matches!(site, Site::Hosts(_)).then(|| HostDirectory("/var/tmp/ordalia.XXXXXXXX".into()));
    let environment = |node: &NodeId| {
        let records = format!("/dev/null/RUN/nodes/{node}").into();
        NodeEnvironment {
            token: "TOKEN".to_owned(),
            ..NodeEnvironment::new(*node, &addresses, &peers, records, host_directory.clone())
        }
    };
    nodes.iter().map(environment).collect()
}

/// Replaces the placeholder paths and addresses in a line with readable names.
fn replace_placeholders(line: &str, environments: &[NodeEnvironment], site: &Site) -> String {
    let unknown = environments
        .iter()
        .filter(|environment| environment.listen.ip().to_string().starts_with("192.0.2.1"));
    unknown.fold(line.replace("/dev/null/RUN", "RUN"), |line, environment| {
        let name = match site {
            Site::Hosts(plan) => split_host(&plan.hosts[environment.node.index()]).0.to_owned(),
            _ => environment.node.to_string(),
        };
        line.replace(&environment.listen.ip().to_string(), &format!("<{name}>"))
    })
}

fn words(launch: &LaunchSpec) -> String {
    let program = launch.program.display().to_string();
    let variables = Vec::from_iter(launch.env.iter().map(|(name, value)| format!("{name}={value}")));
    Command::new(variables.iter().chain([&program]).chain(&launch.args).map(String::as_str)).to_string()
}

fn on_host(plan: &HostsPlan, start: String, has_link_faults: bool) -> Vec<String> {
    let mut lines = vec![
        "log in with ssh, copy the `ordalia` binary to a new directory in $TMPDIR or /var/tmp, and run \
         it"
        .to_owned(),
    ];
    lines.extend(plan.uploads.iter().map(|upload| format!("upload: {}", upload.source.display())));
    lines.push(start);
    lines.extend(has_link_faults.then(|| {
        "as root or with sudo, add the nft tables ordalia and ordalia_queue, which apply to traffic \
         from the other hosts that has a port of a node at either end"
            .to_owned()
    }));
    lines.push(format!(
        "at the end, or after {LEASE:?} without contact from the controller: kill the node and remove \
         all of the above"
    ));
    lines
}

fn in_container(project: &Project, node: NodeId, has_link_faults: bool) -> (String, Vec<String>) {
    let mut lines = vec![format!(
        "create and start it with the other services of {}, as a new project with a new network",
        project.settings.file.display()
    )];
    lines.extend(
        has_link_faults.then(|| "as root or with sudo, add nft tables in its network namespace".to_owned()),
    );
    lines.push("at the end: remove these new containers, their new volumes and the network".to_owned());
    let settings = &project.settings.nodes[node.index()];
    lines.extend(settings.port.map(|port| format!("send requests to port {port}")));
    (format!("{node} as the service {}", settings.service), lines)
}

fn at_address(plan: &ExistingClusterPlan, node: NodeId) -> (String, Vec<String>) {
    let settings = &plan.nodes[node.index()];
    let line =
        |what: &str, words: &[String]| format!("{what}: {}", Command::new(words.iter().map(String::as_str)));
    let stops =
        settings.stop_and_start.iter().flat_map(|(stop, start)| [line("stop", stop), line("start", start)]);
    let cuts = plan.links.iter().filter(|(link, _)| link.to == node).flat_map(|(link, commands)| {
        [("cut", &commands.cut), ("heal", &commands.heal), ("test", &commands.reaches)]
            .map(|(what, words)| line(&format!("{what} {link}"), words))
    });
    let clients = "send requests with keys that only this run uses".to_owned();
    (format!("{node} at {}", settings.name), [clients].into_iter().chain(stops).chain(cuts).collect())
}
