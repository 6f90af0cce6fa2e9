//! A socket that fails once its packets no longer arrive.
//!
//! TCP doubles its pause after every lost packet, so a connection stays dead for about as long again as the network was
//! cut. Pulses do not cover that: the listener hears none, and they pass a link that loses only large packets.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Interval, MissedTickBehavior, interval};

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// A connection to a peer. It is checked while it is read, which both ends do unless their groups push back.
pub struct Watched {
    socket: TcpStream,
    checks: Interval,
}

impl Watched {
    pub fn new(socket: TcpStream) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        let mut checks = interval(CHECK_INTERVAL);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Ok(Self { socket, checks })
    }
}

/// Reports whether the kernel has backed off for about three seconds. Unlike `TCP_USER_TIMEOUT`, this spares a peer that
/// is too busy to read, because its kernel still answers.
#[cfg(target_os = "linux")]
fn is_silent(socket: &TcpStream) -> io::Result<bool> {
    use std::os::fd::AsRawFd;

    const PATIENCE_MICROS: u32 = 3_000_000;
    const MAX_PROBES: u8 = 4;
    // SAFETY: tcp_info consists of integers.
    let mut info: libc::tcp_info = unsafe { std::mem::zeroed() };
    let (fd, mut size) = (socket.as_raw_fd(), size_of_val(&info) as libc::socklen_t);
    // SAFETY: the descriptor is open, and the kernel writes at most `size` bytes.
    if unsafe { libc::getsockopt(fd, libc::IPPROTO_TCP, libc::TCP_INFO, (&raw mut info).cast(), &raw mut size) } != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok((info.tcpi_retransmits > 1 && info.tcpi_rto >= PATIENCE_MICROS) || info.tcpi_probes >= MAX_PROBES)
}

/// Other systems rely on the pulses alone.
#[cfg(not(target_os = "linux"))]
fn is_silent(_: &TcpStream) -> io::Result<bool> {
    Ok(false)
}

impl AsyncRead for Watched {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        while self.checks.poll_tick(cx).is_ready() {
            if is_silent(&self.socket)? {
                return Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "packets to the peer are lost")));
            }
        }
        Pin::new(&mut self.socket).poll_read(cx, buf)
    }
}

impl AsyncWrite for Watched {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::os::fd::AsRawFd;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    async fn pair() -> io::Result<(Watched, TcpStream)> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let watched = Watched::new(TcpStream::connect(listener.local_addr()?).await?)?;
        Ok((watched, listener.accept().await?.0))
    }

    #[tokio::test]
    async fn fails_when_packets_are_lost() -> io::Result<()> {
        let (mut watched, peer) = pair().await?;
        let mut drop_all = libc::sock_filter { code: libc::BPF_RET as u16, jt: 0, jf: 0, k: 0 };
        let program = libc::sock_fprog { len: 1, filter: &raw mut drop_all };
        let (value, size) = ((&raw const program).cast(), size_of_val(&program) as libc::socklen_t);
        // SAFETY: the descriptor is open, and the kernel copies the program.
        let result =
            unsafe { libc::setsockopt(peer.as_raw_fd(), libc::SOL_SOCKET, libc::SO_ATTACH_FILTER, value, size) };
        assert_eq!(result, 0);
        watched.write_u8(1).await?;
        let read = timeout(Duration::from_secs(60), watched.read_u8()).await?;
        assert_eq!(read.map_err(|error| error.kind()), Err(io::ErrorKind::TimedOut));
        Ok(())
    }

    #[tokio::test]
    async fn survives_a_peer_that_does_not_read() -> io::Result<()> {
        let (watched, _peer) = pair().await?;
        let (mut reader, mut writer) = tokio::io::split(watched);
        let data = vec![0; 32 << 20];
        let both = async { tokio::try_join!(writer.write_all(&data), reader.read_u8()) };
        let ended = timeout(Duration::from_secs(6), both).await;
        assert!(ended.is_err(), "{ended:?}");
        Ok(())
    }
}
