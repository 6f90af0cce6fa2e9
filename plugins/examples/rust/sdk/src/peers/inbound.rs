//! Connections from peers.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

use super::watched::Watched;
use super::wire::{self, Frame, Hello, Socket};
use super::{PeerEvent, Transport};
use crate::storage::{SnapshotHeader, StagedSnapshot};
use crate::{ErrorCode, Result, lock};

const MAX_CONNECTIONS: usize = 256;
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// Binds `host:port`, or `:port` on all interfaces.
pub fn bind(address: &str) -> io::Result<TcpListener> {
    let bind = |host: &str| std::net::TcpListener::bind(format!("{host}{address}"));
    let listener = if address.starts_with(':') { bind("[::]").or_else(|_| bind("0.0.0.0")) } else { bind("") }?;
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

pub async fn listen(transport: Arc<Transport>, listener: TcpListener) {
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    while let Ok(slot) = slots.clone().acquire_owned().await {
        let (socket, address) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                log::log!(throttled(), error:%; "cannot accept peer connection");
                sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let transport = transport.clone();
        tokio::spawn(async move {
            let admitted = timeout(wire::HANDSHAKE_TIMEOUT, admit(&transport, socket)).await;
            match admitted.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok((socket, from)) => {
                    if let Err(error) = serve(&transport, socket, from).await {
                        log::debug!(peer = from, error:%; "peer connection ended");
                    }
                }
                Err(error) => log::log!(throttled(), address:%, error:%; "refused peer connection"),
            }
            drop(slot);
        });
    }
}

/// Returns the log level for a failure that may repeat many times a second.
fn throttled() -> log::Level {
    static WARNED: Mutex<Option<Instant>> = Mutex::new(None);
    let mut warned = lock(&WARNED);
    if warned.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
        return log::Level::Debug;
    }
    *warned = Some(Instant::now());
    log::Level::Warn
}

/// Checks the dialler's certificate and greeting, and returns its replica id.
async fn admit(transport: &Transport, socket: TcpStream) -> io::Result<(Box<dyn Socket>, u64)> {
    let socket = Watched::new(socket)?;
    let mut socket: Box<dyn Socket> = match transport.tls() {
        Some(tls) => Box::new(tls.accept(socket).await?),
        None => Box::new(socket),
    };
    let hello: Hello = wire::read(&mut socket, wire::MAX_HELLO_BYTES).await?;
    let own = &transport.identity;
    let wanted = (&hello.backend, hello.protocol, &hello.cluster_id, hello.to);
    let actual = (&own.backend, own.protocol, &own.cluster_id, own.from);
    if wanted != actual {
        return Err(io::Error::other(format!(
            "it expects (backend, protocol, cluster, replica) {wanted:?}, not {actual:?}"
        )));
    }
    transport.remember(&hello);
    Ok((socket, hello.from))
}

async fn serve(transport: &Transport, socket: Box<dyn Socket>, from: u64) -> io::Result<()> {
    let (reader, mut writer) = tokio::io::split(socket);
    tokio::select! {
        result = pulse(&mut writer) => result?,
        result = receive(transport, BufReader::new(reader), from) => result?,
    }
    writer.write_u8(wire::RECEIVED).await?;
    writer.flush().await
}

async fn pulse(writer: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    loop {
        writer.write_u8(wire::PULSE).await?;
        writer.flush().await?;
        sleep(wire::PULSE_INTERVAL).await;
    }
}

/// Delivers frames until the connection fails or a snapshot is complete.
async fn receive(transport: &Transport, mut reader: impl AsyncRead + Unpin, from: u64) -> io::Result<()> {
    loop {
        let Frame { group_id, message, snapshot } = wire::read(&mut reader, wire::MAX_FRAME_BYTES).await?;
        let Some(header) = snapshot else {
            transport.deliver(group_id, PeerEvent::Message { from, message }).await;
            continue;
        };
        let staged = receive_snapshot(transport, reader, group_id, *header).await.map_err(|error| {
            log::log!(throttled(), group_id, peer = from, error:%; "cannot receive snapshot");
            io::ErrorKind::ConnectionAborted
        })?;
        transport.deliver(group_id, PeerEvent::Snapshot { from, message, snapshot: Box::new(staged) }).await;
        return Ok(());
    }
}

async fn receive_snapshot(
    transport: &Transport,
    mut reader: impl AsyncRead + Unpin,
    group_id: u64,
    header: SnapshotHeader,
) -> Result<StagedSnapshot> {
    let mut draft = transport.groups.storage(group_id)?.draft_snapshot().await?;
    while draft.size < header.meta.size {
        let chunk = wire::read(&mut reader, wire::MAX_FRAME_BYTES).await;
        draft = draft.write(chunk.map_err(|error| ErrorCode::Unavailable.because(error))?).await?;
    }
    draft.finish(header).await
}
