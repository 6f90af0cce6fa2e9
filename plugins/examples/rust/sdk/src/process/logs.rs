//! JSON lines on stderr. They pass through a bounded queue, so that a broker which does not read them cannot block
//! the plugin (L7).

use std::io::{self, Write};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

use log::{LevelFilter, Metadata, Record, kv};
use serde_json::{Value, json};

const MAX_QUEUED_LINES: usize = 1024;
const FLUSH_TIMEOUT: Duration = Duration::from_millis(200);

enum Item {
    Line(String),
    /// The writer drops the sender when it reaches this item.
    Flush(SyncSender<()>),
}

struct Logger(SyncSender<Item>);

pub fn init(level: &str) -> Result<(), log::SetLoggerError> {
    let (queue, items) = sync_channel(MAX_QUEUED_LINES);
    std::thread::spawn(move || -> io::Result<()> {
        for item in items {
            match item {
                Item::Line(line) => io::stderr().write_all(line.as_bytes())?,
                Item::Flush(done) => drop(done),
            }
        }
        Ok(())
    });
    log::set_max_level(level.parse().unwrap_or(LevelFilter::Info));
    log::set_boxed_logger(Box::new(Logger(queue)))
}

impl log::Log for Logger {
    fn enabled(&self, metadata: &Metadata) -> bool {
        metadata.level() <= log::max_level()
    }

    fn log(&self, record: &Record) {
        let mut line = Fields(json!({
            "@level": record.level().as_str().to_lowercase(),
            "@message": record.args().to_string(),
            "@timestamp": timestamp(),
        }));
        let _ = record.key_values().visit(&mut line); // this visitor does not fail
        let _ = self.0.try_send(Item::Line(format!("{}\n", line.0))); // a full queue drops the line
    }

    fn flush(&self) {
        let (done, flushed) = sync_channel(0);
        if self.0.try_send(Item::Flush(done)).is_ok() {
            let _ = flushed.recv_timeout(FLUSH_TIMEOUT);
        }
    }
}

struct Fields(Value);

impl kv::VisitSource<'_> for Fields {
    fn visit_pair(&mut self, key: kv::Key, value: kv::Value) -> Result<(), kv::Error> {
        self.0[key.as_str()] = value.to_u64().map_or_else(|| value.to_string().into(), Value::from);
        Ok(())
    }
}

/// Returns the time with exactly six decimals, as hclog expects.
fn timestamp() -> String {
    let now = time::OffsetDateTime::now_utc();
    let (hour, minute, second, micros) = now.to_hms_micro();
    format!("{}T{hour:02}:{minute:02}:{second:02}.{micros:06}Z", now.date())
}
