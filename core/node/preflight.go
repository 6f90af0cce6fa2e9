package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

// pluginExitTimeout is how long to wait for the backend's port. The plugin of a broker that was just
// killed may still hold it.
const pluginExitTimeout = 3 * time.Second

// socket is an address that the node will bind, with the key that configures it.
type socket struct {
	key, bind string
	patience  time.Duration
}

// sockets lists the addresses that a node binds.
func sockets(cfg configs.Config) ([]socket, error) {
	var all []socket
	for i, l := range cfg.Listeners {
		all = append(all, socket{key: "listeners/" + strconv.Itoa(i) + "/bind", bind: l.Bind})
	}
	if !cfg.Single() {
		all = append(all, socket{key: "cluster/bind", bind: cfg.Cluster.Bind})
	}
	peer, err := currentSocket(cfg)
	return append(append(all, peer...), socket{key: "admin/bind", bind: cfg.Admin.Bind}), err
}

// currentSocket returns the address of the backend that the node starts with, if it has one.
func currentSocket(cfg configs.Config) ([]socket, error) {
	replica, err := datadir.ReplicaOf(cfg.Node.DataDir, Identity(cfg))
	if err != nil || replica.Observes() || replica.ID == 0 && cfg.Consensus.Role == string(membership.Observer) {
		return nil, configError(err)
	}
	r, err := resolverAtStart(cfg)
	if err != nil || r.logs.Current.Backend == configs.Solo {
		return nil, err
	}
	d, err := r.merged(r.logs.Current)
	if err != nil {
		return nil, err
	}
	peer, err := peerOf(cfg, d)
	return []socket{peerSocket(d, peer.Listen)}, err
}

func peerSocket(d definition, listen string) socket {
	s := socket{key: "consensus/peer/listen", bind: listen, patience: pluginExitTimeout}
	if d.PortOffset != 0 {
		s.key = configs.SectionKey(d.Backend) + "/peer/listen"
	}
	return s
}

// preflight checks the data directory and briefly binds every address, so that problems are
// reported before anything is started or written.
func preflight(ctx context.Context, cfg configs.Config) error {
	id := identityAtStart(cfg)
	if err := datadir.Check(cfg.Node.DataDir, id); err != nil {
		return configError(err)
	}
	if cfg.Cluster.Join {
		if err := datadir.CheckJoin(cfg.Node.DataDir, id); err != nil {
			return configError(err)
		}
	}
	all, err := sockets(cfg)
	if err != nil {
		return err
	}
	for _, s := range all {
		if err := s.check(ctx, cfg); err != nil {
			return err
		}
	}
	return nil
}

// check returns why the address cannot be bound, and what to do.
func (s socket) check(ctx context.Context, cfg configs.Config) error {
	if err := s.try(ctx); err != nil {
		return s.explain(err, cfg.Origins[s.key])
	}
	return nil
}

// try binds and releases the address. If it is in use, try retries until patience runs out.
func (s socket) try(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	for {
		l, err := net.Listen("tcp", s.bind)
		if err == nil {
			return l.Close()
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (s socket) explain(err error, at configs.Origin) error {
	setting := fmt.Sprintf("%s (%s)", s.key, at)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s is in use by another process: stop that process, or set %s to another address", s.bind, setting)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s is not an address of this machine: correct %s", s.bind, setting)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("this user may not bind %s: use a port from 1024 in %s, or grant CAP_NET_BIND_SERVICE", s.bind, setting)
	default:
		return fmt.Errorf("%s cannot be bound: %s; correct %s", s.bind, bindReason(err), setting)
	}
}

// bindReason returns the cause of a failed bind, without the operation and the address.
func bindReason(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return "no address for " + dns.Name
	}
	return err.Error()
}
