//! The gRPC client used with real processes.

use std::net::SocketAddr;
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::Body;
use ordalia_runner::target::{BoxedFuture, Client};
use ordalia_vocabulary::kv::{ConsistencyGuarantee, ResponseWithGuarantee};
use tonic::transport::Channel;

use crate::convert;
use crate::proto::node_client::NodeClient;

/// A gRPC client of the node that has this gRPC address. It connects when it is first called.
pub(crate) fn client(address: SocketAddr) -> Box<dyn Client> {
    Box::new(Caller { address, connection: None })
}

struct Caller {
    address: SocketAddr,
    connection: Option<NodeClient<Channel>>,
}

impl Caller {
    /// Once a request is sent, a status of gRPC leaves its outcome unknown.
    async fn try_call(&mut self, request: &Body) -> Result<Reply, Reply> {
        let not_sent = |kind, text: String| Reply::NotSent(OpError::with_text(kind, text));
        let lost = |text: String| Reply::Lost(OpError::with_text("grpc", text));
        let request = request.read().map_err(|error| not_sent("not-supported", error.to_string()))?;
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => NodeClient::connect(format!("http://{}", self.address))
                .await
                .map_err(|error| not_sent("connection-refused", error.to_string()))?,
        };
        let response = connection
            .call(convert::request(&request))
            .await
            .map_err(|status| lost(status.message().to_owned()))?
            .into_inner();
        self.connection = Some(connection);
        let served_by = convert::node(response.served_by);
        let answer = convert::outcome(response).map_err(lost)?.map_err(Reply::Refused)?;
        Ok(Reply::Response(Body::new(&ResponseWithGuarantee {
            served_by,
            ..answer.with(ConsistencyGuarantee::Monotonic)
        })))
    }
}

impl Client for Caller {
    fn call<'a>(&'a mut self, request: &'a Body, timeout: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            match tokio::time::timeout(timeout, self.try_call(request)).await {
                Ok(Ok(reply) | Err(reply)) => reply,
                Err(_) => Reply::Lost(OpError::with_text("timeout", format!("no answer within {timeout:?}"))),
            }
        })
    }
}
