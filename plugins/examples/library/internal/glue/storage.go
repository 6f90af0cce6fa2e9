package glue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// OpenLog opens a second log in dir, for a library whose own store is replaced. The caller closes it.
func OpenLog(dir string) (*seglog.Log, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("%w: create the library's log: %w", consensus.ErrStorageFailed, err)
	}
	if err := seglog.OS().SyncDir(filepath.Dir(dir)); err != nil {
		return nil, fmt.Errorf("%w: create the library's log: %w", consensus.ErrStorageFailed, err)
	}
	return seglog.Open(dir, logConfig(), seglog.OS(), slog.Default())
}

// logConfig has segments that are small enough for two logs to meet rule G4.
func logConfig() seglog.Config {
	log := seglog.DefaultConfig()
	log.SegmentBytes, log.RandomSequence = 16<<20, true
	return log
}

// CheckStorage ends the process if err wraps consensus.ErrStorageFailed, and otherwise returns it. Call it before a
// disk error reaches a library that would panic or retry (rule S2).
func CheckStorage(err error) error {
	if errors.Is(err, consensus.ErrStorageFailed) {
		fatal(consensus.ExitStorage, err)
	}
	return err
}

func fatal(code int, why error) {
	slog.Error("the backend cannot continue", "error", why, "exit_code", code) // the SDK flushes lines with an exit code
	os.Exit(code)
}

// backlogBytes limits the committed data that waits for the disk, in all groups together.
const backlogBytes = 16 << 20

// storage holds the journals of a process.
type storage struct {
	*logstore.Store
	backlog *semaphore.Weighted
}

// awaitRoom waits while the backlog is full.
func (s storage) awaitRoom(ctx context.Context) error {
	if err := s.backlog.Acquire(ctx, 1); err != nil {
		return err
	}
	s.backlog.Release(1)
	return nil
}

// checkpoint is stored with each snapshot, and when a group is created.
type checkpoint struct {
	Members []consensus.Member `json:"members"`
	Header  header             `json:"header"`
}

// create stores a new group.
func (s storage) create(group uint64, members []consensus.Member) error {
	config, err := json.Marshal(checkpoint{Members: members})
	if err != nil {
		return err
	}
	meta, err := json.Marshal(logstore.Meta{Config: config})
	if err != nil {
		return err
	}
	return s.Write(seglog.Write{Group: group, Mark: &seglog.Mark{Data: meta}})
}
