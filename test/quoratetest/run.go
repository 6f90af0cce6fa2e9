package quoratetest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/inprocesshooks"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/plugins/etcdraft"
	"github.com/quorate/quorate/plugins/hashicorpraft"
	"github.com/quorate/quorate/plugins/solo"
)

// backends can run in the test's process.
var backends = map[string]func(inprocesshooks.Environment) consensus.Backend{
	EtcdRaft:      etcdraft.NewEmbedded,
	HashicorpRaft: hashicorpraft.NewEmbedded,
}

// builtIn must have every built-in backend. A node queries any other by starting its own executable, which is the test.
var builtIn = map[string]func() consensus.Backend{EtcdRaft: etcdraft.New, HashicorpRaft: hashicorpraft.New, configs.Solo: solo.New}

// run is a node from one start to its stop.
type run struct {
	id      int32
	stop    context.CancelCauseFunc
	ended   chan struct{}
	serving atomic.Bool
	failed  atomic.Pointer[error] // the first failure
}

func startRun(cfg configs.Config, dial func(context.Context, string) (net.Conn, error), log *slog.Logger) *run {
	ctx, stop := context.WithCancelCause(context.Background())
	r := &run{id: cfg.Node.ID, stop: stop, ended: make(chan struct{})}
	env := inprocesshooks.Environment{Log: log, Dial: dial, Fatal: r.fail}
	opts := node.Options{
		Version: "quoratetest", BuiltIn: builtIn, Dial: dial,
		Ready: func() { r.serving.Store(true) },
		Embed: func(name string) (consensus.Backend, error) {
			if newBackend, ok := backends[name]; ok {
				return newBackend(env), nil
			}
			return nil, fmt.Errorf("the backend %s cannot run in a test's process: use %s or %s", name, EtcdRaft, HashicorpRaft)
		},
	}
	go func() {
		defer close(r.ended)
		if err := r.serve(ctx, cfg, opts, log); err != nil {
			r.fail(err)
		}
	}()
	return r
}

// serve runs the node until it fails or ctx ends, and starts it again whenever it asks for that.
func (r *run) serve(ctx context.Context, cfg configs.Config, opts node.Options, log *slog.Logger) error {
	for ctx.Err() == nil {
		n, err := node.New(cfg, opts, log)
		if err == nil {
			err = n.Run(ctx)
		}
		r.serving.Store(false)
		again, ok := errors.AsType[*stalediskguard.RestartError](err)
		if !ok {
			return err
		}
		log.Warn("starting again", "reason", again.Reason)
		opts.Fault = again.Fault
	}
	return nil
}

// fail ends the node where a server would end its process.
func (r *run) fail(why error) {
	r.failed.CompareAndSwap(nil, &why)
	r.stop(broker.ErrNoHandover)
}

func (r *run) failure() error {
	if why := r.failed.Load(); why != nil {
		return fmt.Errorf("quoratetest: node %d has failed: %w", r.id, *why)
	}
	return nil
}
