//! The broker's calls that wait for other replicas: reads, a membership change and a leadership transfer.

use std::collections::HashMap;

use quorate_plugin::{ErrorCode, Reply, pb};
use raft::{INVALID_ID, ReadState, StateRole};

use crate::configuration::Configuration;
use crate::store::Raft;

const MAX_READS: usize = 4096;

#[derive(Default)]
pub struct Requests {
    /// The term in which this replica accepted the calls as leader.
    term: u64,
    reads: HashMap<Vec<u8>, Reply<pb::ReadIndexResponse>>,
    reads_started: u64,
    pub change: Option<Reply<pb::Membership>>,
    pub transfer: Option<Reply<u64>>,
}

impl Requests {
    /// Registers a read and returns the token with which Raft will confirm it, or rejects the read.
    pub fn start_read(&mut self, reply: Reply<pb::ReadIndexResponse>) -> Option<Vec<u8>> {
        if self.reads.len() >= MAX_READS {
            reply.send(Err(ErrorCode::Overloaded.because("too many reads are waiting for a quorum")));
            return None;
        }
        self.reads_started += 1;
        let token = self.reads_started.to_be_bytes().to_vec();
        self.reads.insert(token.clone(), reply);
        Some(token)
    }

    pub fn read_confirmed(&mut self, read: ReadState) {
        if let Some(reply) = self.reads.remove(&read.request_ctx) {
            reply.send(Ok(pb::ReadIndexResponse { index: read.index, term: self.term }));
        }
    }

    /// Answers the pending change. An entry from a different term belongs to another leader's change.
    pub fn change_applied(&mut self, term: u64, configuration: &Configuration) {
        if let Some(reply) = self.change.take_if(|_| term == self.term && !configuration.is_joint()) {
            reply.send(Ok(configuration.membership.clone()));
        }
    }

    /// Answers the calls whose outcome follows from the current leadership state.
    pub fn settle(&mut self, raft: &mut Raft) {
        let leads = raft.state == StateRole::Leader;
        if !leads || raft.term != self.term {
            for (_, reply) in self.reads.drain() {
                reply.send(Err(ErrorCode::NotLeader.because("leadership was lost before a quorum confirmed the read")));
            }
            if let Some(reply) = self.change.take() {
                reply.send(Err(ErrorCode::LeadershipLost.because("leadership was lost; the change may still happen")));
            }
        }
        match self.transfer.take() {
            Some(reply) if reply.is_abandoned() => raft.abort_leader_transfer(),
            Some(reply) if !leads && raft.leader_id != INVALID_ID => reply.send(Ok(raft.term)),
            Some(reply) if leads && raft.lead_transferee.is_none() => {
                reply.send(Err(ErrorCode::Timeout.because("no replica took over within an election timeout")));
            }
            undecided => self.transfer = undecided,
        }
        if leads {
            self.term = raft.term;
        }
    }
}
