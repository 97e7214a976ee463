//! The arguments of `serve` and `open`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::Args;

/// The arguments of `serve`.
#[derive(Debug, Args)]
pub struct ServeArgs {
    /// Address to listen on. For non-loopback addresses, requests must include the access token printed at
    /// startup
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    pub host: IpAddr,
    /// Port to listen on, or 0 to pick a free port
    #[arg(short, long, default_value_t = 8080)]
    pub port: u16,
}

/// The arguments of `open`.
#[derive(Debug, Args)]
pub struct OpenArgs {
    /// Run, campaign or comparison to open
    #[arg(default_value = "latest")]
    pub run: PathBuf,
}
