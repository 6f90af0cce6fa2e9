package node

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/datadir"
)

// backend is a started consensus backend. Run keeps it running until ctx ends, and stops it.
type backend interface {
	consensus.Client
	Run(ctx context.Context) error
}

// inProcess is the backend of Options.InProcess.
type inProcess struct {
	consensus.Client
	stop func()
}

func (b inProcess) Run(ctx context.Context) error {
	<-ctx.Done()
	b.stop()
	return nil
}

func (n *Node) startBackend(ctx context.Context, spec host.Spec) (backend, error) {
	if n.opts.InProcess == nil {
		return host.Launch(ctx, spec, n.log)
	}
	client, stop, err := host.InProcess(ctx, n.opts.InProcess, spec.Start, spec.Groups)
	return inProcess{client, stop}, err
}

// launch starts the consensus plugin on the data directory's replica of the metadata log.
// The caller must run the backend that it returns.
func (n *Node) launch(ctx context.Context, dir *datadir.Dir) (backend, datadir.Replica, error) {
	progress := n.broker.Admin.Starting
	progress("looking for this node in the cluster")
	replica, members, err := n.replica(ctx, dir)
	if err != nil {
		return nil, replica, configError(err)
	}
	spec, err := HostSpec(n.cfg)
	if err != nil {
		return nil, replica, err
	}
	spec.Groups[0].Mode = replica.OpenMode()
	if len(members) > 0 {
		spec.Groups[0].Members = members
	}
	if err := os.MkdirAll(spec.Start.DataDir, 0o700); err != nil {
		return nil, replica, configError(fmt.Errorf("data directory %s: %w", dir.Path, err))
	}
	opening := fmt.Sprintf("the consensus backend %s is opening the metadata log", n.cfg.Consensus.Backend)
	progress(opening)
	spec.Retrying = func(reason error) { progress(fmt.Sprintf("%s; the last attempt failed: %v", opening, reason)) }
	backend, err := n.startBackend(ctx, spec)
	if err != nil {
		return nil, replica, err
	}
	if n.opts.Launched != nil {
		n.opts.Launched(backend.Describe())
	}
	progress("the broker is starting")
	replica = replica.Opened() // every later start must find the log
	if err := dir.SetReplica(replica); err != nil {
		ended, stop := context.WithCancel(ctx)
		stop()
		return nil, replica, errors.Join(configError(err), backend.Run(ended))
	}
	watchPluginTLS(n.cfg.Consensus.Peer.TLS, spec.Start.Peer.TLS, n.certs, backend)
	return backend, replica, nil
}
