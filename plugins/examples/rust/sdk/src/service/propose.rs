//! The Propose stream and its window (P5, P6).

use std::sync::Arc;

use tokio::sync::{Semaphore, mpsc, watch};
use tokio_stream::{StreamExt, wrappers::ReceiverStream};
use tonic::Streaming;

use super::{Service, stream::Stream};
use crate::group::Groups;
use crate::group::proposals::{Outcomes, Proposal, Receipt};
use crate::pb::{self, propose_response};
use crate::process::host::Lease;
use crate::{ErrorCode, lock};

pub const MAX_PROPOSAL_BYTES: u64 = 4 << 20;
pub const MAX_INFLIGHT_PROPOSALS: u32 = 1024;
pub const MAX_INFLIGHT_BYTES: u64 = 64 << 20;
const MAX_UNREAD_OUTCOMES: usize = 1 << 17;

pub async fn open(service: &Service, requests: Streaming<pb::ProposeRequest>) -> Stream<pb::ProposeResponse> {
    let (queue, responses) = mpsc::channel(MAX_UNREAD_OUTCOMES);
    let ended = watch::Sender::new(false);
    // End the old stream before reading the positions, so that its proposals cannot change them afterwards.
    std::mem::replace(&mut *lock(&service.end_proposals), ended.clone()).send_replace(true);
    let mut positions = Vec::new();
    for group in service.groups.all() {
        if let Ok(Some(position)) = group.call(|driver| Ok(driver.sequence_position())).await {
            positions.push(position);
        }
    }
    tokio::spawn(receive(requests, Arc::new(Outcomes { queue, ended }), service.groups.clone(), service.lease.clone()));

    let window = pb::Window {
        max_inflight_proposals: MAX_INFLIGHT_PROPOSALS,
        max_inflight_bytes: MAX_INFLIGHT_BYTES,
        positions,
    };
    let first = pb::ProposeResponse { result: Some(propose_response::Result::Window(window)), ..Default::default() };
    Box::pin(tokio_stream::once(first).chain(ReceiverStream::new(responses)).map(Ok))
}

/// Passes proposals to their groups. After it returns, the response stream ends with the last outcome.
async fn receive(
    mut requests: Streaming<pb::ProposeRequest>,
    outcomes: Arc<Outcomes>,
    groups: Arc<Groups>,
    lease: Lease,
) {
    let slots = Arc::new(Semaphore::new(MAX_INFLIGHT_PROPOSALS as usize));
    let bytes = Arc::new(Semaphore::new(MAX_INFLIGHT_BYTES as usize));
    let mut ended = outcomes.ended.subscribe();
    loop {
        let request = tokio::select! {
            request = requests.message() => request,
            _ = ended.wait_for(|ended| *ended) => return,
        };
        let Ok(Some(pb::ProposeRequest { group_id, expected_term, sequence, data })) = request else { return };
        lease.renew();
        let size = data.len() as u32;
        let share = slots.clone().try_acquire_owned().ok().zip(bytes.clone().try_acquire_many_owned(size).ok());
        let receipt = Receipt { group_id, term: expected_term, sequence, outcomes: outcomes.clone(), share };
        if u64::from(size) > MAX_PROPOSAL_BYTES {
            receipt
                .reject(ErrorCode::TooLarge.because(format!("{size} bytes exceed the limit of {MAX_PROPOSAL_BYTES}")));
        } else if receipt.share.is_none() {
            receipt.reject(ErrorCode::Overloaded.because("too many proposals are undecided"));
        } else {
            match groups.get(group_id) {
                Ok(group) => group.propose(Proposal { data, receipt }).await,
                Err(error) => receipt.reject(error),
            }
        }
    }
}
