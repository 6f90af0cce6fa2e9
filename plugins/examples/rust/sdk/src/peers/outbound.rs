//! Connections to peers.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, BufWriter};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{sleep, timeout};

use super::watched::Watched;
use super::wire::{self, Frame, Hello, Socket};
use super::{PeerEvent, Transport};
use crate::process::exit;
use crate::storage::Snapshot;

const MAX_QUEUED_FRAMES: usize = 4096;
const MAX_QUEUED_BYTES: usize = 64 << 20;
const REDIAL_DELAY: Duration = Duration::from_millis(50);

/// A frame and its share of the queue's byte budget.
type Queued = (Frame, OwnedSemaphorePermit);

/// The queue for one peer. It closes when idle, so that removed peers leave nothing behind.
pub struct Link {
    queue: mpsc::Sender<Queued>,
    bytes: Arc<Semaphore>,
}

impl Link {
    pub fn open(transport: Arc<Transport>, to: u64) -> Self {
        let (queue, frames) = mpsc::channel(MAX_QUEUED_FRAMES);
        tokio::spawn(run(transport, to, frames));
        Self { queue, bytes: Arc::new(Semaphore::new(MAX_QUEUED_BYTES)) }
    }

    pub fn is_open(&self) -> bool {
        !self.queue.is_closed()
    }

    pub fn send(&self, frame: Frame) -> bool {
        let share = self.bytes.clone().try_acquire_many_owned(frame.message.len() as u32);
        share.is_ok_and(|share| self.queue.try_send((frame, share)).is_ok())
    }
}

async fn run(transport: Arc<Transport>, to: u64, mut frames: mpsc::Receiver<Queued>) {
    let mut reported = false;
    while let Some(first) = next(&mut frames).await {
        let result = match dial(&transport, to).await {
            Ok(socket) => {
                reported = false;
                forward(socket, first, &mut frames).await
            }
            Err(error) => Err(error),
        };
        let Err(error) = result else { return };
        if !std::mem::replace(&mut reported, true) {
            log::warn!(peer = to, error:%; "peer is unreachable");
        }
        while frames.try_recv().is_ok() {} // the algorithm resends any that still matter
        for group_id in transport.groups.ids() {
            transport.deliver(group_id, PeerEvent::Unreachable { to }).await;
        }
        sleep(REDIAL_DELAY).await;
    }
}

async fn next(frames: &mut mpsc::Receiver<Queued>) -> Option<Frame> {
    timeout(wire::IDLE_TIMEOUT, frames.recv()).await.ok()?.map(|(frame, _)| frame)
}

/// Sends frames until the link is idle or the connection fails.
async fn forward(socket: Box<dyn Socket>, mut frame: Frame, frames: &mut mpsc::Receiver<Queued>) -> io::Result<()> {
    let (reader, writer) = tokio::io::split(socket);
    let mut writer = BufWriter::new(writer);
    let send = async {
        loop {
            wire::write(&mut writer, &frame).await?;
            if frames.is_empty() {
                writer.flush().await?;
            }
            let Some(following) = next(frames).await else { return Ok(()) };
            frame = following;
        }
    };
    tokio::select! {
        result = send => result,
        result = watch_pulse(reader) => result,
    }
}

pub async fn send_snapshot(transport: &Transport, to: u64, frame: Frame, snapshot: Arc<Snapshot>) -> io::Result<()> {
    let (reader, mut writer) = tokio::io::split(dial(transport, to).await?);
    let send = async {
        wire::write(&mut writer, &frame).await?;
        let mut chunks = snapshot.chunks();
        while let Some(chunk) = chunks.recv().await {
            wire::write(&mut writer, &chunk.inspect_err(exit::if_fatal).map_err(io::Error::other)?).await?;
        }
        writer.flush().await
    };
    tokio::try_join!(send, watch_pulse(reader)).map(drop)
}

/// Returns when the peer confirms a snapshot, or fails if the peer stops responding.
async fn watch_pulse(mut reader: impl AsyncRead + Unpin) -> io::Result<()> {
    while timeout(wire::PULSE_TIMEOUT, reader.read_u8()).await?? != wire::RECEIVED {}
    Ok(())
}

async fn dial(transport: &Transport, to: u64) -> io::Result<Box<dyn Socket>> {
    let mut failure = "its address is unknown".to_owned();
    for address in transport.addresses_of(to) {
        match timeout(wire::HANDSHAKE_TIMEOUT, greet(transport, to, &address)).await {
            Ok(Ok(socket)) => return Ok(socket),
            Ok(Err(error)) => failure = format!("connect to {address}: {error}"),
            Err(_) => failure = format!("connect to {address}: timed out"),
        }
    }
    Err(io::Error::other(failure))
}

async fn greet(transport: &Transport, to: u64, address: &str) -> io::Result<Box<dyn Socket>> {
    let socket = Watched::new(TcpStream::connect(address).await?)?;
    let mut socket: Box<dyn Socket> = match transport.tls() {
        Some(tls) => Box::new(tls.connect(socket, address).await?),
        None => Box::new(socket),
    };
    wire::write(&mut socket, &Hello { to, ..transport.identity.clone() }).await?;
    socket.flush().await?;
    match socket.read_u8().await {
        Ok(wire::PULSE) => Ok(socket),
        Ok(_) => Err(io::Error::other("the peer speaks another protocol; compare the backends and TLS settings")),
        Err(error) => Err(io::Error::other(format!("the peer did not accept the greeting (see its log): {error}"))),
    }
}
