//! Detects a dead or hung broker (L4).

use std::fs::File;
use std::io;
use std::os::unix::process::parent_id;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::exit;
use crate::node::Node;

const POLL: Duration = Duration::from_millis(100);

/// Leadership is handed over after this fraction of the lease, because a hung broker cannot make decisions.
const HAND_OVER_DIVISOR: u32 = 6;

/// Exits when the broker closes `pipe` or is no longer the parent process.
pub fn exit_with_host(pipe: Option<File>) {
    if let Some(mut pipe) = pipe {
        std::thread::spawn(move || {
            let _ = io::copy(&mut pipe, &mut io::sink()); // an error is treated as EOF
            gone("its pipe was closed")
        });
    }
    let parent = parent_id();
    tokio::spawn(async move {
        while parent_id() == parent {
            sleep(POLL).await;
        }
        gone("the parent process changed")
    });
}

/// Measures the broker's silence by counting polls, which excludes any time the plugin itself was frozen.
#[derive(Clone, Default)]
pub struct Lease(Arc<AtomicU32>);

impl Lease {
    pub fn renew(&self) {
        self.0.store(0, Relaxed);
    }

    /// Keeps the lease alive while the broker waits for `work`, such as the recovery of a long log.
    pub async fn renew_during<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                result = &mut work => return result,
                () = sleep(POLL) => self.renew(),
            }
        }
    }

    /// Exits once the lease has not been renewed for `duration`.
    pub async fn enforce(self, duration: Duration, node: Arc<Node>) {
        let mut handing_over: Option<JoinHandle<()>> = None;
        loop {
            sleep(POLL).await;
            let silence = POLL * self.0.fetch_add(1, Relaxed);
            if silence >= duration {
                gone("its lease expired");
            }
            if silence > duration / HAND_OVER_DIVISOR && handing_over.as_ref().is_none_or(JoinHandle::is_finished) {
                let node = node.clone();
                handing_over = Some(tokio::spawn(async move { node.hand_over(duration).await }));
            }
        }
    }
}

fn gone(reason: &str) -> ! {
    log::warn!(reason; "broker is gone; exiting");
    exit::now(exit::OK)
}
