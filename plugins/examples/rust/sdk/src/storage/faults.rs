//! Storage faults that `quorate plugin verify` injects. A broker never enables them.
//!
//! [`Storage`](super::Storage) already checks for them. A backend that manages its own files calls [`before`] itself.

use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;
use std::{env, fs, io, thread};

#[derive(Clone, Copy)]
pub enum Operation {
    Read,
    Write,
    Sync,
}

static DIR: LazyLock<Option<PathBuf>> = LazyLock::new(|| {
    let dir = PathBuf::from(env::var_os("QUORATE_PLUGIN_FAULT_DIR")?);
    // Without this file the kit reports its fault cases as not run.
    fs::write(dir.join("armed"), "").is_ok().then_some(dir)
});

/// Applies the fault configured for `operation`, if any. Treat an error as a failure of the operation itself.
pub fn before(operation: Operation) -> io::Result<()> {
    let Some(dir) = &*DIR else { return Ok(()) };
    let name = match operation {
        Operation::Read => "read",
        Operation::Write => "write",
        Operation::Sync => "sync",
    };
    let fault = match fs::read_to_string(dir.join(name)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        fault => fault?,
    };
    let unknown = || io::Error::other(format!("unknown fault {fault:?}"));
    match fault.trim().split_once(' ') {
        Some(("error", "ENOSPC")) => Err(io::Error::from_raw_os_error(libc::ENOSPC)),
        Some(("error", "EIO")) => Err(io::Error::from_raw_os_error(libc::EIO)),
        Some(("delay", delay)) => parse_duration(delay).map(thread::sleep).ok_or_else(unknown),
        _ => Err(unknown()),
    }
}

/// Parses durations such as `150ms`, `1.5s` and `1m4s`.
fn parse_duration(text: &str) -> Option<Duration> {
    let number = |text: &str| text.parse::<f64>().ok();
    let text = text.strip_suffix('s')?;
    let seconds = match text.split_once('m') {
        Some((millis, "")) => number(millis)? / 1000.0,
        Some((minutes, seconds)) => number(minutes)? * 60.0 + number(seconds)?,
        None => number(text)?,
    };
    Duration::try_from_secs_f64(seconds).ok()
}
