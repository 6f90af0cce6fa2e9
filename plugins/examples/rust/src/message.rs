//! What replicas of this backend say to each other: Raft's messages, and one of its own.

use quorate_plugin::Bytes;

/// Tells a replica that it was removed. Raft just stops talking to it, so one that was away would never know (M3).
/// No protobuf message starts with a zero byte.
pub const REMOVED: Bytes = Bytes::from_static(b"\0removed");

pub fn encode(message: &impl protobuf::Message) -> Bytes {
    message.write_to_bytes().expect("Raft's messages have no required fields").into()
}
