//! Subscribe. Entries are read from disk as the broker consumes them, so a slow broker costs no memory.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::stream::Sink;
use crate::group::Group;
use crate::pb::{self, EntryKind, subscribe_response::Item};
use crate::storage::Entry;
use crate::{Bytes, ErrorCode, Leadership, Progress, Result, blocking, or_default};

const DEFAULT_BATCH_BYTES: u64 = 1 << 20;
const MAX_BATCH_BYTES: u64 = 4 << 20;
/// What an abridged entry keeps of its data.
const HEAD_BYTES: usize = 64;
/// The minimum delay before sending a batch that carries only a commit index (D6).
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);
/// How long a follower's small entries gather before they are delivered together.
const GATHER_TIME: Duration = Duration::from_millis(10);
/// The size from which a batch is worth its own delivery.
const GATHER_BYTES: usize = 128 << 10;
const METADATA_GROUP: u64 = 1;

pub async fn deliver(
    group: Arc<Group>,
    request: pb::SubscribeRequest,
    sink: Sink<pb::SubscribeResponse>,
) -> Result<()> {
    let (mut next, last) = (request.from_index, group.storage.last_index());
    if next == 0 {
        return Err(ErrorCode::InvalidArgument.because("from_index must be at least 1"));
    } else if next > last + 1 {
        return Err(ErrorCode::AheadOfLog.because(format!("entry {next} was requested, but the log ends at {last}")));
    }
    let max_bytes = or_default(request.max_batch_bytes, DEFAULT_BATCH_BYTES).min(MAX_BATCH_BYTES);
    let mut progress = group.progress.subscribe();
    let (mut reported, mut report_at) = (0, Instant::now());
    loop {
        let Progress { committed, deliverable } = progress.borrow_and_update().ok_or_else(|| group.closed())?;
        let entries = if next <= deliverable {
            let storage = group.storage.clone();
            match blocking(move || storage.entries(next..deliverable + 1, max_bytes)).await {
                Err(error) if error.code() == ErrorCode::Compacted => break,
                entries => entries?,
            }
        } else {
            tokio::select! {
                _ = progress.changed() => continue,
                () = sleep_until(report_at), if committed > reported => Vec::new(),
            }
        };
        next += entries.len() as u64;
        let mut entries: Vec<_> = entries.into_iter().map(for_broker).collect();
        abridge(&mut entries, &group.view().leadership, request.abridge_from_bytes as usize);
        let pause = next > deliverable && gathers(group.id, group.view().leadership.role, &entries);
        let batch = pb::EntryBatch { entries, commit_index: committed };
        sink.send(pb::SubscribeResponse { item: Some(Item::Batch(batch)) }).await;
        group.delivered.fetch_max(deliverable.min(next - 1), Relaxed);
        (reported, report_at) = (committed, Instant::now() + PROGRESS_INTERVAL);
        if pause {
            sleep(GATHER_TIME).await;
        }
    }
    // The broker fetches the snapshot and subscribes again (D5).
    let snapshot = group.storage.snapshot().expect("a snapshot covers every compacted entry");
    sink.send(pb::SubscribeResponse { item: Some(Item::Snapshot(super::snapshots::header_of(&snapshot))) }).await;
    Ok(())
}

/// Reports whether a subscription that has caught up pauses after these entries. No producer waits for a follower's
/// deliveries, and one for each entry would take the cores from the groups that this node leads.
fn gathers(group_id: u64, role: pb::Role, sent: &[pb::Entry]) -> bool {
    let bytes: usize = sent.iter().map(|entry| entry.data.len()).sum();
    group_id != METADATA_GROUP && role == pb::Role::Follower && (1..GATHER_BYTES).contains(&bytes)
}

fn for_broker(Entry { index, term, kind, data }: Entry) -> pb::Entry {
    let (kind, data) =
        if kind == Entry::PROPOSAL { (EntryKind::Data, data) } else { (EntryKind::Internal, Bytes::new()) };
    pb::Entry { index, term, kind: kind.into(), data, ..Default::default() }
}

/// Shortens the large entries that this replica's own broker has proposed.
fn abridge(entries: &mut [pb::Entry], leadership: &Leadership, from: usize) {
    if from == 0 || leadership.role != pb::Role::LeaderReady {
        return;
    }
    for entry in entries.iter_mut().filter(|e| e.term == leadership.term && e.data.len() >= from.max(HEAD_BYTES)) {
        let rest = entry.data.split_off(HEAD_BYTES);
        (entry.omitted_bytes, entry.omitted_crc) = (rest.len() as u32, crc32fast::hash(&rest));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_followers_of_topics_gather_entries() {
        for (group_id, role, bytes, want) in [
            (2, pb::Role::Follower, 1, true),
            (2, pb::Role::Follower, 0, false),
            (2, pb::Role::Follower, GATHER_BYTES, false),
            (2, pb::Role::LeaderReady, 1, false),
            (METADATA_GROUP, pb::Role::Follower, 1, false),
        ] {
            let sent = [pb::Entry { data: vec![0; bytes].into(), ..Default::default() }];
            assert_eq!(gathers(group_id, role, &sent), want, "group {group_id}, {role:?}, {bytes} bytes");
        }
    }

    #[test]
    fn abridges_only_what_its_broker_has() {
        let data = Bytes::from([&[0; HEAD_BYTES][..], b"123456789"].concat());
        let (leader, follower) = (pb::Role::LeaderReady, pb::Role::Follower);
        let (whole, abridged) = ((73, 0, 0), (HEAD_BYTES, 9, 0xcbf4_3926));
        for (role, term, from, want) in [
            (leader, 2, 73, abridged),
            (leader, 2, 74, whole),
            (leader, 2, 0, whole),
            (leader, 3, 73, whole),
            (follower, 2, 73, whole),
        ] {
            let mut entries = [pb::Entry { term: 2, data: data.clone(), ..Default::default() }];
            abridge(&mut entries, &Leadership { term, leader: None, role, ready_index: 0 }, from);
            assert_eq!((entries[0].data.len(), entries[0].omitted_bytes, entries[0].omitted_crc), want);
        }
    }
}
