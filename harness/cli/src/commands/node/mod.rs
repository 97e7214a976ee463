//! `ordalia node`: runs one node of a built-in target.

mod stdio;

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;

use ordalia::Catalog;
use ordalia::Error;
use ordalia::catalog::check_bugs;
use ordalia_host::HostSettings;
use ordalia_node::{NodeConfig, NodeId};
use ordalia_runner::placement::{PortReservation, reserve_port};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::args::NodeArgs;
use crate::exit::Outcome;

/// Runs a node until it ends.
pub fn node(catalog: &Catalog, mut args: NodeArgs) -> Outcome {
    let target = catalog.find_target(&args.target.target)?;
    check_bugs(&target.info.into(), &args.target.bugs)?;
    catalog.check_options(&target.info.into(), &args.target.options)?;
    let token = std::env::var(HostSettings::TOKEN).unwrap_or_default();
    let _port = args.stdio.then(|| over_stdio(&mut args, &token)).transpose()?;
    let (Some(id), Some(listen), Some(data)) = (args.id, args.listen, args.data) else {
        return Err(Error::usage("expected --id, --listen and --data, or --stdio"));
    };
    let peers: BTreeMap<NodeId, _> = args.peers.into_iter().collect();
    if peers.contains_key(&id) {
        return Err(Error::usage(format!("--peer: {} is this node itself", id)));
    }
    log_to_stderr();
    let others = NodeId::all(args.cluster.unwrap_or_default());
    let nodes: BTreeSet<NodeId> = peers.keys().copied().chain([id]).chain(others).collect();
    let mut options = args.target.options;
    if let Some(url) = args.external_service {
        options.entry(NodeConfig::API_URL.to_owned()).or_insert(url);
    }
    let bugs = args.target.bugs.into_iter().collect();
    let config = NodeConfig { id, nodes: nodes.into_iter().collect(), options, bugs };
    let settings = HostSettings {
        config,
        listen,
        peers,
        data,
        events: args.events,
        token,
        // Random per incarnation: a restarted node must not generate the same numbers again, for example for
        // its sessions. Only the simulator is reproducible.
        seed: rand::random(),
        reuse_port: true,
        exit_on_stdin_eof: args.until_eof,
    };
    target.run_node()?(settings).map_err(Error::harness)?;
    Ok(None)
}

/// Fills in the arguments from the first message, and begins to carry the others.
fn over_stdio(args: &mut NodeArgs, token: &str) -> anyhow::Result<PortReservation> {
    let init = stdio::Init::read()?;
    let port = reserve_port()?;
    let temporary = std::env::temp_dir().join(format!("ordalia-node-{:016x}", rand::random::<u64>()));
    let data =
        args.data.take().or(std::env::var_os("ORDALIA_DATA").map(Into::into)).unwrap_or(temporary.clone());
    let id = init.id;
    let nodes = init.nodes();
    let peers = init.carry(port.addr, token.to_owned(), move || {
        let _ = std::fs::remove_dir_all(temporary);
        std::process::exit(0);
    })?;
    args.id = Some(id);
    args.listen = Some(port.addr);
    args.data = Some(data.join(id.to_string()));
    args.peers = nodes.into_iter().filter(|node| *node != id).map(|node| (node, peers)).collect();
    Ok(port)
}

/// Writes the log of the node to stderr. `ORDALIA_LOG` selects its level, such as `debug` or `ordalia_host=trace`.
fn log_to_stderr() {
    let chosen = std::env::var("ORDALIA_LOG").ok().and_then(|chosen| chosen.parse::<Targets>().ok());
    let filter = chosen.unwrap_or_else(|| Targets::new().with_default(LevelFilter::INFO));
    let log = fmt::layer().with_writer(std::io::stderr).with_ansi(std::io::stderr().is_terminal());
    tracing_subscriber::registry().with(log).with(filter).init();
}
