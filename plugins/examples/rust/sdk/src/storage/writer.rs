//! The thread that writes a group's log. Jobs that arrive during a sync are batched into the next sync.

use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::Instant;

use super::record::Record;
use super::segments::Segments;
use super::snapshot::{self, SNAPSHOTS};
use super::{Shared, Ticket};
use crate::latency::Latencies;
use crate::{Error, Result, lock};

pub const MAX_QUEUED_JOBS: usize = 4096;

pub enum Job {
    Append {
        records: Vec<Record>,
        sync: bool,
    },
    /// Deletes the entries up to `base` and the snapshots older than `snapshot`.
    Delete {
        base: u64,
        snapshot: u64,
    },
}

#[derive(Default)]
pub struct WriterStatus {
    pub finished: Ticket,
    pub failure: Option<Error>,
    pub busy_since: Option<Instant>,
    pub syncs: Latencies,
    pub log_bytes: u64,
}

/// Runs until the storage is dropped or a job fails. Nothing is written after a failure (S2).
pub fn run(mut segments: Segments, jobs: Receiver<Job>, shared: Arc<Shared>) {
    while let Ok(first) = jobs.recv() {
        let batch: Vec<Job> = [first].into_iter().chain(jobs.try_iter().take(MAX_QUEUED_JOBS)).collect();
        let count = batch.len() as u64;
        lock(&shared.writer).busy_since = Some(Instant::now());
        let result = write(&mut segments, batch, &shared);

        let mut status = lock(&shared.writer);
        status.busy_since = None;
        status.log_bytes = segments.size();
        shared.wake_flush.notify_all();
        shared.wake_group.notify_one();
        if let Err(error) = result {
            status.failure = Some(error);
            return;
        }
        status.finished.0 += count;
    }
}

fn write(segments: &mut Segments, batch: Vec<Job>, shared: &Shared) -> Result<()> {
    let (mut all, mut must_sync, mut delete) = (Vec::new(), false, None);
    for job in batch {
        match job {
            Job::Append { records, sync } => {
                all.extend(records);
                must_sync |= sync;
            }
            Job::Delete { base, snapshot } => delete = Some((base, snapshot)),
        }
    }
    let locations = segments.append(&all)?;
    if must_sync {
        let started = Instant::now();
        segments.sync()?;
        lock(&shared.writer).syncs.record(started);
    }
    let mut index = lock(&shared.index);
    for (record, location) in all.iter().zip(locations) {
        if let Record::Entry(entry) = record {
            index.written(entry, location);
        }
    }
    drop(index);
    if let Some((base, snapshot)) = delete {
        segments.delete_through(base)?;
        snapshot::delete_below(&SNAPSHOTS, &shared.dir, snapshot)?;
    }
    Ok(())
}
