//! SaveSnapshot and FetchSnapshot: a header, chunks, and a trailer with the checksum (S4).

use std::sync::Arc;

use tonic::Streaming;

use super::stream::Sink;
use crate::group::{Group, Groups};
use crate::pb::{self, snapshot_part::Part};
use crate::storage::{Snapshot, SnapshotHeader};
use crate::{Bytes, ErrorCode, Result, blocking};

pub async fn save(groups: &Groups, parts: Streaming<pb::SnapshotPart>) -> Result<pb::SaveSnapshotResponse> {
    // STORAGE_FAILED would imply that the process is exiting, but the log is intact and the broker can retry.
    store(groups, parts).await.map_err(|error| match error.code() {
        ErrorCode::StorageFailed => ErrorCode::Internal.because(error),
        _ => error,
    })
}

async fn store(groups: &Groups, mut parts: Streaming<pb::SnapshotPart>) -> Result<pb::SaveSnapshotResponse> {
    let Some(Part::Header(header)) = next(&mut parts).await? else {
        return Err(ErrorCode::SnapshotInvalid.because("the snapshot does not start with a header"));
    };
    let (group, index, term) = (groups.get(header.group_id)?, header.index, header.term);
    let context = group.call(move |driver| driver.begin_snapshot(index, term)).await?;
    let mut draft = group.storage.draft_snapshot().await?;
    let trailer = loop {
        match next(&mut parts).await? {
            Some(Part::Chunk(chunk)) => draft = draft.write(chunk).await?,
            Some(Part::Trailer(trailer)) if trailer.index == index => break trailer,
            _ => return Err(ErrorCode::SnapshotInvalid.because(format!("snapshot {index} has no matching trailer"))),
        }
    };
    let meta = pb::SnapshotMeta { size: trailer.size, sha256: trailer.sha256, ..header };
    let staged = draft.finish(SnapshotHeader { meta, context }).await?;
    let snapshot = blocking(|| staged.publish()).await?;
    group.call(|driver| driver.finish_snapshot(snapshot)).await?;
    Ok(pb::SaveSnapshotResponse { stored_index: index, first_index: group.storage.first_index() })
}

async fn next(parts: &mut Streaming<pb::SnapshotPart>) -> Result<Option<Part>> {
    let broken = |status| ErrorCode::SnapshotInvalid.because(format!("receive the snapshot: {status}"));
    Ok(parts.message().await.map_err(broken)?.and_then(|message| message.part))
}

pub async fn fetch(group: Arc<Group>, min_index: u64, sink: Sink<pb::SnapshotPart>) -> Result<()> {
    let Some(snapshot) = group.storage.snapshot().filter(|snapshot| snapshot.header.meta.index >= min_index) else {
        return Err(
            ErrorCode::NoSnapshot.because(format!("group {} has no snapshot at or above {min_index}", group.id))
        );
    };
    let send = |part| sink.send(pb::SnapshotPart { part: Some(part) });
    send(Part::Header(header_of(&snapshot))).await;
    let mut chunks = snapshot.clone().chunks();
    while let Some(chunk) = chunks.recv().await {
        send(Part::Chunk(chunk?)).await;
    }
    send(Part::Trailer(snapshot.header.meta.clone())).await;
    Ok(())
}

/// Describes a snapshot without its checksum, which only trailers carry.
pub fn header_of(snapshot: &Snapshot) -> pb::SnapshotMeta {
    pb::SnapshotMeta { sha256: Bytes::new(), ..snapshot.header.meta.clone() }
}
