//! File operations that check for injected faults and name the file in their errors.

use std::fmt::Display;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::faults::{self, Operation};
use crate::error::During;
use crate::{Error, ErrorCode, Result};

pub struct File {
    file: fs::File,
    pub path: PathBuf,
}

impl File {
    /// Opens a file for reading and writing, creating it if necessary.
    pub fn open(path: PathBuf) -> Result<Self> {
        let file = fs::File::options().read(true).write(true).create(true).truncate(false).open(&path);
        Ok(Self { file: file.during("open", &path)?, path })
    }

    pub fn size(&self) -> Result<u64> {
        Ok(self.file.metadata().during("inspect", &self.path)?.len())
    }

    pub fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        faults::before(Operation::Read)
            .and_then(|()| self.file.read_exact_at(&mut bytes, offset))
            .during("read", &self.path)?;
        Ok(bytes)
    }

    pub fn write(&self, offset: u64, bytes: &[u8]) -> Result<()> {
        faults::before(Operation::Write)
            .and_then(|()| self.file.write_all_at(bytes, offset))
            .during("write", &self.path)
    }

    /// Rewrites `bytes`, which were read at `offset`, as the durable end of the file. A sync alone is not enough: after
    /// a failed sync, Linux keeps the unwritten pages readable but marks them clean (S2).
    pub fn rewrite_tail(&self, offset: u64, bytes: &[u8]) -> Result<()> {
        self.file.set_len(offset + bytes.len() as u64).during("truncate", &self.path)?;
        #[cfg(target_os = "linux")]
        {
            use std::os::fd::AsRawFd;
            // SAFETY: the descriptor is open, and the call touches no memory.
            let errno = unsafe { libc::posix_fadvise(self.file.as_raw_fd(), 0, 0, libc::POSIX_FADV_DONTNEED) };
            if errno != 0 {
                return Err(std::io::Error::from_raw_os_error(errno)).during("drop the cached pages of", &self.path);
            }
        }
        self.write(offset, bytes)?;
        self.sync()
    }

    pub fn sync(&self) -> Result<()> {
        faults::before(Operation::Sync).and_then(|()| self.file.sync_data()).during("sync", &self.path)
    }

    /// Renames the file durably within its directory, and returns a handle with the new name.
    pub fn rename(&self, name: &str) -> Result<Self> {
        let path = self.path.with_file_name(name);
        fs::rename(&self.path, &path).during("rename", &self.path)?;
        sync_parent(&path)?;
        Ok(Self { file: self.file.try_clone().during("open", &path)?, path })
    }
}

/// Makes the creation, renaming or removal of `path` durable.
pub fn sync_parent(path: &Path) -> Result<()> {
    let dir = path.parent().expect("the path is inside the data directory");
    faults::before(Operation::Sync).and_then(|()| fs::File::open(dir)?.sync_all()).during("sync", dir)
}

/// Removes a file durably.
pub fn remove(path: &Path) -> Result<()> {
    fs::remove_file(path).during("remove", path)?;
    sync_parent(path)
}

pub fn names(dir: &Path) -> Result<Vec<String>> {
    let entries = fs::read_dir(dir).during("list", dir)?;
    entries.map(|entry| Ok(entry.during("list", dir)?.file_name().to_string_lossy().into_owned())).collect()
}

/// A family of files whose names consist of a number and an extension.
pub struct Numbered(pub &'static str);

impl Numbered {
    pub fn name(&self, number: u64) -> String {
        format!("{number:020}{}", self.0)
    }

    /// Returns the numbers of the files in `dir`, in ascending order.
    pub fn list(&self, dir: &Path) -> Result<Vec<u64>> {
        let mut numbers: Vec<u64> =
            names(dir)?.iter().filter_map(|name| name.strip_suffix(self.0)?.parse().ok()).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }
}

pub fn damaged(path: &Path, problem: impl Display) -> Error {
    ErrorCode::StorageFailed.because(format!("{} is damaged: {problem}; replace this replica", path.display()))
}
