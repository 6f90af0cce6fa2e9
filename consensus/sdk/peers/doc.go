// Package peers carries a backend's messages between its replicas. It knows bytes, groups and replica ids, and nothing
// of the algorithm. It provides TLS, reconnection, checksums, a bounded queue per peer, streams for snapshots, and a
// report when a peer's process has died.
//
// # Use
//
// In Start, call [Listen]. The [Transport] then answers BoundPeerAddress, ReloadPeerTLS and Metrics, and Stop closes it.
// In OpenGroup:
//
//	link, err := transport.Open(spec, handler)
//	link.SetMembers(peers.Membership{Members: members}) // the handler is called from here on
//	link.Send(to, peers.Bytes(encoded))
//
// Call SetMembers again after each membership change, and [Link.Close] when the group closes.
//
// # Promises
//
// The network that this package offers loses messages, as consensus algorithms assume. Nothing is retransmitted. The
// messages of one group to one peer arrive intact, at most once, and in the order of the calls to Send, except that the
// last messages of a broken connection may overlap with the first of the next. A message for a group that is not open
// at the receiver is discarded silently.
//
// Send never blocks. Each peer has its own bounded channel and a goroutine that receives from it, so a slow peer delays
// no other. That goroutine lets the groups take turns, so a heartbeat waits for at most one message of each busy group.
//
// With TLS, both sides are verified. A certificate for replica-<id>.<cluster id> is accepted from that replica only, and
// AllowedSANs makes this name mandatory. Replicas of another cluster, backend or protocol version are refused. A sender
// need not be a member of the group: a joining replica does not know the members yet.
//
// All methods are safe for concurrent use.
//
// # On the wire
//
// Each replica dials the connections it sends on: one per peer for the messages of all groups, and one per stream. A
// connection starts with a hello (hello.go), followed by frames (frame.go) or by a stream (stream.go). Notices
// (notice.go) travel against the frames. Integers are little endian.
//
// A library that has its own wire format can use package endpoint alone.
package peers
