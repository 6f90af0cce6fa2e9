package node

import (
	"context"
	"fmt"
	"strconv"

	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// sockets lists the addresses that a node binds.
func sockets(cfg configs.Config) ([]startupcheck.Socket, error) {
	var all []startupcheck.Socket
	for i, l := range cfg.Listeners {
		all = append(all, startupcheck.Socket{Key: "listeners/" + strconv.Itoa(i) + "/bind", Bind: l.Bind})
	}
	if !cfg.Single() {
		all = append(all, startupcheck.Socket{Key: "cluster/bind", Bind: cfg.Cluster.Bind})
	}
	peer, err := currentSocket(cfg)
	return append(append(all, peer...), startupcheck.Socket{Key: "admin/bind", Bind: cfg.Admin.Bind}), err
}

// currentSocket returns the address of the backend that the node starts with, if it has one.
func currentSocket(cfg configs.Config) ([]startupcheck.Socket, error) {
	replica, err := datadir.ReplicaOf(cfg.Node.DataDir, Identity(cfg))
	if err != nil || startsAsObserver(cfg, replica) {
		return nil, startupcheck.Misconfigured(err)
	}
	return backend.CurrentSockets(cfg)
}

// startsAsObserver reports whether a node runs no replica of the metadata log at first.
func startsAsObserver(cfg configs.Config, replica datadir.Replica) bool {
	joinsAsObserver := replica.ID == 0 && cfg.Consensus.Role == string(membership.Observer)
	return replica.Observes() || joinsAsObserver
}

// preflight checks the data directory and briefly binds every address, so that problems are
// reported before anything is started or written.
func preflight(ctx context.Context, cfg configs.Config) error {
	id := identityAtStart(cfg)
	if err := datadir.Check(cfg.Node.DataDir, id); err != nil {
		return startupcheck.Misconfigured(err)
	}
	if cfg.Cluster.Join {
		if err := datadir.CheckJoin(cfg.Node.DataDir, id); err != nil {
			return startupcheck.Misconfigured(err)
		}
	}
	if wrong := backend.DiagnoseDefaultReplication(ctx, cfg); len(wrong) > 0 {
		return startupcheck.Misconfigured(fmt.Errorf("%s: %s", wrong[0].Path, wrong[0].Message))
	}
	all, err := sockets(cfg)
	if err != nil {
		return err
	}
	for _, s := range all {
		if err := s.Check(ctx, cfg); err != nil {
			return err
		}
	}
	return nil
}
