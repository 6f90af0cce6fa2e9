//! One replica of one group.
//!
//! Raft's `RawNode` is a state machine without I/O. It takes ticks, messages and proposals as input, and returns the
//! resulting work as a `Ready`, which [`RaftReplica::handle_ready`] carries out.

use prost::Message as _;
use protobuf::Message as _;
use quorate_plugin::pb::{self, Role};
use quorate_plugin::peers::{PeerEvent, Peers};
use quorate_plugin::storage::{EntryId, StagedSnapshot, Storage};
use quorate_plugin::{Bytes, Context, ErrorCode, Leadership, Progress, Replica, Reply, Result};
use raft::eraftpb::{ConfChangeV2, Entry, Message, MessageType};
use raft::{INVALID_ID, RawNode, SnapshotStatus, StateRole};

use crate::configuration::History;
use crate::contacts::Contacts;
use crate::requests::Requests;
use crate::store::{self, Store};
use crate::writes::{Write, Writes};
use crate::{changes, logger, message};

pub struct RaftReplica {
    node: RawNode<Store>,
    storage: Storage,
    peers: Peers,
    writes: Writes,
    history: History,
    contacts: Contacts,
    requests: Requests,
    /// The empty entry that this replica appended when it was last elected.
    term_start: EntryId,
    /// Whether a peer has reported this replica's removal, which may never reach its own log.
    told_removed: bool,
}

impl RaftReplica {
    pub fn new(Context { group_id, replica_id, timing, storage, peers, .. }: Context) -> Result<Self> {
        let config = raft::Config {
            id: replica_id,
            heartbeat_tick: 1,
            election_tick: (timing.election_timeout.as_millis() / timing.heartbeat.as_millis()).max(2) as usize,
            // Raft redelivers the entries after the snapshot, which rebuilds the configuration.
            applied: storage.snapshot_index(),
            pre_vote: true,
            check_quorum: true,
            max_size_per_msg: 256 << 10,
            max_inflight_msgs: 64,
            max_committed_size_per_ready: 4 << 20,
            ..Default::default()
        };
        Ok(Self {
            history: History::from_snapshot(&storage)?,
            node: RawNode::new(&config, Store(storage.clone()), &logger::for_group(group_id))
                .map_err(|error| ErrorCode::Internal.because(format!("start Raft: {error}")))?,
            writes: Writes::new(storage.hard_state().term),
            contacts: Contacts::new(timing.election_timeout),
            requests: Requests::default(),
            term_start: EntryId::default(),
            told_removed: false,
            storage,
            peers,
        })
    }

    /// Carries out one `Ready`, without waiting for the disk.
    fn handle_ready(&mut self) -> Result<()> {
        let term = self.node.raft.term;
        if self.leads() && self.term_start.term != term {
            self.term_start = EntryId { term, index: self.node.raft.raft_log.last_index() };
            self.contacts.reset();
        }
        let mut ready = self.node.ready();
        let committed = ready.take_committed_entries();

        // 1. Start the write. A commit index needs no sync, unless it determines the membership after a restart.
        let entries = ready.take_entries().into_iter().map(store::stored_entry).collect();
        let sync = ready.must_sync() || committed.iter().any(store::is_conf_change);
        let ticket = self.storage.append(entries, ready.hs().map(store::stored_state), sync);

        // 2. Hold back the messages that require the write to be durable (S1). A leader replicates while it writes,
        //    and a follower answers heartbeats at once, so that a slow disk causes no election (T7).
        let (mut now, mut later) = (ready.take_messages(), ready.take_persisted_messages());
        now.extend(later.extract_if(.., |message| message.msg_type == MessageType::MsgHeartbeatResponse));
        if self.writes.durable_term() != term {
            later.append(&mut now);
        }
        self.writes.push(Write { ticket, ready: ready.number(), term, messages: later });

        // 3. Answer the reads that a quorum has confirmed (R1).
        for read in ready.take_read_states() {
            self.requests.read_confirmed(read);
        }

        // 4. Return the Ready, and send the remaining messages.
        self.node.advance_append_async(ready);
        self.send(now);

        // 5. Apply the entries that are committed and on this disk (D1). The SDK delivers them to the broker.
        for entry in committed.iter().filter(|entry| store::is_conf_change(entry)) {
            self.apply_change(entry)
                .map_err(|error| ErrorCode::Internal.because(format!("apply entry {}: {error}", entry.index)))?;
        }
        if let Some(last) = committed.last() {
            self.node.advance_apply_to(last.index);
        }
        Ok(())
    }

    /// Tells Raft which writes have finished, and sends the messages that were waiting for them.
    fn finish_writes(&mut self) -> Result<()> {
        let finished = self.storage.finished()?;
        while let Some(write) = self.writes.pop(finished) {
            self.node.on_persist_ready(write.ready);
            self.send(write.messages);
        }
        Ok(())
    }

    fn apply_change(&mut self, entry: &Entry) -> Result<(), Box<dyn std::error::Error>> {
        let change = ConfChangeV2::parse_from_bytes(&entry.data)?;
        let state = self.node.apply_conf_change(&change)?;
        let next = self.history.current().next(entry.index, &state, &changes::addresses(&change)?);
        self.requests.change_applied(entry.term, &next);
        self.history.push(next, self.storage.snapshot_index());
        // The library lets a leader continue after its own removal or demotion (M3).
        if self.leads() && !self.node.raft.promotable() {
            self.step_down();
        }
        Ok(())
    }

    /// Replaces the log with a snapshot that Raft has accepted. This is the only step that waits for the disk: until
    /// the snapshot counts as applied, a campaign would look for entries that no longer exist.
    fn install(&mut self, snapshot: StagedSnapshot) -> Result<()> {
        let pb::SnapshotMeta { group_id, index, .. } = snapshot.header.meta;
        self.storage.install(snapshot)?;
        self.history = History::from_snapshot(&self.storage)?;
        self.handle_ready()?;
        self.storage.flush()?;
        self.finish_writes()?;
        self.node.advance_apply_to(index);
        log::info!(group_id, index; "snapshot installed");
        Ok(())
    }

    fn send(&mut self, messages: Vec<Message>) {
        for message in messages {
            let (to, bytes) = (message.to, message::encode(&message));
            if message.msg_type == MessageType::MsgSnapshot {
                let index = message.get_snapshot().get_metadata().index;
                match self.storage.snapshot().filter(|snapshot| snapshot.header.meta.index == index) {
                    Some(snapshot) => self.peers.send_snapshot(to, bytes, snapshot),
                    None => self.node.report_snapshot(to, SnapshotStatus::Failure), // Raft retries with the newer one
                }
            } else if !self.peers.send(to, bytes) {
                self.node.report_unreachable(to);
            }
        }
    }

    /// Handles a peer's message.
    fn step(&mut self, from: u64, bytes: &Bytes, with_snapshot: bool) {
        if *bytes == message::REMOVED {
            self.told_removed = true;
            return self.step_down();
        }
        if self.history.current().removed.contains(&from) {
            let _ = self.peers.send(from, message::REMOVED); // if lost, it is resent on the peer's next message
            return;
        }
        match Message::parse_from_carllerche_bytes(bytes) {
            Ok(message) if message.from == from && (message.msg_type == MessageType::MsgSnapshot) == with_snapshot => {
                if message.term == self.node.raft.term && self.node.raft.prs().get(from).is_some() {
                    self.contacts.heard_from(from);
                }
                if let Err(error) = self.node.step(message) {
                    log::debug!(peer = from, error:%; "message ignored");
                }
            }
            _ => log::warn!(peer = from; "malformed message ignored"),
        }
    }

    fn start_transfer(&mut self, target: Option<u64>) -> Result<()> {
        self.require_no_transfer()?;
        let raft = &self.node.raft;
        let target = target.or_else(|| self.contacts.best_successor(raft));
        let target = target.ok_or_else(|| ErrorCode::NoQuorum.because("no other voter is reachable"))?;
        if target == raft.id || !raft.prs().conf().voters().contains(target) {
            return Err(ErrorCode::InvalidArgument.because(format!("replica {target} is not one of the other voters")));
        }
        self.node.transfer_leader(target);
        Ok(())
    }

    fn start_change(&mut self, request: pb::ChangeMembershipRequest) -> Result<()> {
        self.require_no_transfer()?;
        if self.node.raft.has_pending_conf() || self.history.current().is_joint() {
            return Err(ErrorCode::ConfigChangePending.because("another membership change is in progress"));
        }
        let change = changes::plan(self.history.current(), request)?;
        self.node.propose_conf_change(Vec::new(), change).map_err(|error| ErrorCode::NotLeader.because(error))
    }

    fn require_no_transfer(&self) -> Result<()> {
        match self.node.raft.lead_transferee {
            Some(id) => Err(ErrorCode::TransferPending.because(format!("leadership is moving to replica {id}"))),
            None => Ok(()),
        }
    }

    fn leads(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    fn step_down(&mut self) {
        let term = self.node.raft.term;
        self.node.raft.become_follower(term, INVALID_ID);
    }
}

impl Replica for RaftReplica {
    fn tick(&mut self) {
        let raft = &self.node.raft;
        // A sole voter wins as soon as it campaigns, and the library requires a new leader's log to be on disk.
        let too_early =
            !self.leads() && raft.prs().is_singleton() && raft.raft_log.persisted < raft.raft_log.last_index();
        if self.leads() && !self.contacts.has_quorum(raft) {
            log::warn!(term = raft.term; "lost contact with the quorum; stepping down");
            self.step_down();
        } else if !too_early && !self.told_removed {
            self.node.tick();
        }
    }

    fn receive(&mut self, event: PeerEvent) -> Result<()> {
        match event {
            PeerEvent::Message { from, message } => self.step(from, &message, false),
            PeerEvent::Snapshot { from, message, snapshot } => {
                self.advance()?; // the snapshot gets its own Ready
                self.step(from, &message, true);
                if self.node.snap().is_some() {
                    self.install(*snapshot)?;
                }
            }
            PeerEvent::SnapshotSent { to, received: true } => self.node.report_snapshot(to, SnapshotStatus::Finish),
            PeerEvent::SnapshotSent { to, received: false } => self.node.report_snapshot(to, SnapshotStatus::Failure),
            PeerEvent::Unreachable { to } => self.node.report_unreachable(to),
        }
        Ok(())
    }

    fn propose(&mut self, data: Bytes) -> Result<u64> {
        self.require_no_transfer()?;
        self.node.propose(store::PROPOSED.into(), data.into()).map_err(|error| ErrorCode::NotLeader.because(error))?;
        Ok(self.node.raft.raft_log.last_index())
    }

    fn read_index(&mut self, reply: Reply<pb::ReadIndexResponse>) {
        if let Some(token) = self.requests.start_read(reply) {
            self.node.read_index(token);
        }
    }

    fn transfer_leadership(&mut self, target: Option<u64>, reply: Reply<u64>) {
        match self.start_transfer(target) {
            Ok(()) => self.requests.transfer = Some(reply),
            Err(error) => reply.send(Err(error)),
        }
    }

    fn change_membership(&mut self, request: pb::ChangeMembershipRequest, reply: Reply<pb::Membership>) {
        match self.start_change(request) {
            Ok(()) => self.requests.change = Some(reply),
            Err(error) => reply.send(Err(error)),
        }
    }

    fn advance(&mut self) -> Result<()> {
        self.finish_writes()?;
        while self.node.has_ready() {
            self.handle_ready()?;
            self.finish_writes()?;
        }
        self.requests.settle(&mut self.node.raft);
        Ok(())
    }

    fn leadership(&self) -> Leadership {
        let (raft, term) = (&self.node.raft, self.writes.durable_term());
        let is_ready = self.term_start.term == term && raft.raft_log.committed >= self.term_start.index;
        let role = match raft.state {
            _ if self.told_removed || self.history.current().removed.contains(&raft.id) => Role::Removed,
            StateRole::Leader if raft.term == term && is_ready => Role::LeaderReady,
            StateRole::Leader if raft.term == term => Role::Leader,
            StateRole::Leader | StateRole::Candidate | StateRole::PreCandidate => Role::Candidate,
            StateRole::Follower if raft.prs().conf().learners().contains(&raft.id) => Role::Learner,
            StateRole::Follower => Role::Follower,
        };
        Leadership {
            term,
            role,
            leader: (raft.term == term && raft.leader_id != INVALID_ID).then_some(raft.leader_id),
            ready_index: if role == Role::LeaderReady { self.term_start.index } else { 0 },
        }
    }

    fn progress(&self) -> Progress {
        let log = &self.node.raft.raft_log;
        Progress { committed: log.committed, deliverable: log.applied }
    }

    fn membership(&self) -> &pb::Membership {
        &self.history.current().membership
    }

    fn peer_status(&self) -> Vec<pb::PeerStatus> {
        if self.leads() { self.contacts.followers(&self.node.raft) } else { Vec::new() }
    }

    fn snapshot_context(&self, index: u64) -> Bytes {
        self.history.at(index).encode_to_vec().into()
    }
}
