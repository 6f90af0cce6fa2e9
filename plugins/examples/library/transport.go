//go:build ignore

package main

import (
	"context"
	"fmt"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	pb "github.com/lni/dragonboat/v4/raftpb"
	"github.com/quorate/quorate/consensus"
)

const (
	kindBatch, kindChunk = 1, 2 // the last byte of a message
	// messageBytes is where a message's entries are split. Dragonboat puts up to 64 MiB into one.
	messageBytes = 512 << 10
)

// transport replaces Dragonboat's own, which takes no tls.Config and pauses for a second after a failure.
type transport struct {
	machines *machines
	batches  raftio.MessageHandler
	chunks   raftio.ChunkHandler
}

func (t *transport) Create(_ config.NodeHostConfig, batches raftio.MessageHandler, chunks raftio.ChunkHandler) raftio.ITransport {
	t.batches, t.chunks = batches, chunks
	return t
}

func (*transport) Validate(string) bool { return true }
func (*transport) Name() string         { return "quorate" }
func (*transport) Start() error         { return nil }
func (*transport) Close() error         { return nil }

func (t *transport) GetConnection(context.Context, string) (raftio.IConnection, error) {
	return connection{t.machines}, nil
}

func (t *transport) GetSnapshotConnection(context.Context, string) (raftio.ISnapshotConnection, error) {
	return connection{t.machines}, nil
}

func (t *transport) Receive(_ uint64, message []byte) error {
	var batch pb.MessageBatch
	var chunk pb.Chunk
	switch end := len(message) - 1; {
	case end > 0 && message[end] == kindBatch && batch.Unmarshal(message[:end]) == nil:
		t.batches(batch)
	case end > 0 && message[end] == kindChunk && chunk.Unmarshal(message[:end]) == nil:
		t.chunks(chunk) // the leader repeats a snapshot that was refused
	default:
		return fmt.Errorf("malformed message of %d bytes", len(message))
	}
	return nil
}

// connection sends through the glue, which dials and reconnects.
type connection struct{ machines *machines }

func (connection) Close() {}

func (c connection) SendMessageBatch(batch pb.MessageBatch) error {
	for _, rest := range batch.Requests {
		m := c.machines.get(rest.ShardID)
		for more := m != nil; more; more = len(rest.Entries) > 0 {
			batch.Requests = []pb.Message{cut(&rest)}
			m.host.Send(rest.To, append(pb.MustMarshal(&batch), kindBatch))
		}
	}
	return nil
}

// cut returns a message with the first entries of m, and leaves the others in m.
func cut(m *pb.Message) pb.Message {
	first, n := *m, 0
	for size := 0; n < len(m.Entries) && size < messageBytes; n++ {
		size += m.Entries[n].SizeUpperLimit()
		m.LogIndex, m.LogTerm = m.Entries[n].Index, m.Entries[n].Term
	}
	first.Entries, m.Entries = m.Entries[:n], m.Entries[n:]
	return first
}

// SendChunk sends part of an empty snapshot, once the peer has the entries that the snapshot stands for.
func (c connection) SendChunk(chunk pb.Chunk) error {
	m := c.machines.get(chunk.ShardID)
	if m == nil {
		return consensus.ErrGroupNotFound
	}
	if chunk.ChunkId == 0 {
		if err := m.host.CatchUp(context.Background(), chunk.ReplicaID); err != nil { // closing the group ends it
			return err
		}
	}
	m.host.Send(chunk.ReplicaID, append(pb.MustMarshal(&chunk), kindChunk))
	return nil
}
