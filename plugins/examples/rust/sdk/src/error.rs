//! The contract's errors, and their encoding as a gRPC status.

use std::{fmt, io, path::Path};

use prost::Message;
use tonic::{Code, Status};

pub use crate::pb::{Error, ErrorCode};

pub type Result<T, E = Error> = std::result::Result<T, E>;

impl ErrorCode {
    /// Returns an error with this code.
    pub fn because(self, message: impl fmt::Display) -> Error {
        let retry_after_ms = if self == Self::Overloaded { 10 } else { 0 };
        Error { code: self.into(), message: message.to_string(), retry_after_ms, ..Error::default() }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

/// Turns an I/O error into STORAGE_FAILED, naming the operation and the file.
pub(crate) trait During<T> {
    fn during(self, operation: &str, path: &Path) -> Result<T>;
}

impl<T> During<T> for io::Result<T> {
    fn during(self, operation: &str, path: &Path) -> Result<T> {
        self.map_err(|error| ErrorCode::StorageFailed.because(format!("{operation} {}: {error}", path.display())))
    }
}

/// `google.rpc.Status`.
#[derive(Message)]
struct Details {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, required, tag = "3")]
    detail: Detail,
}

/// A `google.protobuf.Any` that holds an [`Error`].
#[derive(Message)]
struct Detail {
    #[prost(string, tag = "1")]
    type_url: String,
    #[prost(message, required, tag = "2")]
    value: Error,
}

impl From<Error> for Status {
    fn from(error: Error) -> Self {
        let code = match error.code() {
            ErrorCode::InvalidArgument | ErrorCode::SnapshotInvalid => Code::InvalidArgument,
            ErrorCode::GroupNotFound | ErrorCode::NoSnapshot => Code::NotFound,
            ErrorCode::GroupExists => Code::AlreadyExists,
            ErrorCode::Unsupported => Code::Unimplemented,
            ErrorCode::Timeout => Code::DeadlineExceeded,
            ErrorCode::Overloaded | ErrorCode::GroupLimit => Code::ResourceExhausted,
            ErrorCode::ShuttingDown | ErrorCode::NoQuorum => Code::Unavailable,
            ErrorCode::Internal => Code::Internal,
            ErrorCode::StorageFailed => Code::DataLoss,
            _ => Code::FailedPrecondition,
        };
        let message = error.message.clone();
        let detail = Detail { type_url: "type.googleapis.com/consensus.v1.Error".into(), value: error };
        let details = Details { code: code.into(), message: message.clone(), detail };
        Status::with_details(code, message, details.encode_to_vec().into())
    }
}
