//! A consensus backend for Quorate, built on tikv's `raft` crate. Start reading in [`replica`].

mod bootstrap;
mod changes;
mod configuration;
mod contacts;
mod logger;
mod message;
mod replica;
mod requests;
mod store;
mod writes;

use quorate_plugin::pb::Capability::{CheckQuorum, JointConsensus, LeaderTransfer, Learners, PreVote};
use quorate_plugin::{Backend, Context, Description, Replica, Result};

const MAX_MEMBERS: usize = 9;

struct RaftBackend;

impl Backend for RaftBackend {
    fn describe(&self) -> Description {
        Description {
            name: env!("CARGO_PKG_NAME"),
            version: env!("CARGO_PKG_VERSION"),
            capabilities: vec![Learners, JointConsensus, LeaderTransfer, PreVote, CheckQuorum],
            max_members: MAX_MEMBERS as u32,
            peer_protocol: 1,
        }
    }

    fn open(&self, context: Context) -> Result<Box<dyn Replica>> {
        bootstrap::if_new(&context.storage, &context.initial_members)?;
        Ok(Box::new(replica::RaftReplica::new(context)?))
    }
}

fn main() {
    quorate_plugin::serve(RaftBackend)
}
