//! Messages and snapshots between replicas.
//!
//! Sending never blocks, and messages may be lost or reordered. All groups share one connection to each peer. Every
//! snapshot gets its own connection, so that it does not delay heartbeats.

mod inbound;
mod outbound;
mod tls;
mod watched;
mod wire;

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use crate::storage::{Snapshot, StagedSnapshot, Storage};
use crate::{Bytes, ErrorCode, Result, lock, pb};
use outbound::Link;
use tls::PeerTls;
use wire::Frame;
pub(crate) use wire::Hello;

const MAX_ANNOUNCED_ADDRESSES: usize = 1024;

/// An event that the transport reports to a replica.
pub enum PeerEvent {
    Message {
        from: u64,
        message: Bytes,
    },
    /// A snapshot has arrived. Pass it to [`Storage::install`], or drop it.
    Snapshot {
        from: u64,
        message: Bytes,
        snapshot: Box<StagedSnapshot>,
    },
    /// The result of [`Peers::send_snapshot`].
    SnapshotSent {
        to: u64,
        received: bool,
    },
    /// Messages to this peer were probably lost.
    Unreachable {
        to: u64,
    },
}

/// A group's handle for reaching its other replicas.
pub struct Peers {
    pub(crate) group_id: u64,
    pub(crate) transport: Arc<Transport>,
}

impl Peers {
    /// Queues a message of less than 16 MiB. It returns false, and drops the message, if the peer's queue is full.
    #[must_use]
    pub fn send(&self, to: u64, message: Bytes) -> bool {
        let mut links = lock(&self.transport.links);
        links.retain(|_, link| link.is_open());
        let link = links.entry(to).or_insert_with(|| Link::open(self.transport.clone(), to));
        link.send(Frame { group_id: self.group_id, message, snapshot: None })
    }

    /// Sends a snapshot together with a message. [`PeerEvent::SnapshotSent`] reports the result.
    pub fn send_snapshot(&self, to: u64, message: Bytes, snapshot: Arc<Snapshot>) {
        let (transport, group_id) = (self.transport.clone(), self.group_id);
        let frame = Frame { group_id, message, snapshot: Some(Box::new(snapshot.header.clone())) };
        tokio::spawn(async move {
            let result = outbound::send_snapshot(&transport, to, frame, snapshot).await;
            if let Err(error) = &result {
                log::warn!(group_id, peer = to, error:%; "cannot send snapshot");
            }
            transport.deliver(group_id, PeerEvent::SnapshotSent { to, received: result.is_ok() }).await;
        });
    }
}

/// A delivery that waits for room in a group's queue.
pub(crate) type Delivery = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The open groups, as the transport sees them.
pub(crate) trait Recipients: Send + Sync {
    fn ids(&self) -> Vec<u64>;

    /// Returns the address that a group's membership has for a replica.
    fn address_of(&self, peer: u64) -> Option<String>;

    fn storage(&self, group_id: u64) -> Result<Storage>;

    /// Queues an event, or drops it if the group is not open. If the queue is full, the caller must await the result.
    /// Only that case allocates a future.
    #[must_use]
    fn deliver(&self, group_id: u64, event: PeerEvent) -> Option<Delivery>;
}

pub(crate) struct Transport {
    identity: Hello,
    groups: Arc<dyn Recipients>,
    tls: Mutex<Option<Arc<PeerTls>>>,
    /// The addresses that peers announced in their greetings.
    announced: Mutex<BTreeMap<u64, String>>,
    links: Mutex<BTreeMap<u64, Link>>,
}

impl Transport {
    /// Listens on `endpoint`, if it has an address.
    pub fn start(mut identity: Hello, endpoint: pb::PeerEndpoint, groups: Arc<dyn Recipients>) -> Result<Arc<Self>> {
        let tls = Mutex::new(endpoint.tls.as_ref().map(PeerTls::new).transpose()?.map(Arc::new));
        let address = &endpoint.listen_address;
        let failed = |error| ErrorCode::Unavailable.because(format!("listen for peers on {address}: {error}"));
        let listener = (!address.is_empty()).then(|| inbound::bind(address)).transpose().map_err(failed)?;
        identity.address = match &listener {
            Some(listener) if endpoint.advertise_address.is_empty() => {
                listener.local_addr().map_err(failed)?.to_string()
            }
            _ => endpoint.advertise_address,
        };
        let transport = Arc::new(Self { identity, groups, tls, announced: Mutex::default(), links: Mutex::default() });
        if let Some(listener) = listener {
            tokio::spawn(inbound::listen(transport.clone(), listener));
        }
        Ok(transport)
    }

    /// Returns the address that peers dial.
    pub fn address(&self) -> &str {
        &self.identity.address
    }

    /// Replaces the certificates for new connections (TLS_RELOAD).
    pub fn reload_tls(&self, config: &pb::PeerTls) -> Result<()> {
        if self.tls().is_none() {
            return Err(ErrorCode::InvalidArgument.because("peer TLS is off; turning it on requires a restart"));
        }
        *lock(&self.tls) = Some(Arc::new(PeerTls::new(config)?));
        Ok(())
    }

    fn tls(&self) -> Option<Arc<PeerTls>> {
        lock(&self.tls).clone()
    }

    fn remember(&self, hello: &Hello) {
        let mut announced = lock(&self.announced);
        if announced.len() == MAX_ANNOUNCED_ADDRESSES {
            announced.pop_first();
        }
        announced.insert(hello.from, hello.address.clone());
    }

    /// Returns the addresses to try. The announced address helps a replica whose membership is out of date.
    fn addresses_of(&self, peer: u64) -> Vec<String> {
        let configured = self.groups.address_of(peer);
        let mut addresses: Vec<_> = configured.into_iter().chain(lock(&self.announced).get(&peer).cloned()).collect();
        addresses.dedup();
        addresses
    }

    /// Passes an event to a group, or drops it if the group is not open.
    async fn deliver(&self, group_id: u64, event: PeerEvent) {
        if let Some(delivery) = self.groups.deliver(group_id, event) {
            delivery.await;
        }
    }
}
