//! The sending end of a link. Each of the node's connections becomes one `Link` call.

use std::error::Error;
use std::net::SocketAddr;

use ordalia_node::{NodeId, Value};
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::convert;
use crate::proto::node_client::NodeClient;

pub(crate) struct Link {
    pub from: NodeId,
    /// The gRPC address of the peer or its proxy.
    pub to: SocketAddr,
    pub token: String,
}

#[derive(Deserialize)]
struct Line {
    #[serde(default)]
    token: String,
    body: Value,
}

impl Link {
    /// Accepts the node's connections, and carries each over a gRPC call. When a call ends, the node sees its connection
    /// close, and opens a new one.
    pub async fn serve(self, listener: TcpListener) {
        while let Ok((stream, _)) = listener.accept().await {
            if let Err(error) = self.carry(stream).await {
                tracing::debug!(to = %self.to, %error, "a gRPC link closed");
            }
        }
    }

    async fn carry(&self, stream: TcpStream) -> Result<(), Box<dyn Error + Send + Sync>> {
        // The writing half is kept here, so that the connection ends with this call.
        let (reading, _writing) = stream.into_split();
        let messages = futures_util::stream::unfold(
            (BufReader::new(reading).lines(), self.token.clone()),
            |(mut lines, token)| async {
                let line: Line = serde_json::from_str(&lines.next_line().await.ok()??).ok()?;
                (line.token == token).then(|| (convert::peer_message(&line.body), (lines, token)))
            },
        );
        let mut request = tonic::Request::new(messages);
        for (name, value) in [("from", self.from.to_string()), ("token", self.token.clone())] {
            request.metadata_mut().insert(name, value.parse()?);
        }
        NodeClient::connect(format!("http://{}", self.to)).await?.link(request).await?;
        Ok(())
    }
}
