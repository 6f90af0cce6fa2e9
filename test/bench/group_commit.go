package main

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/hugepage"
)

// blockBytes is the unit of a direct write.
const blockBytes = 4 << 10

// groupCommit is the minimal broker's log. One write and one sync cover everything that has arrived, and
// responses wait for them.
type groupCommit struct {
	file     disk.File
	size, at int64 // owned by run
	wanted   chan struct{}

	followers *followers // nil on a single node; set before run

	mu   sync.Mutex
	next round
}

// round is what one sync covers. The clients' limits on requests in flight bound its size.
type round struct {
	batches, copies []byte // from producers, and from other brokers

	responses     replies // to producers; these also wait for the followers
	confirmations replies // to other brokers
}

func newRound() round {
	return round{directBuffer(maxMessageBytes)[:0], directBuffer(maxMessageBytes)[:0], replies{}, replies{}}
}

// directBuffer returns the kind of memory that Quorate uses for direct writes.
func directBuffer(size int) []byte {
	if b := hugepage.Allocate(size); b != nil {
		return b
	}
	return make([]byte, size) // large allocations are aligned to blocks
}

// replies holds the bytes that are due on each connection.
type replies map[net.Conn][]byte

func (r replies) send() {
	for conn, b := range r {
		_, _ = conn.Write(b) // the connection's reader sees the same failure
	}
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
	if c.followers == nil {
		c.next.batches = appendOut(c.next.batches, batches)
		return
	}
	c.next.batches = append(c.next.batches, batches...) // the CPU reads them again, to push them
}

// appendOut is append with the copy that Quorate uses for direct writes.
func appendOut(to, p []byte) []byte {
	used := len(to)
	to = slices.Grow(to, len(p))[:used+len(p)]
	disk.CopyOut(to[used:], p)
	return to
}

// respond sends a response once everything stored before it is durable.
func (c *groupCommit) respond(conn net.Conn, response []byte) {
	c.mu.Lock()
	c.next.responses[conn] = append(c.next.responses[conn], response...)
	c.mu.Unlock()
	c.wantRound()
}

// storeCopy stores another broker's batches, and confirms them with one byte once they are durable.
func (c *groupCommit) storeCopy(leader net.Conn, batches []byte) {
	c.mu.Lock()
	c.next.copies = appendOut(c.next.copies, batches)
	c.next.confirmations[leader] = append(c.next.confirmations[leader], 0)
	c.mu.Unlock()
	c.wantRound()
}

func (c *groupCommit) wantRound() {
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
		if err := c.commit(ctx, current); err != nil {
			return err
		}
		current.batches, current.copies = current.batches[:0], current.copies[:0]
		clear(current.responses)
		clear(current.confirmations)
	}
}

func (c *groupCommit) commit(ctx context.Context, r round) error {
	replicating := c.followers != nil && len(r.batches) > 0
	if replicating { // first, so that all disks sync at the same time
		if err := c.followers.push(r.batches); err != nil {
			return err
		}
	}
	if err := c.write(r.batches, r.copies); err != nil {
		return err
	}
	r.confirmations.send()
	switch {
	case c.followers == nil:
		r.responses.send()
	case replicating || len(r.responses) > 0:
		return c.followers.hold(ctx, heldRound{maps.Clone(r.responses), replicating})
	}
	return nil
}

func (c *groupCommit) write(pieces ...[]byte) error {
	pieces = slices.DeleteFunc(pieces, func(p []byte) bool { return len(p) == 0 })
	if len(pieces) == 0 {
		return nil
	}
	var total int64
	for i, p := range pieces {
		pieces[i] = append(p, make([]byte, -len(p)&(blockBytes-1))...)
		total += int64(len(pieces[i]))
	}
	if c.at+total > c.size {
		c.at = 0
	}
	n, err := c.file.WritevAt(pieces, c.at)
	c.at += n
	return errors.Join(err, c.file.Sync())
}
