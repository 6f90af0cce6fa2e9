//! Tracks when a leader last heard from each follower. The library's own quorum check can take two election timeouts
//! plus a tick, which is longer than T5 allows.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use quorate_plugin::pb;

use crate::store::Raft;

pub struct Contacts {
    election_timeout: Duration,
    elected: Instant,
    heard: HashMap<u64, Instant>,
}

impl Contacts {
    pub fn new(election_timeout: Duration) -> Self {
        Self { election_timeout, elected: Instant::now(), heard: HashMap::new() }
    }

    /// Gives every follower a full timeout to answer a new leader.
    pub fn reset(&mut self) {
        *self = Self::new(self.election_timeout);
    }

    pub fn heard_from(&mut self, id: u64) {
        self.heard.insert(id, Instant::now());
    }

    fn silence(&self, id: u64) -> Duration {
        self.heard.get(&id).unwrap_or(&self.elected).elapsed()
    }

    pub fn has_quorum(&self, raft: &Raft) -> bool {
        let members = raft.prs().iter().map(|(&id, _)| id);
        raft.prs().has_quorum(&members.filter(|&id| id == raft.id || self.is_alive(id)).collect())
    }

    /// Returns the reachable voter with the longest log.
    pub fn best_successor(&self, raft: &Raft) -> Option<u64> {
        let eligible = |id| id != raft.id && raft.prs().conf().voters().contains(id) && self.is_alive(id);
        let followers = raft.prs().iter().filter(|(id, _)| eligible(**id));
        followers.max_by_key(|(id, progress)| (progress.matched, self.heard.get(id))).map(|(&id, _)| id)
    }

    /// Describes the followers for GetStatus.
    pub fn followers(&self, raft: &Raft) -> Vec<pb::PeerStatus> {
        let describe = |(&id, progress): (&u64, &raft::Progress)| pb::PeerStatus {
            replica_id: id,
            match_index: progress.matched,
            next_index: progress.next_idx,
            inflight_messages: progress.ins.count() as u32,
            last_contact_ms: self.silence(id).as_millis() as u64,
            state: format!("{:?}", progress.state).to_lowercase(),
            ..Default::default()
        };
        let mut followers: Vec<_> = raft.prs().iter().filter(|(id, _)| **id != raft.id).map(describe).collect();
        followers.sort_by_key(|follower| follower.replica_id);
        followers
    }

    fn is_alive(&self, id: u64) -> bool {
        self.silence(id) < self.election_timeout
    }
}
