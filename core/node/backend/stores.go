package backend

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// ClearStores deletes the logs that a cluster has in external stores, whatever they hold. It is for a cluster whose data
// directories are deleted next. All its nodes must have stopped.
func ClearStores(ctx context.Context, nodes []configs.Config) (err error) {
	logs := storedLogs{}
	for _, cfg := range nodes {
		err = errors.Join(err, logs.addMetadata(cfg), logs.addTopics(ctx, cfg))
	}
	for id, l := range logs {
		if failure := l.retire(ctx); failure != nil {
			err = errors.Join(err, fmt.Errorf("the logs of %s stay in the store of %s: %w", id[1], id[0], failure))
		}
	}
	return err
}

// storedLogs has a cluster's external backends, by their names and the cluster ids that they see.
type storedLogs map[[2]string]backendLogs

type backendLogs struct {
	spec   host.Spec // of any replica
	groups map[consensus.GroupID]bool
}

func (s storedLogs) add(backend string, spec host.Spec, groups ...consensus.GroupID) {
	id := [2]string{backend, spec.Start.ClusterID}
	if _, known := s[id]; !known {
		s[id] = backendLogs{spec, map[consensus.GroupID]bool{}}
	}
	for _, g := range groups {
		s[id].groups[g] = true
	}
}

func (s storedLogs) addMetadata(cfg configs.Config) error {
	generations, err := datadir.GenerationsOf(cfg.Node.DataDir)
	if err != nil {
		return err
	}
	r, err := newResolver(cfg, generations)
	if err != nil {
		return err
	}
	for _, g := range generations.All() {
		if _, err := os.Stat(datadir.LogDirOf(cfg.Node.DataDir, g)); err != nil || g.Backend == "" || configs.IsBuiltIn(g.Backend) {
			continue // it was never launched here, or has no store
		}
		d, err := r.merged(g)
		if err != nil {
			return err
		}
		spec, err := hostSpec(cfg, d)
		if err != nil {
			return err
		}
		s.add(g.Backend, spec, consensus.Metadata)
	}
	return nil
}

func (s storedLogs) addTopics(ctx context.Context, cfg configs.Config) error {
	backends, err := datadir.TopicBackendsOf(cfg.Node.DataDir)
	if err != nil {
		return err
	}
	for _, name := range backends {
		if configs.IsBuiltIn(name) {
			continue
		}
		dir, err := datadir.TopicsDirOf(cfg.Node.DataDir, name)
		if err != nil {
			return err
		}
		groups, groupsErr := dir.GroupIDs()
		spec, specErr := storedSpec(ctx, cfg, cfg.Node.DataDir, name)
		if err := errors.Join(groupsErr, specErr); err != nil {
			return err
		}
		s.add(name, spec, groups...)
	}
	return nil
}

// retire ends the backend's groups if a store keeps them.
func (l backendLogs) retire(ctx context.Context) error {
	return withStore(ctx, l.spec, func(h *host.Host) (err error) {
		for g := range l.groups {
			err = errors.Join(err, h.RetireGroup(ctx, g))
		}
		return err
	})
}

// withStore starts a backend on a store in a temporary directory and without groups, and calls use. It does nothing for
// any other backend.
func withStore(ctx context.Context, spec host.Spec, use func(*host.Host) error) error {
	dir, err := host.SocketDir("quorate-store-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	quiet := slog.New(slog.DiscardHandler)
	spec.RunDir, spec.Start.DataDir, spec.Groups = filepath.Join(dir, "run"), filepath.Join(dir, "data"), nil
	if plugin, _, err := host.Describe(ctx, spec, quiet); err != nil || !plugin.OnStore() {
		return err
	}
	if err := os.Mkdir(spec.Start.DataDir, 0o700); err != nil {
		return err
	}
	h, err := host.Launch(ctx, spec, quiet)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- h.Run(running) }()
	err = use(h)
	stop()
	return errors.Join(err, <-ended)
}
