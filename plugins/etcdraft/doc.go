// Package etcdraft is the consensus backend "etcd-raft": go.etcd.io/raft's RawNode over the SDK's packages logstore
// and peers.
//
// # What runs
//
// Each group has one goroutine, its loop, which owns the RawNode. All groups share one
// writer, which appends to the log and syncs, and one sender per peer. These goroutines
// never wait for each other. They communicate through the group's inbox, the writer's
// queue and a bounded channel for each peer.
//
// Raft's loop must never wait for the network: one slow peer would delay its ticks and its
// heartbeats to all the others, and cost it the leadership. So the loop sends without
// blocking, and only the peer's sender waits for the connection. In outline:
//
//	// the loop, for each message of a Ready
//	select {
//	case peer.messages <- m:
//	default:
//		node.ReportUnreachable(m.To) // raft probes the peer, and sends again
//	}
//
//	// the sender of one peer
//	for m := range peer.messages {
//		conn.Write(encode(m))
//	}
//
// The code is in consensus/sdk/peers: outbox.go has the channel and its limits, sender.go
// the goroutine, and rotation.go lets the groups take turns.
//
// # On disk
//
//	log/                          the segment log, see consensus/sdk/seglog
//	snapshots/<group>/<term>-<index>.snap   the host's bytes
//
// The log's snapshot mark identifies the current snapshot and holds its size, SHA-256,
// format and configuration as JSON. A file is synced and renamed before its mark is
// written; unmarked files are removed at startup. The data of a proposed entry starts with
// the byte 1, and raft's own entries have no data. A membership change is a ConfChangeV2
// with a JSON context (change.go).
//
// # On the wire
//
// The protocol of package peers, named "QRFT". A message is a raftpb.Message (codec.go). A
// snapshot is a stream whose header holds the MsgSnap and the mark's data
// (snapshot_transfer.go).
package etcdraft
