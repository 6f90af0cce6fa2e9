package glue

import (
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/consensus/sdk/seglog"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
)

// copyHeader describes a copy of a journal: the broker's snapshot, if any, and then gob-encoded batches of the entries
// after it.
type copyHeader struct {
	Snapshot snapshot.Position `json:"snapshot"`
	Meta     logstore.Meta     `json:"meta"`
	Last     uint64            `json:"last"`
}

const copyBatchBytes = 1 << 20

// sender sends the library's messages, and copies of the journal.
type sender struct {
	link    *peers.Link
	journal *journal
}

// Send implements Host. The link counts the messages that it drops.
func (s sender) Send(to uint64, message []byte) { s.link.Send(to, peers.Bytes(message)) }

// CatchUp implements Host.
func (s sender) CatchUp(ctx context.Context, peer uint64) error {
	send := func(at snapshot.Position, meta logstore.Meta, content io.Reader) error {
		last, err := s.journal.Sync()
		if err != nil {
			return err
		}
		return s.link.Stream(ctx, peer, copyHeader{at, meta, last}, func(w io.Writer) error {
			if _, err := io.Copy(w, content); err != nil {
				return err
			}
			return s.writeEntries(w, at.Index+1, last)
		})
	}
	if s.journal.Info().Mark.Index == 0 {
		return send(snapshot.Position{}, logstore.Meta{}, io.MultiReader())
	}
	return s.journal.SendSnapshot(peer, send)
}

func (s sender) writeEntries(w io.Writer, next, last uint64) error {
	encoder := gob.NewEncoder(w)
	for next <= last {
		entries, err := s.journal.storage.Log().Entries(s.journal.id, next, last+1, copyBatchBytes)
		if err != nil {
			return CheckStorage(err)
		}
		if err := encoder.Encode(entries); err != nil {
			return err
		}
		next += uint64(len(entries))
	}
	return nil
}

// receiver implements peers.Handler.
type receiver struct {
	library Library
	journal *journal
}

// Receive holds the peer back while the journal is far behind, because the library keeps unapplied entries in memory.
func (r receiver) Receive(ctx context.Context, from uint64, message []byte) error {
	if !isMember(r.journal.members, from) {
		return nil // an error would close the connection that other groups share
	}
	if err := r.journal.storage.awaitRoom(ctx); err != nil {
		return err
	}
	return r.library.Receive(r.journal.id, message)
}

// ReceiveStream stores what this journal lacks of a peer's. All of that is committed, so it is safe at any time.
func (r receiver) ReceiveStream(ctx context.Context, from uint64, encoded json.RawMessage, content io.Reader) error {
	if !isMember(r.journal.members, from) {
		return fmt.Errorf("replica %d is not a member of group %d", from, r.journal.id)
	}
	var h copyHeader
	if err := json.Unmarshal(encoded, &h); err != nil {
		return err
	}
	if err := r.install(ctx, h, io.LimitReader(content, int64(h.Meta.Size))); err != nil {
		return fmt.Errorf("install snapshot %d: %w", h.Snapshot.Index, err)
	}
	decoder := gob.NewDecoder(content)
	for last := h.Snapshot.Index; last < h.Last; {
		var entries []seglog.Entry
		if err := decoder.Decode(&entries); err != nil {
			return fmt.Errorf("read the entries after %d: %w", last, err)
		}
		if err := r.journal.append(ctx, entries); err != nil {
			return err
		}
		last += uint64(len(entries))
	}
	return r.journal.storage.Flush()
}

// install reads a snapshot to its end, and installs it unless the journal already reaches that far.
func (r receiver) install(ctx context.Context, h copyHeader, content io.Reader) error {
	received, err := r.journal.Receive(ctx, h.Snapshot, h.Meta, content)
	if err != nil {
		return err
	}
	if received == nil {
		_, err := io.Copy(io.Discard, content)
		return err
	}
	var c checkpoint
	if err := json.Unmarshal(h.Meta.Config, &c); err != nil {
		return errors.Join(err, received.Discard())
	}
	queued := r.journal.advance(tail{received.Index, c.Header}, logstore.Task{Snapshot: received, Done: func() { r.journal.Installed(received) }})
	if !queued {
		return received.Discard()
	}
	return nil
}

// Unreachable does nothing: the library detects lost messages itself.
func (receiver) Unreachable(uint64) {}

// Gone does nothing, so a dead leader is replaced only after an election timeout.
func (receiver) Gone(uint64) {}
