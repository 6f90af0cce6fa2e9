package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/datadir"
)

func TestSecurityIsNotLostByAccident(t *testing.T) {
	type change = func(*configs.Config)
	setting := func(name, value string) change { return func(c *configs.Config) { c.Kafka[name] = value } }
	var (
		passwords    = func(c *configs.Config) { c.Listeners[0].SASL = []string{"PLAIN"} }
		certificates = func(c *configs.Config) {
			c.Listeners[0].TLS = configs.ListenerTLS{Cert: "c", Key: "k", ClientAuth: "require"}
		}
		second  = func(c *configs.Config) { c.Listeners = append(c.Listeners, configs.Listener{}) }
		peerTLS = func(c *configs.Config) { c.Cluster.TLS = configs.PeerTLS{CA: "a", Cert: "c", Key: "k"} }
		peers   = func(c *configs.Config) { c.Cluster.Join = true }
		acls    = setting("authorizer.enable", "true")
	)
	start := func(changes []change) *Node {
		n := &Node{cfg: configs.Default(), log: slog.New(slog.DiscardHandler)}
		for _, apply := range changes {
			apply(&n.cfg)
		}
		return n
	}
	for _, tt := range []struct {
		name          string
		before, after []change
		lost          string
	}{
		{"the same", []change{passwords, acls, peerTLS}, []change{passwords, acls, peerTLS}, ""},
		{"more", nil, []change{passwords, acls, peerTLS}, ""},
		{"other logins", []change{passwords}, []change{certificates}, ""},
		{"no passwords", []change{passwords}, nil, "logins"},
		{"no certificates", []change{certificates}, nil, "logins"},
		{"no TLS between nodes", []change{peerTLS}, nil, "TLS between nodes"},
		{"no ACLs", []change{passwords, acls}, []change{passwords}, "ACLs"},
		{"ACLs that the other nodes uphold", []change{passwords, acls, peers}, []change{passwords, peers}, ""},
		{"an open listener", []change{passwords}, []change{passwords, second}, "clients without a login"},
		{"an open listener under ACLs", []change{passwords, acls}, []change{passwords, acls, second}, ""},
		{"an anonymous super user", []change{passwords, acls, second}, []change{passwords, acls, second, setting("super.users", "User:ANONYMOUS")}, "clients without a login"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := &datadir.Dir{Path: t.TempDir()}
			start(tt.before).recordGuards(dir)
			next := start(tt.after)
			err := next.checkGuards(dir)
			if (err != nil) != (tt.lost != "") || err != nil && !strings.Contains(err.Error(), tt.lost) {
				t.Fatalf("got %v, want the loss of %q", err, tt.lost)
			}
			next.recordGuards(dir)
			if err := next.checkGuards(dir); err != nil {
				t.Errorf("after the node has served with these settings: %v", err)
			}
		})
	}
}
