//! The parts of a Quorate consensus plugin that do not depend on its algorithm.
//!
//! A plugin implements [`Backend`] and [`Replica`] and calls [`serve`]. Each group gets a thread that calls its
//! `Replica`, so the algorithm needs neither locks nor `async`. It keeps its log in a [`storage::Storage`] and
//! reaches the other replicas through [`peers::Peers`].
//!
//! ```text
//! broker -> process -> service -> node -> group -> Replica -> storage, peers
//! ```
//!
//! Names such as S1 or P5 refer to the rules in Quorate's `docs/plugins/contract.md`. Log with the macros of the
//! `log` crate, and never write to stdout.

mod backend;
mod error;
mod group;
mod latency;
mod node;
pub mod peers;
mod process;
mod service;
pub mod storage;

pub use backend::{Backend, Context, Description, Leadership, Options, Progress, Replica, Reply, Timing};
pub use error::{Error, ErrorCode, Result};
pub use process::{exit::abort, serve};
pub use prost::bytes::Bytes;

/// The messages of `consensus.proto`.
#[allow(clippy::all)]
pub mod pb {
    tonic::include_proto!("consensus.v1");
}

/// Locks a mutex. A panic ends the process, so no mutex is ever poisoned.
fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().expect("a panic ends the process")
}

/// Runs disk I/O off the thread that serves the sockets. The work finishes even if the caller is cancelled.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    tokio::task::spawn_blocking(work).await.expect("a panic ends the process")
}

/// Returns `value`, or `default` if it is zero, which means "not set" in the contract.
fn or_default(value: impl Into<u64>, default: u64) -> u64 {
    match value.into() {
        0 => default,
        value => value,
    }
}
