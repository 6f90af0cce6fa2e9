//! Snapshot files, which are published atomically (S4).
//!
//! A file holds the broker's content, a [`SnapshotHeader`] in protobuf, and the header's length and CRC-32, each in
//! four big-endian bytes. The header follows the content because it contains the content's checksum.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::{fs, io};

use aws_lc_rs::digest;
use prost::Message;
use prost::bytes::{Buf, BufMut};

use super::EntryId;
use super::file::{self, File, Numbered, damaged};
use crate::{Bytes, ErrorCode, Result, blocking, pb};

pub const SNAPSHOTS: Numbered = Numbered(".snapshot");
const DRAFTS: Numbered = Numbered(".tmp");
const FOOTER_BYTES: u64 = 8;
const MAX_HEADER_BYTES: u64 = 16 << 20;
const CHUNK_BYTES: u64 = 256 << 10;

#[derive(Clone, Message)]
pub struct SnapshotHeader {
    #[prost(message, required, tag = "1")]
    pub meta: pb::SnapshotMeta,
    /// The value returned by [`Replica::snapshot_context`](crate::Replica::snapshot_context).
    #[prost(bytes = "bytes", tag = "2")]
    pub context: Bytes,
}

impl SnapshotHeader {
    /// Returns the last entry that the snapshot covers.
    pub fn id(&self) -> EntryId {
        EntryId { index: self.meta.index, term: self.meta.term }
    }
}

/// A stored snapshot. It stays readable after a newer one has replaced it.
pub struct Snapshot {
    pub header: SnapshotHeader,
    file: File,
}

impl Snapshot {
    fn open(file: File) -> Result<Self> {
        let bad = || damaged(&file.path, "bad snapshot header");
        let footer_at = file.size()?.checked_sub(FOOTER_BYTES).ok_or_else(bad)?;
        let mut footer = Bytes::from(file.read(footer_at, FOOTER_BYTES as usize)?);
        let (length, checksum) = (u64::from(footer.get_u32()), footer.get_u32());
        if length > footer_at.min(MAX_HEADER_BYTES) {
            return Err(bad());
        }
        let bytes = file.read(footer_at - length, length as usize)?;
        let header = SnapshotHeader::decode(&bytes[..]).map_err(|_| bad())?;
        if crc32fast::hash(&bytes) != checksum || header.meta.size != footer_at - length {
            return Err(bad());
        }
        let snapshot = Self { header, file };
        snapshot.read(|_| true)?;
        Ok(snapshot)
    }

    /// Passes the content to `take` until `take` returns false. The last chunk is withheld if the checksum is wrong.
    fn read(&self, mut take: impl FnMut(Bytes) -> bool) -> Result<()> {
        let pb::SnapshotMeta { size, sha256, .. } = &self.header.meta;
        let mut digest = digest::Context::new(&digest::SHA256);
        for offset in (0..*size).step_by(CHUNK_BYTES as usize) {
            let chunk = self.file.read(offset, CHUNK_BYTES.min(size - offset) as usize)?;
            digest.update(&chunk);
            if offset + CHUNK_BYTES >= *size && digest.clone().finish().as_ref() != sha256 {
                return Err(damaged(&self.file.path, "the content does not match its checksum"));
            }
            if !take(chunk.into()) {
                break;
            }
        }
        Ok(())
    }

    /// Reads the content in the background, one chunk ahead of the receiver.
    pub(crate) fn chunks(self: Arc<Self>) -> tokio::sync::mpsc::Receiver<Result<Bytes>> {
        let (sender, chunks) = tokio::sync::mpsc::channel(1);
        tokio::task::spawn_blocking(move || {
            self.read(|chunk| sender.blocking_send(Ok(chunk)).is_ok()).or_else(|error| sender.blocking_send(Err(error)))
        });
        chunks
    }
}

/// A snapshot that is being written. Dropping it deletes the file.
pub(crate) struct Draft {
    file: File,
    digest: digest::Context,
    pub size: u64,
}

impl Draft {
    pub async fn create(dir: &Path) -> Result<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let path = dir.join(DRAFTS.name(NEXT.fetch_add(1, Relaxed)));
        blocking(|| Ok(Self { file: File::open(path)?, digest: digest::Context::new(&digest::SHA256), size: 0 })).await
    }

    pub async fn write(mut self, chunk: Bytes) -> Result<Self> {
        blocking(move || {
            self.file.write(self.size, &chunk)?;
            self.digest.update(&chunk);
            self.size += chunk.len() as u64;
            Ok(self)
        })
        .await
    }

    /// Checks the content against `header`, and syncs the file.
    pub async fn finish(self, header: SnapshotHeader) -> Result<StagedSnapshot> {
        if header.meta.size != self.size || header.meta.sha256 != self.digest.clone().finish().as_ref() {
            return Err(ErrorCode::SnapshotInvalid.because("the snapshot does not match its size or checksum"));
        }
        let mut bytes = header.encode_to_vec();
        let checksum = crc32fast::hash(&bytes);
        bytes.put_u32(bytes.len() as u32);
        bytes.put_u32(checksum);
        blocking(move || {
            self.file.write(self.size, &bytes)?;
            self.file.sync()?;
            Ok(StagedSnapshot { header, draft: self })
        })
        .await
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.file.path)
            && error.kind() != io::ErrorKind::NotFound
        {
            log::warn!(file:% = self.file.path.display(), error:%; "cannot remove unfinished snapshot");
        }
    }
}

/// A complete, verified snapshot that is not in use yet. Dropping it deletes the file.
pub struct StagedSnapshot {
    pub header: SnapshotHeader,
    draft: Draft,
}

impl StagedSnapshot {
    /// Renames the file to its final name, which recovery looks for.
    pub(crate) fn publish(self) -> Result<Snapshot> {
        let file = self.draft.file.rename(&SNAPSHOTS.name(self.header.meta.index))?;
        Ok(Snapshot { header: self.header, file })
    }
}

/// Deletes unfinished snapshots, then verifies and returns the newest complete snapshot.
pub fn recover(dir: &Path) -> Result<Option<Snapshot>> {
    delete_below(&DRAFTS, dir, u64::MAX)?;
    SNAPSHOTS.list(dir)?.pop().map(|index| Snapshot::open(File::open(dir.join(SNAPSHOTS.name(index)))?)).transpose()
}

pub fn delete_below(files: &Numbered, dir: &Path, limit: u64) -> Result<()> {
    let mut obsolete = files.list(dir)?.into_iter().filter(|&number| number < limit);
    obsolete.try_for_each(|number| file::remove(&dir.join(files.name(number))))
}
