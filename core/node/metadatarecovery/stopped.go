package metadatarecovery

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/storage/disk"
)

// stopped is a node that is not running. Its config file may wish for another backend than its data has.
type stopped struct {
	file    configs.Config // as the operator wrote it
	cfg     configs.Config // with the backend of the data
	logs    datadir.Generations
	replica datadir.Replica
	builtIn map[string]func() consensus.Backend
	// undefined is set while cfg has only the name of an external backend; see defined.
	undefined bool
	grown     bool // other nodes are known to have joined, whatever the file lists
}

// inspect reads what a node's data directory records, if this user may change it. It takes no lock.
func (o Runner) inspect(ctx context.Context, file configs.Config) (stopped, error) {
	n, err := o.inspectWithoutPlugin(ctx, file)
	if err != nil {
		return n, err
	}
	return n.defined(ctx)
}

// inspectWithoutPlugin is like inspect, but needs neither the definition nor the executable of an external backend.
func (o Runner) inspectWithoutPlugin(ctx context.Context, file configs.Config) (n stopped, err error) {
	if err := datadir.CheckUser(file.Node.DataDir); err != nil {
		return n, err
	}
	n.file, n.cfg, n.builtIn = file, file, o.BuiltIn
	if n.replica, err = datadir.ReplicaOf(file.Node.DataDir, node.Identity(file)); err != nil {
		return n, err
	}
	if n.logs, err = datadir.GenerationsOf(file.Node.DataDir); err != nil {
		return n, err
	}
	if n.replica.Observes() { // it runs no backend, so the file need not define the recorded one
		n.cfg.Consensus.Backend = n.logs.Current.Backend
		return n, nil
	}
	atStart, err := datadir.GenerationsAtStart(file.Node.DataDir, node.Identity(file))
	if err != nil {
		return n, err
	}
	n.cfg.Consensus.Backend = atStart.Current.Backend
	n.undefined = true
	if configs.IsBuiltIn(atStart.Current.Backend) {
		return n.defined(ctx)
	}
	return n, nil
}

// defined returns n with the settings of its backend in cfg. It may start a plugin to query it.
func (n stopped) defined(ctx context.Context) (stopped, error) {
	if !n.undefined {
		return n, nil
	}
	cfg, err := backend.AsRunning(ctx, n.file)
	if err != nil {
		return n, err
	}
	n.cfg = cfg
	n.undefined = false
	return n, nil
}

// local describes a member's data directory to package stalediskguard.
func (n stopped) local() (stalediskguard.Local, error) {
	incarnation, err := datadir.IncarnationOf(n.cfg.Node.DataDir, "")
	return stalediskguard.Local{Replica: n.replica.ID, Incarnation: incarnation, Backend: n.logs.Current.Backend}, err
}

// applied returns how far a member has applied its metadata log.
func (n stopped) applied() (stalediskguard.Applied, error) {
	local, err := n.local()
	if err != nil {
		return stalediskguard.Applied{}, err
	}
	return stalediskguard.AppliedIn(disk.OS{}, n.cfg.Node.DataDir, local)
}

func switchError(id int32, from, to string) error {
	return fmt.Errorf("node %d stopped during a switch from %s to %s: start the cluster, wait until quorate consensus status shows that the switch has ended, and stop it again; if one of the two backends no longer works, see %s", id, from, to, humanize.LostBackendPage)
}

// currentSpec describes how to launch the backend on the node's present log, and returns how to see that log by
// position.
func (n stopped) currentSpec() (host.Spec, func(consensus.Client) consensus.Client, error) {
	spec, g, err := backend.CurrentSpec(n.cfg)
	if err != nil {
		return spec, nil, err
	}
	spec.Groups[0].Mode = consensus.OpenRecover // any other mode would start an empty log in place of a lost one
	if g.Number == 0 {
		return spec, func(c consensus.Client) consensus.Client { return c }, nil
	}
	spec.Groups[0].Members = nil
	return spec, backendswitch.Successor, nil
}

// configFor returns a configuration that chooses a backend, with that backend's settings.
func (n stopped) configFor(backend string) configs.Config {
	if backend == n.cfg.Consensus.Backend && !n.replica.Observes() {
		return n.cfg
	}
	cfg := n.file
	cfg.Consensus.Backend = backend
	return cfg
}

// optionsOf returns the options with which a built-in backend's log is read.
func (n stopped) optionsOf(backend string) ([]byte, error) {
	cfg := n.configFor(backend)
	b, _ := cfg.Definition(backend)
	return json.Marshal(b.Options)
}
