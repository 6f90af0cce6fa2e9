//! The messages that replicas exchange: Raft's messages, plus one specific to this backend.

use quorate_plugin::Bytes;

/// Tells a replica that it was removed. Raft simply stops contacting a removed replica, so a replica that was offline
/// would never find out (M3). No protobuf message starts with a zero byte.
pub const REMOVED: Bytes = Bytes::from_static(b"\0removed");

pub fn encode(message: &impl protobuf::Message) -> Bytes {
    message.write_to_bytes().expect("Raft's messages have no required fields").into()
}
