//! The gRPC server of a node.

use std::time::Duration;

use ordalia_host::HostSettings;
use ordalia_host::client::{ClientError, WireClient};
use ordalia_node::wire::peer_head;
use ordalia_node::{Body, NodeId};
use ordalia_vocabulary::kv::ResponseWithGuarantee;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tonic::transport::server::{Server, TcpIncoming};
use tonic::{Request, Response, Status, Streaming};

use crate::proto::node_server::{Node, NodeServer};
use crate::{LONGEST_MESSAGE, convert, proto};

/// Longer than a gateway holds a request.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum client request size, in bytes: enough for a cas with two 1 MB values.
const LONGEST_REQUEST: usize = 3 << 20;

struct Sidecar {
    settings: HostSettings,
    /// Connections to the node that no call uses.
    idle: Mutex<Vec<WireClient>>,
}

pub(crate) async fn serve(listener: TcpListener, settings: HostSettings) {
    let service = NodeServer::new(Sidecar { settings, idle: Mutex::default() })
        .max_decoding_message_size(LONGEST_MESSAGE);
    if let Err(error) = Server::builder()
        .serve_with_incoming(service, TcpIncoming::from(listener).with_nodelay(Some(true)))
        .await
    {
        tracing::error!(%error, "the gRPC server exited");
    }
}

#[tonic::async_trait]
impl Node for Sidecar {
    async fn call(&self, request: Request<proto::Request>) -> Result<Response<proto::Response>, Status> {
        let bytes = prost::Message::encoded_len(request.get_ref());
        if bytes > LONGEST_REQUEST {
            return Err(Status::invalid_argument(format!(
                "expected at most {LONGEST_REQUEST} bytes, found {bytes}"
            )));
        }
        let request = convert::kv_request(request.into_inner()).map_err(Status::invalid_argument)?;
        let unavailable = |error: ClientError| Status::unavailable(error.to_string());
        let idle = self.idle.lock().await.pop();
        let mut node = match idle {
            Some(node) => node,
            None => {
                WireClient::connect(self.settings.listen, self.settings.config.id, "grpc".to_owned(), TIMEOUT)
                    .await
                    .map_err(unavailable)?
            }
        };
        let response = match node.call(&Body::new(&request), TIMEOUT).await {
            Ok(body) => {
                let ResponseWithGuarantee { response: answer, served_by, .. } =
                    body.read().map_err(|error| Status::internal(error.to_string()))?;
                proto::Response { served_by: convert::number(served_by), ..convert::response(Ok(answer)) }
            }
            Err(ClientError::Refused(refusal)) => convert::response(Err(refusal)),
            Err(error) => return Err(unavailable(error)),
        };
        self.idle.lock().await.push(node);
        Ok(Response::new(response))
    }

    async fn link(
        &self,
        request: Request<Streaming<proto::PeerMessage>>,
    ) -> Result<Response<proto::Closed>, Status> {
        let field = |name| request.metadata().get(name).and_then(|value| value.to_str().ok());
        if field("token") != Some(&self.settings.token) {
            return Err(Status::permission_denied(
                "only nodes may send this request: the run token is missing",
            ));
        }
        let from = field("from").and_then(|from| from.parse::<NodeId>().ok());
        let from = from.ok_or_else(|| Status::invalid_argument("expected the `from` metadata key"))?;
        let head = peer_head(from, self.settings.config.id, &self.settings.token);
        let mut messages = request.into_inner();
        let mut node = TcpStream::connect(self.settings.listen).await?;
        node.set_nodelay(true)?;
        while let Some(message) = messages.message().await? {
            let body = convert::peer_body(message).map_err(Status::invalid_argument)?;
            node.write_all(format!("{head}{body}}}\n").as_bytes()).await?;
        }
        Ok(Response::new(proto::Closed {}))
    }
}
