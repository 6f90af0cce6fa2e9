//! A connection from the broker: HTTP/2, and the two small services that go-plugin expects besides the contract.

use std::sync::Arc;

use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::UnixStream;
use tokio_rustls::server::TlsStream;
use tonic::Request;
use tonic::codegen::Service as _;

use super::{Answer, Service};
use crate::pb::{self, consensus_server::ConsensusServer};
use controller::grpc_controller_server::{self, GrpcController, GrpcControllerServer};
use health::health_server::{self, Health, HealthServer};

mod controller {
    tonic::include_proto!("plugin");
}

mod health {
    tonic::include_proto!("grpc.health.v1");
}

const MAX_MESSAGE_BYTES: usize = 16 << 20;
const MAX_STREAMS: u32 = 16_384;
/// Much larger than a stream's window, so that a snapshot waiting for the disk does not block other calls.
const CONNECTION_WINDOW_BYTES: u32 = 64 << 20;

impl Service {
    pub async fn serve(self: Arc<Self>, socket: TlsStream<UnixStream>) {
        let route = hyper::service::service_fn(move |request: hyper::Request<Incoming>| {
            self.lease.renew();
            match request.uri().path().split('/').nth(1) {
                Some(health_server::SERVICE_NAME) => HealthServer::from_arc(self.clone()).call(request),
                Some(grpc_controller_server::SERVICE_NAME) => {
                    GrpcControllerServer::from_arc(self.clone()).call(request)
                }
                _ => ConsensusServer::from_arc(self.clone()).max_decoding_message_size(MAX_MESSAGE_BYTES).call(request),
            }
        });
        let connection = http2::Builder::new(TokioExecutor::new())
            .max_concurrent_streams(MAX_STREAMS)
            // Calls that timed out while the plugin was frozen arrive together, and would look like an attack.
            .max_pending_accept_reset_streams(MAX_STREAMS as usize)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .serve_connection(TokioIo::new(socket), route);
        if let Err(error) = connection.await {
            log::debug!(error:?; "broker connection ended");
        }
    }
}

#[tonic::async_trait]
impl Health for Service {
    async fn check(&self, _: Request<health::HealthCheckRequest>) -> Answer<health::HealthCheckResponse> {
        Ok(health::HealthCheckResponse { status: health::health_check_response::ServingStatus::Serving.into() }.into())
    }
}

#[tonic::async_trait]
impl GrpcController for Service {
    async fn shutdown(&self, _: Request<controller::Empty>) -> Answer<controller::Empty> {
        self.lifecycle.stop(pb::StopRequest { grace_ms: 0, transfer_leadership: true }).await?;
        Ok(controller::Empty {}.into())
    }
}
