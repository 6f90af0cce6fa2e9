//! Passes the library's log lines, which use `slog`, to the SDK's logger.

use slog::{Drain, Level, Logger, Never, OwnedKVList, Record};

struct Forward {
    group_id: u64,
}

pub fn for_group(group_id: u64) -> Logger {
    Logger::root(Forward { group_id }, slog::o!())
}

impl Drain for Forward {
    type Ok = ();
    type Err = Never;

    fn log(&self, record: &Record, _: &OwnedKVList) -> Result<(), Never> {
        let level = match record.level() {
            Level::Critical | Level::Error => log::Level::Error,
            Level::Warning => log::Level::Warn,
            _ => log::Level::Debug, // the library reports every vote as Info
        };
        log::log!(level, group_id = self.group_id; "raft: {}", record.msg());
        Ok(())
    }
}
