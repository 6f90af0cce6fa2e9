//! Process-level concerns: the handshake, logging, detection of a dead broker, and exit codes.

pub mod exit;
mod handshake;
pub mod host;
mod logs;
mod pinned_tls;

use std::backtrace::Backtrace;
use std::convert::Infallible;
use std::sync::Arc;

use tokio::signal::unix::{SignalKind, signal};

use crate::Backend;
use crate::service::Service;
use handshake::Environment;

type Failure = Box<dyn std::error::Error>;

/// Serves `backend` to the broker that started this process. Call it first in `main`, before starting any thread:
/// it removes the handshake's variables from the environment.
pub fn serve(backend: impl Backend) -> ! {
    std::panic::set_hook(Box::new(|panic| {
        log::error!(backtrace:% = Backtrace::force_capture(); "{panic}");
        exit::now(exit::BUG)
    }));
    let Err(error) = run(Box::new(backend));
    eprintln!("{error}");
    exit::now(exit::CONFIG)
}

fn run(backend: Box<dyn Backend>) -> Result<Infallible, Failure> {
    let environment = Environment::take()?;
    logs::init(&environment.log_level)?;
    let (certificate, acceptor) = pinned_tls::acceptor(&environment.broker_certificate)?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        // The broker decides when the plugin stops (L5). Tokio's handlers outlive their streams.
        for kind in [SignalKind::terminate(), SignalKind::interrupt(), SignalKind::hangup()] {
            drop(signal(kind)?);
        }
        host::exit_with_host(environment.host_pipe);
        let service = Arc::new(Service::new(backend));
        let listener = handshake::announce(&environment.socket_dir, &certificate)?;
        loop {
            let (socket, _) = listener.accept().await.unwrap_or_else(|error| {
                exit::abort(&crate::ErrorCode::Internal.because(format!("accept the broker's connection: {error}")))
            });
            let (handshake, service) = (acceptor.accept(socket), service.clone());
            tokio::spawn(async move {
                match handshake.await {
                    Ok(connection) => service.serve(connection).await,
                    Err(error) => log::warn!(error:%; "TLS handshake with the broker failed"),
                }
            });
        }
    })
}
