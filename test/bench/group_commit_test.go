package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/core/wal/disk"
)

// syncWatcher keeps the content that a file had at its last sync.
type syncWatcher struct {
	disk.File
	name    string
	durable atomic.Pointer[string]
}

func (w *syncWatcher) Sync() error {
	b, err := os.ReadFile(w.name)
	w.durable.Store(new(string(b)))
	return err
}

// The minimal broker is a fair limit only if it keeps Quorate's promise.
func TestMinimalBrokerRespondsAfterTheSync(t *testing.T) {
	name := filepath.Join(t.TempDir(), "batches")
	f, err := disk.OS{}.OpenFile(name, os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	file := &syncWatcher{File: f, name: name}
	commits, err := newGroupCommit(file, floorPiece)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- commits.run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	client, server := net.Pipe()
	defer client.Close()
	for _, letter := range []string{"a", "b", "c"} {
		batch := strings.Repeat(letter, floorPiece/2-1)
		commits.store([]byte(batch))
		commits.respond(server, []byte(letter))
		got, err := io.ReadAll(io.LimitReader(client, 1))
		if durable := *file.durable.Load(); err != nil || string(got) != letter || !strings.Contains(durable, batch) || len(durable) != floorPiece {
			t.Fatalf("batch %s: got response %q, %v; %d bytes are durable, with the batch: %v", letter, got, err, len(durable), strings.Contains(durable, batch))
		}
	}
}
