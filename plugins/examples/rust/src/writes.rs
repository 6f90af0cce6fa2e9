//! Writes in progress, and the votes and acknowledgements that wait for them (S1).

use std::collections::VecDeque;

use quorate_plugin::storage::Ticket;
use raft::eraftpb::Message;

/// Limits the messages queued behind one write while the disk hangs. Raft tolerates the loss of the rest.
const MAX_MESSAGES: usize = 4096;

pub struct Write {
    pub ticket: Ticket,
    /// The number of Raft's `Ready`.
    pub ready: u64,
    pub term: u64,
    pub messages: Vec<Message>,
}

pub struct Writes {
    pending: VecDeque<Write>,
    durable_term: u64,
}

impl Writes {
    pub fn new(durable_term: u64) -> Self {
        Self { pending: VecDeque::new(), durable_term }
    }

    /// Returns the newest term on disk. Raft enters a term before it is durable, but the broker must not see it until
    /// then (T1, T3).
    pub fn durable_term(&self) -> u64 {
        self.durable_term
    }

    pub fn push(&mut self, write: Write) {
        match self.pending.back_mut() {
            // A Ready with nothing to store waits for the preceding write.
            Some(last) if last.ticket == write.ticket => {
                last.ready = write.ready;
                last.messages.extend(write.messages);
                last.messages.truncate(MAX_MESSAGES);
            }
            _ => self.pending.push_back(write),
        }
    }

    /// Removes the oldest write if it has finished.
    pub fn pop(&mut self, finished: Ticket) -> Option<Write> {
        self.durable_term = self.pending.front().filter(|write| write.ticket <= finished)?.term;
        self.pending.pop_front()
    }
}
