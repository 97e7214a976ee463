//! `ordalia cluster up`: keeps a cluster running until it is stopped.

use std::io::Write;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use ordalia::Catalog;
use ordalia::Error;
use ordalia::catalog::RunnableTarget;
use ordalia::run::{RealTest, runtime};
use ordalia_node::{NodeGroup, NodeId};
use ordalia_runner::{CommandReceiver, CommandSender, InteractiveCommand, Observer, Progress};
use ordalia_store::plan::{Command, TestPlan};
use tokio::sync::watch;

use crate::args::{TestArgs, UpArgs};
use crate::commands::{consent, interrupt, report};
use crate::exit::Outcome;
use crate::http;
use crate::interactive::{InteractiveWorkload, Operator, Socket, router};
use crate::streams::{lock, note, stdout};

/// The longest time that a cluster runs, so that a forgotten one ends before its records fill the disk.
const LIFETIME: Duration = Duration::from_secs(12 * 3600);

/// Prints the instructions, and then what changes.
struct Console {
    operator: Arc<Operator>,
    instructions: String,
    commands: Mutex<Option<CommandReceiver>>,
    last: Mutex<Progress>,
}

/// Starts the cluster. When it is stopped, checks what was done and writes the report.
pub fn up(catalog: &Catalog, args: &UpArgs) -> Outcome {
    let plan = TestPlan {
        nodes: args.nodes,
        faults: Some("none".to_owned()),
        time_limit: Some(LIFETIME),
        client_timeout: Some(Duration::from_secs(3)),
        ..args.target.plan(&TestArgs::default())
    };
    let mut test = RealTest::new(catalog, &plan, &args.results)?
        .with_native_execution()
        .with_workload(InteractiveWorkload::NAME, Box::new(InteractiveWorkload));
    consent::ask_about_hazards(&mut test, args.yes)?;
    let (remote, commands) = CommandSender::new();
    let nodes = test.settings().schedule.nodes;
    let groups = test.target().layout().groups(nodes);
    let operator = Arc::new(Operator {
        remote: remote.clone(),
        nodes,
        serving: NodeGroup::for_clients(&groups),
        electing: NodeGroup::electing(&groups),
        keeps_text: matches!(catalog.startable(&plan.target)?, RunnableTarget::System(_)),
        restarting: Default::default(),
        directory: OnceLock::new(),
        cut_off: Mutex::default(),
        faulty: Mutex::default(),
    });
    // This needs a dedicated thread, because the test thread may move into the nodes' network.
    let servers = runtime()?;
    let _socket = servers.block_on(async { Socket::open(&args.results, Arc::clone(&operator)) })?;
    let has_keys = test.target().info().supports.iter().any(|kind| kind == "write");
    let endpoints = if args.http {
        servers.block_on(open_endpoints(&operator, args.http_port, has_keys))?
    } else {
        String::new()
    };
    std::thread::Builder::new().spawn(move || servers.block_on(std::future::pending::<()>()))?;
    interrupt::on_interrupt("stopping the cluster", move || drop(remote.post(InteractiveCommand::End)))?;
    let instructions = instructions(catalog, args, nodes, has_keys) + &endpoints;
    let console =
        Console { operator, instructions, commands: Mutex::new(Some(commands)), last: Mutex::default() };
    let (directory, verdict) = test.run(&console, &watch::channel(false).1)?;
    report::show(catalog, &directory, &verdict, false)?;
    Ok(Some(verdict.valid))
}

/// Opens the HTTP endpoint of each node, and returns the instructions for the user.
async fn open_endpoints(operator: &Arc<Operator>, first: u16, has_keys: bool) -> Result<String, Error> {
    let mut text = "\nOr with curl:\n".to_owned();
    for node in NodeId::all(operator.nodes) {
        let port = if first == 0 { 0 } else { first.saturating_add(node.number() - 1) };
        let listener = http::listen((Ipv4Addr::LOCALHOST, port).into(), "--http-port").await?;
        let url = format!("http://{}", listener.local_addr()?);
        if has_keys && operator.serving.first() == Some(&node) {
            text +=
                &format!("  curl {url}/client_request -d '{}'\n", r#"{"op": "put", "key": "x", "value": 1}"#);
        }
        text += &format!("  curl {url}/status  # {node}\n");
        tokio::spawn(http::serve(listener, router(operator, node)));
    }
    Ok(text)
}

fn instructions(catalog: &Catalog, args: &UpArgs, nodes: u16, has_keys: bool) -> String {
    let mut command = Command::new([catalog.program(), "cluster"]);
    if args.results != Path::new("results") {
        command.flag("--results", args.results.display());
    }
    let of_keys = if has_keys { &["put x 1", "get x --node n1", "check"][..] } else { &[] };
    let actions = ["status"].iter().chain(of_keys).chain(&["kill n1", "heal", "down", "--help"]);
    let head = format!(
        "{} is up, with nodes n1 to n{nodes}. From another terminal in this directory, try:\n",
        args.target.target
    );
    actions.fold(head, |text, action| format!("{text}  {command} {action}\n"))
}

impl Observer for Console {
    fn directory(&self, root: &Path) {
        self.operator.directory.get_or_init(|| std::path::absolute(root).unwrap_or_default());
        note!("starting the cluster; recording to {}", root.display());
    }

    fn progress(&self, now: &Progress) {
        let before = std::mem::replace(&mut *lock(&self.last), now.clone());
        for change in &crate::view::changes(&before, now) {
            note!("{:6.1} s  {change}", now.elapsed.as_secs_f64());
        }
    }

    fn note(&self, text: &str) {
        note!("{text}");
    }

    fn commands(&self) -> Option<CommandReceiver> {
        let _ = writeln!(stdout(), "{}", self.instructions);
        lock(&self.commands).take()
    }
}
