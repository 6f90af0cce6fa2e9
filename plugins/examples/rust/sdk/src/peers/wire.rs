//! The wire format between replicas: protobuf messages, each preceded by a four-byte big-endian length.
//!
//! The dialler sends a [`Hello`] and then [`Frame`]s. A frame with a snapshot header is followed by chunks of content.
//! The listener sends only single bytes: [`PULSE`] at intervals, and [`RECEIVED`] after a snapshot.

use std::io;
use std::time::Duration;

use prost::Message;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

use crate::Bytes;
use crate::storage::SnapshotHeader;

/// Shows that the connection is alive. TCP alone takes minutes to detect a dead connection.
pub const PULSE: u8 = 0;
pub const RECEIVED: u8 = 1;

pub const PULSE_INTERVAL: Duration = Duration::from_millis(500);
pub const PULSE_TIMEOUT: Duration = Duration::from_secs(3);
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// The dialler closes a connection that has been idle for this long. The listener waits twice as long.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

pub const MAX_HELLO_BYTES: u32 = 4096;
pub const MAX_FRAME_BYTES: u32 = 16 << 20;

/// A socket, with or without TLS.
pub trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

#[derive(Clone, Message)]
pub struct Hello {
    #[prost(string, tag = "1")]
    pub backend: String,
    #[prost(uint32, tag = "2")]
    pub protocol: u32,
    #[prost(string, tag = "3")]
    pub cluster_id: String,
    #[prost(uint64, tag = "4")]
    pub from: u64,
    #[prost(uint64, tag = "5")]
    pub to: u64,
    /// The dialler's address. A joining replica has no other way to find its leader (M4).
    #[prost(string, tag = "6")]
    pub address: String,
}

#[derive(Message)]
pub struct Frame {
    #[prost(uint64, tag = "1")]
    pub group_id: u64,
    #[prost(bytes = "bytes", tag = "2")]
    pub message: Bytes,
    #[prost(message, optional, boxed, tag = "3")]
    pub snapshot: Option<Box<SnapshotHeader>>,
}

pub async fn write(socket: &mut (impl AsyncWrite + Unpin), message: &impl Message) -> io::Result<()> {
    let bytes = message.encode_to_vec();
    socket.write_u32(bytes.len() as u32).await?;
    socket.write_all(&bytes).await
}

pub async fn read<M: Message + Default>(socket: &mut (impl AsyncRead + Unpin), max_bytes: u32) -> io::Result<M> {
    let read = async {
        let length = socket.read_u32().await?;
        if length > max_bytes {
            return Err(io::Error::other(format!("a message of {length} bytes exceeds the limit of {max_bytes}")));
        }
        let mut bytes = vec![0; length as usize];
        socket.read_exact(&mut bytes).await?;
        Ok(M::decode(Bytes::from(bytes))?)
    };
    timeout(2 * IDLE_TIMEOUT, read).await?
}
