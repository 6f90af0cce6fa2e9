package main

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/quorate/quorate/core/wal/disk"
)

// blockBytes is the unit of a direct write.
const blockBytes = 4 << 10

// groupCommit is the minimal broker's log. One write and one sync cover everything that has arrived, and
// responses wait for them.
type groupCommit struct {
	file     disk.File
	size, at int64 // owned by run
	wanted   chan struct{}

	mu   sync.Mutex
	next round
}

// round is what one sync covers. The clients' limits on requests in flight bound its size.
type round struct {
	batches   []byte
	responses map[net.Conn][]byte
}

func newRound() round {
	return round{make([]byte, 0, floorPiece), map[net.Conn][]byte{}} // large allocations are aligned to blocks
}

// newGroupCommit writes the whole file once, so that later syncs need not allocate blocks.
func newGroupCommit(f disk.File, size int64) (*groupCommit, error) {
	zeros := make([]byte, floorPiece)
	for at := int64(0); at < size; at += floorPiece {
		if _, err := f.WritevAt([][]byte{zeros}, at); err != nil {
			return nil, err
		}
	}
	return &groupCommit{file: f, size: size, wanted: make(chan struct{}, 1), next: newRound()}, f.Sync()
}

func (c *groupCommit) store(batches []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next.batches = append(c.next.batches, batches...)
}

// respond sends a response once everything stored before it is durable.
func (c *groupCommit) respond(conn net.Conn, response []byte) {
	c.mu.Lock()
	c.next.responses[conn] = append(c.next.responses[conn], response...)
	c.mu.Unlock()
	select {
	case c.wanted <- struct{}{}:
	default:
	}
}

func (c *groupCommit) run(ctx context.Context) error {
	current := newRound()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.wanted:
		}
		c.mu.Lock()
		current, c.next = c.next, current
		c.mu.Unlock()
		if err := c.write(current.batches); err != nil {
			return err
		}
		for conn, responses := range current.responses {
			_, _ = conn.Write(responses) // the connection's reader sees the same failure
		}
		current.batches = current.batches[:0]
		clear(current.responses)
	}
}

func (c *groupCommit) write(batches []byte) error {
	if len(batches) == 0 {
		return nil
	}
	padding := -len(batches) & (blockBytes - 1)
	batches = append(batches, make([]byte, padding)...)
	if c.at+int64(len(batches)) > c.size {
		c.at = 0
	}
	n, err := c.file.WritevAt([][]byte{batches}, c.at)
	c.at += n
	return errors.Join(err, c.file.Sync())
}
