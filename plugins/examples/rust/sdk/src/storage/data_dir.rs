//! The data directory: its lock, its owner's name, and a subdirectory for each group (L2).

use std::fs::{self, TryLockError};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::file::{self, File};
use crate::error::During;
use crate::{ErrorCode, Result};

const FORMAT: u32 = 1;
const LOCK: &str = "LOCK";
const META: &str = "META.json";
const META_DRAFT: &str = "META.json.tmp";
const TRASH: &str = "destroyed";

/// How long to wait for an exiting predecessor to release the lock. flock has no timeout, so the lock is polled.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
const LOCK_POLL: Duration = Duration::from_millis(20);

pub struct DataDir {
    path: PathBuf,
    lock: fs::File,
}

impl DataDir {
    /// Locks the directory, and checks that it is empty or belongs to this replica.
    pub fn open(path: &Path, backend: &str, cluster_id: &str, replica_id: u64) -> Result<Self> {
        let dir = Self { path: path.into(), lock: acquire(&path.join(LOCK))? };
        dir.claim(&json!({"backend": backend, "format": FORMAT, "cluster_id": cluster_id, "replica_id": replica_id}))?;
        dir.empty_trash()?;
        Ok(dir)
    }

    pub fn group(&self, id: u64) -> PathBuf {
        self.path.join(format!("group-{id}"))
    }

    /// Deletes a group's data. The directory is renamed first, so that a crash cannot leave it partly deleted.
    pub fn destroy_group(&self, id: u64) -> Result<()> {
        let group = self.group(id);
        fs::rename(&group, self.path.join(TRASH)).during("rename", &group)?;
        file::sync_parent(&group)?;
        self.empty_trash()
    }

    pub fn unlock(&self) -> Result<()> {
        self.lock.unlock().during("unlock", &self.path)
    }

    fn empty_trash(&self) -> Result<()> {
        let trash = self.path.join(TRASH);
        if trash.exists() { fs::remove_dir_all(&trash).during("remove", &trash) } else { Ok(()) }
    }

    fn claim(&self, owner: &Value) -> Result<()> {
        let path = self.path.join(META);
        let foreign = |problem: String| {
            ErrorCode::DataIncompatible.because(format!("{} {problem}; use another data directory", path.display()))
        };
        let names = file::names(&self.path)?;
        if names.iter().any(|name| name == META) {
            let found: Value = serde_json::from_slice(&fs::read(&path).during("read", &path)?)
                .map_err(|error| foreign(format!("is not valid JSON: {error}")))?;
            return match ["backend", "format", "cluster_id", "replica_id"].iter().find(|key| found[key] != owner[key]) {
                Some(key) => Err(foreign(format!("has {key} {}, not {}", found[key], owner[key]))),
                None => Ok(()),
            };
        }
        if let Some(name) = names.iter().find(|name| ![LOCK, META_DRAFT, "lost+found"].contains(&name.as_str())) {
            return Err(foreign(format!("is missing, but the directory contains {name}")));
        }
        let draft = File::open(self.path.join(META_DRAFT))?;
        draft.rewrite_tail(0, owner.to_string().as_bytes())?;
        draft.rename(META).map(drop)
    }
}

fn acquire(path: &Path) -> Result<fs::File> {
    let mut lock = fs::File::options().append(true).create(true).open(path).during("open", path)?;
    let deadline = Instant::now() + LOCK_TIMEOUT;
    while let Err(error) = lock.try_lock() {
        match error {
            TryLockError::Error(error) => return Err(error).during("lock", path),
            TryLockError::WouldBlock if Instant::now() < deadline => std::thread::sleep(LOCK_POLL),
            TryLockError::WouldBlock => {
                let holder = fs::read_to_string(path).during("read", path)?;
                return Err(ErrorCode::DataDirLocked.because(format!(
                    "{} is held by process {}",
                    path.display(),
                    holder.trim()
                )));
            }
        }
    }
    lock.set_len(0).and_then(|()| writeln!(lock, "{}", std::process::id())).during("write", path)?;
    Ok(lock)
}
