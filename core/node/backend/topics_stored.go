package backend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/replication/loglet"
)

// Groups implements loglet.Node.
func (t *Topics) Groups(name string) ([]loglet.StoredGroup, error) {
	dir, err := datadir.TopicsDirOf(t.Dir.Path, name)
	if err != nil {
		return nil, err
	}
	return storedGroups(dir, t.Log)
}

func storedGroups(dir datadir.TopicsDir, log *slog.Logger) (groups []loglet.StoredGroup, _ error) {
	ids, err := dir.GroupIDs()
	for _, id := range ids {
		g := loglet.StoredGroup{ID: id}
		content, err := os.ReadFile(dir.Labels(id))
		if err == nil {
			g.Labels, err = loglet.DecodeLabels(content)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			log.Warn("cannot read a loglet's labels; going by the metadata alone", "file", dir.Labels(id), "error", err)
		}
		groups = append(groups, g)
	}
	return groups, err
}

// Label implements loglet.Node.
func (t *Topics) Label(name string, g consensus.GroupID, labels []loglet.Label) error {
	dir, err := datadir.TopicsDirOf(t.Dir.Path, name)
	if err != nil {
		return err
	}
	return durablefs.WriteFile(dir.Labels(g), loglet.EncodeLabels(labels))
}

// OnStore implements loglet.Node. It asks the plugin unless the survey has, which it does not for a backend that the
// config file no longer defines.
func (t *Topics) OnStore(ctx context.Context, name string) bool {
	if t.BuiltIn[name] != nil {
		return false
	}
	c, defined, err := t.candidate(ctx, name)
	if err == nil && defined && c.answer == nil {
		c.answer, err = survey{cfg: t.Config.Current(), sockets: "store"}.ask(ctx, c.definition, nil)
	}
	return err == nil && defined && c.answer.plugin.OnStore()
}

// SetAside implements loglet.Node.
func (t *Topics) SetAside(name string) error {
	dir, err := datadir.TopicsDirOf(t.Dir.Path, name)
	if err != nil {
		return err
	}
	defer t.Config.askForSurvey() // the remembered definition no longer counts
	return dir.SetAside()
}

// CopyAside implements loglet.Node.
func (t *Topics) CopyAside(name string) error {
	dir, err := datadir.TopicsDirOf(t.Dir.Path, name)
	if err != nil {
		return err
	}
	return dir.CopyAside()
}

// Salvager implements loglet.Node.
func (t *Topics) Salvager(name string) loglet.Salvager {
	dir, err := datadir.TopicsDirOf(t.Dir.Path, name)
	if err != nil {
		return func(consensus.GroupID, loglet.Sink) error { return err }
	}
	if read := salvagerAt(t.BuiltIn[name], dir.Data()); read != nil {
		return read
	}
	return readAlone(context.Background(), t.Config.Current(), t.Dir.Path, name)
}

// salvagerAt reads the groups in a backend's own directory, and may change that as a start would. It returns nil if
// newBackend is nil, or makes no consensus.Salvager.
func salvagerAt(newBackend func() consensus.Backend, dir string) loglet.Salvager {
	if newBackend == nil {
		return nil
	}
	backend, ok := newBackend().(consensus.Salvager)
	if !ok {
		return nil
	}
	return func(g consensus.GroupID, sink loglet.Sink) error {
		lock, err := os.OpenFile(filepath.Join(dir, "LOCK"), os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		defer lock.Close()
		if err := awaitLock(lock); err != nil {
			return fmt.Errorf("lock %s: %w", dir, err)
		}
		remains, err := backend.Salvage(dir, json.RawMessage("{}"), g)
		if err != nil {
			return err
		}
		return errors.Join(loglet.Salvage(remains, sink), remains.Close())
	}
}

// lockPoll is how often awaitLock tries.
const lockPoll = 20 * time.Millisecond

// awaitLock waits for a plugin that has outlived its broker.
func awaitLock(f *os.File) error {
	tick := time.NewTicker(lockPoll)
	defer tick.Stop()
	for deadline := time.Now().Add(pluginExitTimeout); ; <-tick.C {
		if err := durablefs.Lock(f); !errors.Is(err, durablefs.ErrLocked) || time.Now().After(deadline) {
			return err
		}
	}
}
