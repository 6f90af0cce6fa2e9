package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/quorate/quorate/protocol/record"
)

// followers is the leader's side of the minimal broker's replication. It pushes each round to the other
// brokers as one message, and each of them confirms it with one byte. There are no fetch requests, partitions,
// epochs or high watermarks. Pushing each batch on arrival could save it the wait for one sync, but would cost more CPU.
type followers struct {
	conns []net.Conn
	held  chan heldRound
}

// heldRound is a round that is durable on the leader.
type heldRound struct {
	responses replies
	pushed    bool // if not, the responses only wait for those of earlier rounds
}

// maxHeldRounds is far above the requests that the benchmark's clients keep in flight.
const maxHeldRounds = 1024

func newFollowers(conns []net.Conn) *followers {
	return &followers{conns, make(chan heldRound, maxHeldRounds)}
}

func (f *followers) push(batches []byte) error {
	size := binary.BigEndian.AppendUint32(nil, uint32(len(batches)))
	for _, conn := range f.conns {
		message := net.Buffers{size, batches}
		if _, err := message.WriteTo(conn); err != nil {
			return fmt.Errorf("push to a follower: %w", err)
		}
	}
	return nil
}

// hold passes a round to run. If rounds waited for their confirmations, two brokers would deadlock, because
// each confirms the other's batches in its next round.
func (f *followers) hold(ctx context.Context, r heldRound) error {
	select {
	case f.held <- r:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run sends the responses of each round once every follower has confirmed it.
func (f *followers) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, f.close)()
	confirmation := make([]byte, 1)
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-f.held:
			for i := 0; r.pushed && i < len(f.conns); i++ {
				if _, err := io.ReadFull(f.conns[i], confirmation); err != nil {
					return fmt.Errorf("wait for a follower: %w", err)
				}
			}
			r.responses.send()
		}
	}
}

func (f *followers) close() {
	for _, conn := range f.conns {
		conn.Close()
	}
}

// follow passes each message of a leader to store. Like a Kafka follower, it checks only the CRCs.
func follow(ctx context.Context, leader net.Conn, store func(batches []byte) error) error {
	defer leader.Close()
	defer context.AfterFunc(ctx, func() { leader.Close() })()
	in := bufio.NewReaderSize(leader, maxMessageBytes)
	for {
		batches, err := nextMessage(in)
		if errors.Is(err, io.EOF) { // the leader was stopped
			return nil
		}
		if err != nil {
			return fmt.Errorf("read from a leader: %w", err)
		}
		for batch, err := range record.Split(batches) {
			if err != nil || !batch.CheckCRC() {
				return errors.Join(errors.New("a leader sent a damaged batch"), err)
			}
		}
		if err := store(batches); err != nil {
			return err
		}
	}
}

// maxMessageBytes is far above what the benchmark's clients keep in flight to one broker.
const maxMessageBytes = 8 << 20

// nextMessage returns a part of in's buffer, which is valid until the next read.
func nextMessage(in *bufio.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(in, size[:]); err != nil {
		return nil, err
	}
	message, err := in.Peek(int(binary.BigEndian.Uint32(size[:])))
	_, _ = in.Discard(len(message)) // these bytes are buffered
	return message, err
}
