//! Open groups. A group's [`Driver`] owns its replica; other threads send it commands and read what it publishes.

mod driver;
pub mod proposals;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::sync::{mpsc, oneshot, watch};

use crate::peers::{Delivery, PeerEvent, Recipients};
use crate::storage::Storage;
use crate::{Error, ErrorCode, Leadership, Progress, Replica, Reply, Result, lock, pb};
pub use driver::Driver;
use proposals::Proposal;

const MAX_QUEUED_COMMANDS: usize = 1024;

enum Command {
    Propose(Proposal),
    Peer(PeerEvent),
    Call(Box<dyn FnOnce(&mut Driver) + Send>),
    Close(Reply<()>),
}

/// The state that WatchEvents reports.
#[derive(Clone, Default)]
pub struct View {
    pub leadership: Leadership,
    pub membership: pb::Membership,
    /// The index that the broker's next snapshot should cover, or zero.
    pub wanted_snapshot: u64,
    pub failure: Option<Error>,
}

impl View {
    pub fn member(&self, id: u64) -> Option<&pb::Member> {
        self.membership.members.iter().chain(&self.membership.outgoing_voters).find(|member| member.replica_id == id)
    }

    pub fn leadership(&self, group_id: u64) -> pb::Leadership {
        let Leadership { term, leader, role, ready_index } = self.leadership;
        let member = leader.and_then(|id| self.member(id));
        pb::Leadership {
            group_id,
            term,
            leader_replica_id: leader.unwrap_or(0),
            leader_broker_id: member.map_or(-1, |member| member.broker_id),
            leader_address: member.map(|member| member.address.clone()).unwrap_or_default(),
            role: role.into(),
            ready_index,
        }
    }
}

pub struct Group {
    pub id: u64,
    pub storage: Storage,
    /// `None` once the group is closed.
    pub progress: watch::Sender<Option<Progress>>,
    /// The last index sent to a subscriber.
    pub delivered: AtomicU64,
    last_turn: Mutex<Instant>,
    view: Mutex<Arc<View>>,
    commands: mpsc::Sender<Command>,
}

impl Group {
    pub fn view(&self) -> Arc<View> {
        lock(&self.view).clone()
    }

    /// Returns the time since the last iteration of the driver's loop (L3).
    pub fn loop_age(&self) -> Duration {
        lock(&self.last_turn).elapsed()
    }

    pub fn position(&self) -> pb::GroupPosition {
        pb::GroupPosition {
            group_id: self.id,
            first_index: self.storage.first_index(),
            last_index: self.storage.last_index(),
            snapshot_index: self.storage.snapshot_index(),
            term: self.view().leadership.term,
        }
    }

    pub async fn propose(&self, proposal: Proposal) {
        match self.commands.reserve().await {
            Ok(slot) => slot.send(Command::Propose(proposal)),
            Err(_) => proposal.receipt.reject(self.closed()),
        }
    }

    /// Runs `call` on the group's thread.
    pub async fn call<T: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Driver) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.request(|reply| Command::Call(Box::new(|driver| reply.send(call(driver))))).await
    }

    /// Runs `call` on the group's thread if its replica is a ready leader, and waits for the reply.
    pub async fn ask_leader<T: Send + 'static>(
        &self,
        timeout: Duration,
        call: impl FnOnce(&mut dyn Replica, Reply<T>) + Send + 'static,
    ) -> Result<T> {
        let request = self.request(|reply| {
            Command::Call(Box::new(|driver| match driver.ready_leader() {
                Ok(replica) => call(replica, reply),
                Err(error) => reply.send(Err(error)),
            }))
        });
        let timed_out =
            |_| Err(ErrorCode::Timeout.because(format!("the other replicas did not answer within {timeout:?}")));
        let result = tokio::time::timeout(timeout, request).await.unwrap_or_else(timed_out);
        result.map_err(|error| Error { group_id: self.id, ..error })
    }

    /// Stops the driver and syncs the log.
    pub async fn close(&self) -> Result<()> {
        self.request(Command::Close).await
    }

    /// Returns the error for calls that the driver will no longer answer.
    pub fn closed(&self) -> Error {
        self.view()
            .failure
            .clone()
            .unwrap_or_else(|| ErrorCode::ShuttingDown.because(format!("group {} is closed", self.id)))
    }

    async fn request<T>(&self, command: impl FnOnce(Reply<T>) -> Command) -> Result<T> {
        let (reply, answer) = oneshot::channel();
        self.commands.send(command(Reply(reply))).await.map_err(|_| self.closed())?;
        answer.await.map_err(|_| self.closed())?
    }
}

/// The open groups of this process.
#[derive(Default)]
pub struct Groups {
    open: Mutex<BTreeMap<u64, Arc<Group>>>,
    /// Signals that a group was opened or has a new view.
    pub changed: watch::Sender<()>,
}

impl Groups {
    pub fn get(&self, id: u64) -> Result<Arc<Group>> {
        let missing = || Error { group_id: id, ..ErrorCode::GroupNotFound.because(format!("group {id} is not open")) };
        lock(&self.open).get(&id).cloned().ok_or_else(missing)
    }

    /// Returns the groups in ascending order of id.
    pub fn all(&self) -> Vec<Arc<Group>> {
        lock(&self.open).values().cloned().collect()
    }

    pub fn insert(&self, group: Arc<Group>) {
        lock(&self.open).insert(group.id, group);
        self.changed.send_replace(());
    }

    pub fn remove(&self, id: u64) {
        lock(&self.open).remove(&id);
    }
}

impl Recipients for Groups {
    fn ids(&self) -> Vec<u64> {
        lock(&self.open).keys().copied().collect()
    }

    fn address_of(&self, peer: u64) -> Option<String> {
        self.all().iter().find_map(|group| Some(group.view().member(peer)?.address.clone()))
    }

    fn storage(&self, group_id: u64) -> Result<Storage> {
        Ok(self.get(group_id)?.storage.clone())
    }

    fn deliver(&self, group_id: u64, event: PeerEvent) -> Option<Delivery> {
        let group = self.get(group_id).ok()?;
        let command = group.commands.try_send(Command::Peer(event)).err()?.into_inner();
        Some(Box::pin(async move {
            let _ = group.commands.send(command).await; // a closed group ignores its peers
        }))
    }
}
