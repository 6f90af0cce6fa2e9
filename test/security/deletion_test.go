//go:build integration

package security

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// socket is a connection on which a client has logged in. Unlike the client, it never reconnects.
type socket struct {
	net.Conn
	name string
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (s *socket) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	s.Conn = conn
}

func (c *cluster) logIn(t *testing.T, address, mechanism, dir string) *socket {
	t.Helper()
	s := &socket{name: fmt.Sprint(dir, " at ", address, " with ", mechanism)}
	client := c.connect(t, address, mechanism, c.file(dir), kgo.WithHooks(s), kgo.ConnIdleTimeout(15*time.Minute))
	_, err := client.SeedBrokers()[0].Request(step(t), kmsg.NewPtrMetadataRequest())
	must.NoError(t, err)
	return s
}

func (s *socket) send(t *testing.T, req kmsg.Request) {
	t.Helper()
	must.NoError(t, s.SetDeadline(time.Now().Add(lab.Slack*time.Minute)))
	if _, err := s.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
}

func (s *socket) wantOpen(t *testing.T) {
	t.Helper()
	s.send(t, &kmsg.MetadataRequest{Version: 1})
	size := make([]byte, 4)
	_, err := io.ReadFull(s, size)
	if err == nil {
		_, err = io.CopyN(io.Discard, s, int64((&kbin.Reader{Src: size}).Int32()))
	}
	if err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
}

// awaitRecords sends a fetch for the partition of orders that a node leads. It is not answered before the test ends.
func (c *cluster) awaitRecords(t *testing.T, s *socket, n *lab.Node) {
	t.Helper()
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	resp, err := req.RequestWith(step(t), c.connect(t, n.Client, "PLAIN", c.file("right/admin")))
	must.NoError(t, err)
	topic := kmsg.FetchRequestTopic{Topic: "orders"}
	for _, p := range resp.Topics[0].Partitions {
		if int(p.Leader) == n.ID {
			topic.Partitions = append(topic.Partitions, kmsg.FetchRequestTopicPartition{Partition: p.Partition, PartitionMaxBytes: 1 << 20})
		}
	}
	s.send(t, &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: math.MaxInt32, MinBytes: 1, MaxBytes: 1 << 20, Topics: []kmsg.FetchRequestTopic{topic}})
}

// A new password leaves the connections open. The deletion closes them, although the user is created again.
func TestDeletedUserIsDisconnected(t *testing.T) {
	const old, changed = "right/alice", "wrong/alice"
	c := startCluster(t, backends[0], 0)
	c.admin(t, "acl", "add", "--user", "alice", "--operation", "read", "--topic", "orders")
	c.admin(t, "acl", "add", "--user", "alice", "--operation", "alter", "--cluster")
	var closing, staying []*socket
	fetching := map[*lab.Node]*socket{}
	for i, n := range c.Nodes() {
		for _, mechanism := range mechanisms[:3] {
			closing = append(closing, c.logIn(t, n.Client, mechanism, old))
		}
		fetching[n] = c.logIn(t, n.Client, mechanisms[i], old)
		staying = append(staying, c.logIn(t, n.Client, "OAUTHBEARER", old), c.logIn(t, c.mutual[i], byCertificate, old), c.logIn(t, n.Client, "PLAIN", "right/admin"))
	}

	c.admin(t, "user", "passwd", "alice", "--new-password-file", c.file(changed+"/password"))
	c.awaitPassword(t, changed)
	for _, s := range closing {
		s.wantOpen(t)
	}
	for n, s := range fetching {
		c.awaitRecords(t, s, n)
		closing = append(closing, s)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.Node(2).Admin+"/debug/pprof/trace?seconds=110", http.NoBody)
	must.NoError(t, err)
	req.SetBasicAuth("alice", strings.TrimSpace(read(t, c.file(changed+"/password"))))
	trace, err := http.DefaultClient.Do(req)
	must.NoError(t, err)
	defer trace.Body.Close()

	c.admin(t, "user", "delete", "alice")
	c.admin(t, "user", "create", "alice", "--new-password-file", c.file(old+"/password"))
	c.awaitPassword(t, old)
	must.NoError(t, produce(step(t), c.connect(t, c.Node(1).Client, "PLAIN", c.file(old)), "later"))
	for _, s := range closing {
		if got, err := io.ReadAll(s); errors.Is(err, os.ErrDeadlineExceeded) || bytes.Contains(got, []byte("later")) {
			t.Fatalf("%s has read %q: %v", s.name, got, err)
		}
	}
	if _, err := io.Copy(io.Discard, trace.Body); trace.StatusCode != http.StatusOK || err == nil {
		t.Errorf("the trace ended with %s and the error %v, want a broken download", trace.Status, err)
	}
	for _, s := range staying {
		s.wantOpen(t)
	}
}
