//! The flags that put nodes on other machines.

use std::path::Path;

use clap::Args;
use ordalia_store::record::read_text;

/// The hosts of the nodes.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Hosts")]
pub struct HostArgs {
    /// Run the nodes on these hosts over SSH, one node per host. Use HOST=ADDRESS to specify a node's IP
    /// address
    #[arg(long, value_name = "HOSTS", value_delimiter = ',')]
    hosts: Vec<String>,
    /// Read the list of hosts from a file, one per line
    #[arg(long, value_name = "FILE", conflicts_with = "hosts", value_parser = listed)]
    hosts_file: Option<HostList>,
}

#[derive(Clone, Debug)]
struct HostList(Vec<String>);

impl HostArgs {
    /// All hosts, in order.
    pub fn all(&self) -> Vec<String> {
        self.hosts_file.clone().map_or_else(|| self.hosts.clone(), |listed| listed.0)
    }
}

/// Reads a file of hosts. A `#` begins a comment.
fn listed(path: &str) -> Result<HostList, String> {
    let text = read_text(Path::new(path)).map_err(|error| error.to_string())?;
    let lines =
        text.lines().filter_map(|line| line.split('#').next()).map(str::trim).filter(|line| !line.is_empty());
    let hosts = Vec::from_iter(lines.map(str::to_owned));
    if hosts.is_empty() {
        Err("expected one host per line, found none".to_owned())
    } else {
        Ok(HostList(hosts))
    }
}
