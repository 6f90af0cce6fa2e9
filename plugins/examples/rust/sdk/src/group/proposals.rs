//! Tracks proposals until each has exactly one outcome (P1 to P5).

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use tokio::sync::{OwnedSemaphorePermit, mpsc, watch};

use crate::latency::Latencies;
use crate::pb::{self, Outcome, Role, propose_response};
use crate::storage::Storage;
use crate::{Bytes, Error, ErrorCode, Leadership, Replica, Result};

/// The response side of a Propose stream.
pub struct Outcomes {
    pub queue: mpsc::Sender<pb::ProposeResponse>,
    /// Set when a newer stream takes over (P5), or the broker lets the queue overflow (P3).
    pub ended: watch::Sender<bool>,
}

pub struct Proposal {
    pub data: Bytes,
    pub receipt: Receipt,
}

/// The obligation to answer a proposal. Answering consumes it.
pub struct Receipt {
    pub group_id: u64,
    pub term: u64,
    pub sequence: u64,
    pub outcomes: Arc<Outcomes>,
    /// The proposal's share of the window, by count and by bytes.
    pub share: Option<(OwnedSemaphorePermit, OwnedSemaphorePermit)>,
}

impl Receipt {
    pub fn reject(self, error: Error) {
        self.answer(Outcome::Rejected, 0, Some(error));
    }

    fn answer(self, outcome: Outcome, index: u64, error: Option<Error>) {
        let Self { group_id, term, sequence, outcomes, share } = self;
        drop(share); // the broker may reuse the share as soon as it has the response
        let result = Some(propose_response::Result::Outcome(pb::Result { outcome: outcome.into(), index, error }));
        if outcomes.queue.try_send(pb::ProposeResponse { group_id, term, sequence, result }).is_err() {
            outcomes.ended.send_replace(true);
        }
    }
}

struct Pending {
    index: u64,
    since: Instant,
    receipt: Receipt,
}

/// One group's proposals.
#[derive(Default)]
pub struct Proposals {
    /// The term and sequence of the last appended proposal.
    last: (u64, u64),
    pending: VecDeque<Pending>,
    latencies: Latencies,
    committed: u64,
    rejected: u64,
    unknown: u64,
}

impl Proposals {
    pub fn last_sequence(&self, term: u64) -> u64 {
        if self.last.0 == term { self.last.1 } else { 0 }
    }

    /// Appends a proposal or rejects it.
    pub fn submit(&mut self, Proposal { data, receipt }: Proposal, replica: &mut dyn Replica) {
        match self.check(&receipt, replica.leadership()).and_then(|()| replica.propose(data)) {
            Ok(index) => {
                self.last = (receipt.term, receipt.sequence);
                self.pending.push_back(Pending { index, since: Instant::now(), receipt });
            }
            Err(error) => {
                self.rejected += 1;
                receipt.reject(error);
            }
        }
    }

    fn check(&self, receipt: &Receipt, leadership: Leadership) -> Result<()> {
        require_ready(leadership)?;
        let (term, next) = (leadership.term, self.last_sequence(leadership.term) + 1);
        if receipt.term != term {
            Err(Error { term, ..ErrorCode::TermMismatch.because(format!("the term is {term}, not {}", receipt.term)) })
        } else if *receipt.outcomes.ended.borrow() {
            Err(ErrorCode::OutOfSequence.because("the Propose stream has ended"))
        } else if receipt.sequence != next {
            Err(ErrorCode::OutOfSequence.because(format!("the next sequence is {next}, not {}", receipt.sequence)))
        } else {
            Ok(())
        }
    }

    /// Answers the committed proposals. Also answers the rest if this replica no longer leads in their term.
    pub fn settle(&mut self, committed: u64, leadership: Leadership, storage: &Storage) {
        // Another leader may have committed a different entry at the same index.
        let is_committed = |p: &&Pending| p.index <= committed && storage.term(p.index) == Some(p.receipt.term);
        let count = self.pending.iter().take_while(is_committed).count();
        for pending in self.pending.drain(..count) {
            self.committed += 1;
            self.latencies.record(pending.since);
            pending.receipt.answer(Outcome::Committed, pending.index, None);
        }
        if self
            .pending
            .front()
            .is_some_and(|p| leadership.role != Role::LeaderReady || leadership.term != p.receipt.term)
        {
            self.abandon(&ErrorCode::LeadershipLost.because("leadership was lost before the proposal was committed"));
        }
    }

    /// Answers all pending proposals with UNKNOWN: they are in the log, and may still be committed.
    pub fn abandon(&mut self, error: &Error) {
        for pending in self.pending.drain(..) {
            self.unknown += 1;
            pending.receipt.answer(Outcome::Unknown, 0, Some(error.clone()));
        }
    }

    /// Returns a status with only the proposal-related fields set.
    pub fn status(&self) -> pb::GroupStatus {
        pb::GroupStatus {
            proposals_inflight: self.pending.len() as u64,
            committed_total: self.committed,
            rejected_total: self.rejected,
            unknown_total: self.unknown,
            commit: Some(self.latencies.summary()),
            ..Default::default()
        }
    }
}

pub fn require_ready(leadership: Leadership) -> Result<()> {
    let error = match leadership.role {
        Role::LeaderReady => return Ok(()),
        Role::Leader => ErrorCode::LeaderNotReady.because("the leader has not committed an entry of its term yet"),
        _ => ErrorCode::NotLeader.because("this replica is not the leader"),
    };
    Err(Error { term: leadership.term, leader_replica_id: leadership.leader.unwrap_or(0), ..error })
}
