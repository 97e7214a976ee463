//! The arguments of `serve` and `open`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::Args;

/// The arguments of `serve`.
#[derive(Debug, Args)]
pub struct ServeArgs {
    /// Address to listen at; beyond loopback, requests need the token that is printed
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    pub host: IpAddr,
    /// Port; 0 takes a free one
    #[arg(short, long, default_value_t = 8080)]
    pub port: u16,
}

/// The arguments of `open`.
#[derive(Debug, Args)]
pub struct OpenArgs {
    /// A run, a campaign or a comparison
    #[arg(default_value = "latest")]
    pub run: PathBuf,
}
