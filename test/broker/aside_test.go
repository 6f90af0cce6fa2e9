package broker_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

func TestAsideFollowsACLs(t *testing.T) {
	b := startSecured(t)
	dirs, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(b.ctx, b.root)
	must.NoError(t, err)
	const name = "orders-0.0123456789abcdef-aside"
	dir := filepath.Join(dirs.Dirs[0].Dir, name)
	must.NoError(t, errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), nil, 0o600)))

	cluster := func(o acl.Operation) acl.Binding { return rule(acl.Allow, o, acl.Cluster, acl.TheCluster.Name) }
	topic := func(o acl.Operation) acl.Binding { return rule(acl.Allow, o, acl.Topic, "orders") }
	noCluster, noTopic := kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed
	alice := b.as(t, "alice").SeedBrokers()[0]
	for _, tt := range []struct {
		rules              []acl.Binding
		list, read, remove error
	}{
		{[]acl.Binding{topic(acl.Read), topic(acl.Delete)}, noCluster, noCluster, noCluster},
		{[]acl.Binding{cluster(acl.Describe), topic(acl.Read), topic(acl.Delete)}, nil, noCluster, noCluster},
		{[]acl.Binding{cluster(acl.Alter), topic(acl.Read)}, nil, nil, noTopic},
		{[]acl.Binding{cluster(acl.Alter), topic(acl.Delete)}, nil, noTopic, nil},
	} {
		b.setACLs(t, tt.rules...)
		_, list := adminrpc.ListAside.Do(b.ctx, alice, "")
		_, read := adminrpc.ReadAside.Do(b.ctx, alice, adminrpc.Cursor{Name: name})
		_, remove := adminrpc.RemoveAside.Do(b.ctx, alice, name)
		if !errors.Is(list, tt.list) || !errors.Is(read, tt.read) || !errors.Is(remove, tt.remove) {
			t.Errorf("with %v: list: %v; read: %v; remove: %v", tt.rules, list, read, remove)
		}
		if _, err := os.Stat(dir); (err == nil) != (tt.remove != nil) {
			t.Fatalf("with %v: the entry afterwards: %v", tt.rules, err)
		}
	}
}

func TestConsoleShowsWhatLiesAside(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(cfg *broker.Config) {
		dir := filepath.Join(cfg.DataDir, "orders-0.0123456789abcdef-aside")
		must.NoError(t, errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "file"), make([]byte, 2048), 0o600)))
	})
	w.logIn("secret")
	w.want(http.StatusOK, "has set aside 2 KiB of orders-0", "GET /", nil)
}
