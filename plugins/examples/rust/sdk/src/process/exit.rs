//! Exit codes (L8). All acknowledged data is on disk, so the process may exit at any moment.

use std::time::Duration;

use crate::{Error, ErrorCode};

pub const OK: i32 = 0;
pub const BUG: i32 = 70;
const STORAGE: i32 = 74;
const LOCKED: i32 = 75;
pub const CONFIG: i32 = 78;

/// The time allowed for the last response to reach the broker. gRPC does not confirm delivery to a server.
const LINGER: Duration = Duration::from_millis(100);

pub fn now(code: i32) -> ! {
    log::logger().flush();
    // SAFETY: `_exit` has no preconditions. Unlike `exit`, it tears down nothing that other threads still use.
    unsafe { libc::_exit(code) }
}

/// Exits after the current call has been answered.
pub fn after_answer(code: i32) {
    tokio::spawn(async move {
        tokio::time::sleep(LINGER).await;
        now(code)
    });
}

/// Exits after the current call has been answered, if the contract defines `error` as fatal.
pub fn if_fatal(error: &Error) {
    if code_for(error) != BUG {
        after_error(error);
    }
}

/// Logs `error` and exits with its code after the current call has been answered.
pub fn after_error(error: &Error) {
    log::error!(error:%, exit_code = code_for(error); "plugin cannot continue");
    after_answer(code_for(error));
}

/// Logs `error` and exits with its code at once. It is meant for callbacks that cannot return an error.
pub fn abort(error: &Error) -> ! {
    log::error!(error:%, exit_code = code_for(error); "plugin cannot continue");
    now(code_for(error))
}

fn code_for(error: &Error) -> i32 {
    match error.code() {
        ErrorCode::StorageFailed => STORAGE,
        ErrorCode::DataDirLocked => LOCKED,
        ErrorCode::DataIncompatible => CONFIG,
        _ => BUG,
    }
}
