//go:build integration && linux

package network

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/nameserver"
)

// lookupDelay is what a look-up takes if the first server in resolv.conf is dead.
const lookupDelay = 5 * time.Second

// The nodes know each other by name, and the controller crashes. The other two serve while the name server is slow or
// dead, and keep their plugins. The third returns while it is slow.
//
//test:long
func TestNameServer(t *testing.T) {
	onEachBackend(t, func(t *testing.T, backend string) {
		var server *nameserver.Server
		s := newScene(t, backend, func(lan *LAN, opts *lab.Options) { server = useNames(t, lan, opts) })
		// The dead server comes first, while the followers have never had to dial each other.
		for _, fault := range []struct {
			name            string
			crash, comeback time.Duration
		}{{"dead", nameserver.Never, 0}, {"slow", lookupDelay, lookupDelay}} {
			ctx := within(t, time.Minute)
			controller, err := s.brokers.Controller(ctx)
			must.NoError(t, err)
			victim := s.cluster.Node(controller)
			samePlugins := s.watchPlugins(t, victim)
			server.Delay(fault.crash)
			must.NoError(t, victim.Kill())
			must.NoError(t, s.brokers.CreateTopic(ctx, fault.name, 2, nil))
			must.NoError(t, s.awaitProgress(ctx))
			t.Logf("with a %s name server, the slowest acknowledgements: %s", fault.name, s.slowest())

			server.Delay(fault.comeback)
			s.restart(ctx, t, victim)
			s.awaitWhole(ctx, t)
			samePlugins()
		}
		s.finish(t)
	})
}

func (s *scene) restart(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	must.NoError(t, s.lan.Launch(n, func(*fsyncpause.Gate) (int, error) { // a gate serves only one process
		err := n.Start()
		return n.PID(), err
	}))
	must.NoError(t, n.AwaitReady(ctx))
}

// useNames makes the nodes reach each other by names, which only the returned server knows. Clients keep to addresses.
// Each node gets a mount namespace with its own resolv.conf, so the machine's file is neither used nor changed.
func useNames(t *testing.T, lan *LAN, opts *lab.Options) *nameserver.Server {
	server := nameserver.Start(t, net.JoinHostPort(lan.SiteAddress(), "53"))
	var pairs []string
	for id, address := range opts.Hosts {
		name := fmt.Sprintf("node%d.quorate.test", id)
		server.Set(name, address)
		pairs = append(pairs, address+":", name+":")
	}
	byName := strings.NewReplacer(pairs...).Replace
	opts.Amend = func(n *lab.Node, file map[string]any) {
		cluster, consensus := file["cluster"].(map[string]any), file["consensus"].(map[string]any)
		cluster["advertise"] = byName(n.Broker)
		consensus["peer"].(map[string]any)["advertise"] = byName(n.Raft)
		for _, section := range []map[string]any{cluster, consensus} {
			peers := section["peers"].(map[int]string)
			for id, address := range peers {
				peers[id] = byName(address)
			}
		}
	}

	dir := t.TempDir()
	conf, script := filepath.Join(dir, "resolv.conf"), filepath.Join(dir, "quorate")
	must.NoError(t, os.WriteFile(conf, fmt.Appendf(nil, "nameserver %s\noptions timeout:10 attempts:1\n", lan.SiteAddress()), 0o644))
	const launch = `#!/bin/sh
exec unshare --mount --propagation private sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' %q %q "$@"
`
	must.NoError(t, os.WriteFile(script, fmt.Appendf(nil, launch, conf, binary), 0o755))
	opts.Binary = script
	return server
}
