//! The server as a real process. `openraft-kv.toml` starts it.

use std::error::Error;

use openraft_kv::Bug;
use openraft_kv::server::{Settings, run};

const USAGE: &str = "usage: openraft-kv NUMBER PEER_ADDRESS CLIENT_ADDRESS DATA BUG|none [NUMBER=ADDRESS]…";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    if cfg!(feature = "sim") {
        return Err("this build has simulated sockets; build the server without features".into());
    }
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [id, listen, client, data, bug, peers @ ..] = arguments.as_slice() else { return Err(USAGE.into()) };
    let peer = |peer: &String| {
        peer.split_once('=').and_then(|(id, address)| Some((id.parse().ok()?, address.to_owned())))
    };
    let settings = Settings {
        id: id.parse()?,
        listen: listen.clone(),
        client: client.clone(),
        peers: peers.iter().map(peer).collect::<Option<_>>().ok_or(USAGE)?,
        data: data.into(),
        bug: if bug == "none" { None } else { Some(Bug::named(bug).ok_or(USAGE)?) },
    };
    run(settings).await
}
