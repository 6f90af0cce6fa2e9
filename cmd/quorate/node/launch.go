package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/configs"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/chain"
	"github.com/quorate/quorate/core/datadir"
)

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

// startFirst starts the backend that the node begins with, and reports its progress on the admin listener.
func (n *Node) startFirst(ctx context.Context, spec host.Spec) (chain.Backend, error) {
	progress := n.broker.Admin.Starting
	opening := fmt.Sprintf("the consensus backend %s is opening the metadata log", spec.Label)
	progress(opening)
	if n.opts.InProcess != nil && n.opts.InProcess.Describe().Backend == spec.Name {
		client, stop, err := host.InProcess(ctx, n.opts.InProcess, spec.Start, spec.Groups)
		return inProcess{client, stop}, err
	}
	spec.Retrying = func(reason error) { progress(fmt.Sprintf("%s; the last attempt failed: %v", opening, reason)) }
	return host.Launch(ctx, spec, n.log)
}

// launch opens the data directory's replica of the metadata log. The caller must run the log that it returns.
func (n *Node) launch(ctx context.Context, b *backends) (*chain.Log, datadir.Replica, error) {
	n.broker.Admin.Starting("looking for this node in the cluster")
	replica, members, err := n.replica(ctx, b)
	if err != nil {
		return nil, replica, configError(err)
	}
	b.tidy() // the last run may have ended before it could
	logs, err := datadir.GenerationsOf(b.dir.Path)
	if err != nil {
		return nil, replica, configError(err)
	}
	if c := b.get(); configs.SectionOf(logs.Current.Backend) == c.cfg.Consensus.Backend { // until the first check
		b.publish(chain.Wish{Backend: logs.Current.Backend, Serial: c.serial})
	}
	c := chain.Config{BrokerID: n.cfg.Node.ID, ReplicaID: replica.ID, Node: b, State: logs.State}
	if !replica.Observes() {
		current := logs.Current
		if len(members) > 0 {
			current.Members = members
		}
		if c.Current, err = b.launch(ctx, current, replica.OpenMode(), n.startFirst); err != nil {
			return nil, replica, err
		}
		replica = replica.Opened() // every later start must find the log
		if err := b.dir.SetReplica(replica); err != nil {
			return nil, replica, errors.Join(configError(err), stopBackend(ctx, c.Current))
		}
	}
	n.broker.Admin.Starting("the broker is starting")
	return chain.New(c, n.log), replica, nil
}
