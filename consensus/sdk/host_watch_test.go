package sdk

import (
	"context"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// TestHostPipe checks that EOF on the pipe is enough, since it comes much earlier than the change of parent.
func TestHostPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Dup(int(r.Fd())) // watchHost takes ownership of the descriptor
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	gone := watchHost(NewServer(noBackend{}), strconv.Itoa(fd))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if why := <-gone; !strings.Contains(why, "pipe") {
		t.Errorf("got reason %q, want it to mention the pipe", why)
	}
}

// handedOver is a leader's group that reports the target of a transfer.
type handedOver struct {
	ledGroup
	to chan uint64
}

func (g handedOver) TransferLeadership(_ context.Context, to uint64) error {
	g.to <- to
	return nil
}

// A hung host keeps its plugin but loses leadership; otherwise nothing would be decided until the lease expired.
func TestSilentHostHandsOver(t *testing.T) {
	g := handedOver{to: make(chan uint64, 1)}
	for id := range uint64(3) {
		g.members = append(g.members, consensus.Member{ReplicaID: id + 1, Role: consensus.Voter})
	}
	s := NewServer(noBackend{})
	s.groups[1] = &group{id: 1, log: g}
	s.lease = time.Second
	s.created = s.created.Add(-500 * time.Millisecond) // half a lease without a call
	gone := make(chan string, 1)
	go func() { gone <- s.pollHost(os.Getppid()) }()
	select {
	case to := <-g.to:
		if to == 1 {
			t.Error("handed over to itself")
		}
	case why := <-gone:
		t.Fatalf("leadership was not transferred before the exit: %s", why)
	}
	if why := <-gone; !strings.Contains(why, "lease") {
		t.Errorf("got reason %q, want it to mention the lease", why)
	}
}
