//go:build integration

package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

const (
	partitions     = 2
	segmentBytes   = 64 << 10
	localRetention = 2 * segmentBytes
	// tailBytes is the most that a replica keeps once everything is uploaded. Only whole segments are deleted.
	tailBytes = localRetention + 2*segmentBytes
)

// site is a cluster that uploads and deletes without delay.
type site struct {
	*lab.Cluster
	t *testing.T
}

func newSite(t *testing.T, st store, opts lab.Options) site {
	t.Helper()
	settings := map[string]any{
		"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
		"group.share.heartbeat.interval.ms": 200, "group.share.min.heartbeat.interval.ms": 200,
		"log.segment.bytes": segmentBytes, "log.local.retention.bytes": localRetention, "log.retention.check.interval.ms": 200,
		"remote.log.manager.task.interval.ms": 100, "remote.log.upload.interval.ms": 1000, "remote.log.delete.delay.ms": 500,
	}
	maps.Copy(settings, opts.Kafka)
	opts.Binary, opts.Dir, opts.Backend, opts.Kafka = binary, t.TempDir(), cmp.Or(opts.Backend, "etcd-raft"), settings
	opts.TopicLimits = map[string]any{"checkpoint_interval": "500ms"}
	c, err := lab.New(opts)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(30))
		}
		must.NoError(t, c.Close())
	})
	for _, n := range c.Nodes() {
		useStore(t, n, st)
	}
	return site{c, t}
}

func useStore(t *testing.T, n *lab.Node, st store) {
	must.NoError(t, n.Edit(func(file map[string]any) {
		c := st.config
		file["tiering"] = map[string]any{"url": c.URL, "endpoint": c.Endpoint, "region": c.Region, "credentials_file": c.CredentialsFile}
	}))
}

func (s site) started() site {
	s.t.Helper()
	must.NoError(s.t, s.Start(step(s.t)))
	return s
}

func (s site) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.AlwaysRetryEOF(), kgo.RetryTimeout(time.Minute), kgo.RequestRetries(100))...)
	must.NoError(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// try runs a command of quorate.
func (s site) try(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = []string{"HOME=" + s.Dir, "QUORATE_BOOTSTRAP=" + strings.Join(s.Bootstrap(), ","), "QUORATE_ADMIN=" + s.Node(1).Admin}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v: %w\n%s", args, err, out)
	}
	return string(out), err
}

func (s site) run(args ...string) string {
	s.t.Helper()
	out, err := s.try(step(s.t), args...)
	must.NoError(s.t, err)
	return out
}

// awaitHealth returns the submatches of a pattern, once the output of cluster health has it.
func (s site) awaitHealth(pattern string) (match []string) {
	s.t.Helper()
	await(s.t, "the health report to match "+pattern, func(ctx context.Context) (bool, any) {
		out, _ := s.try(ctx, "cluster", "health") // it need not be healthy
		match = regexp.MustCompile(pattern).FindStringSubmatch(out)
		return match != nil, out
	})
	return match
}

func (s site) alter(topic string, settings ...string) {
	s.t.Helper()
	args := []string{"topic", "alter", topic}
	for _, pair := range settings {
		args = append(args, "--config", pair)
	}
	s.run(args...)
}

func (s site) createTiered(topic string) {
	s.t.Helper()
	must.NoError(s.t, s.CreateTopic(step(s.t), s.Node(1), topic, partitions, int16(min(3, len(s.Nodes()))), map[string]*string{"remote.storage.enable": new("true")}))
}

// onDisk returns the size of a replica's segments.
func onDisk(n *lab.Node, topic string, partition int32) (size int64) {
	names, _ := filepath.Glob(filepath.Join(n.DataDir(), fmt.Sprint(topic, "-", partition), "*.log"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}

// awaitTiered waits until the whole topic is in the store, and the replicas have only its tail.
func (s site) awaitTiered(topic string) (tiers []adminrpc.TieredPartition) {
	s.t.Helper()
	client := s.client()
	await(s.t, "the upload of "+topic, func(ctx context.Context) (bool, any) {
		d, err := adminclient.DescribeTopic(ctx, client, topic)
		if err != nil || d.Tiers == nil || len(d.Tiers.Partitions) < partitions {
			return false, fmt.Sprint(d.Tiers, err)
		}
		tiers = d.Tiers.Partitions
		for i, p := range d.Partitions {
			large := slices.IndexFunc(p.Replicas, func(id int32) bool { return onDisk(s.Node(int(id)), topic, p.Partition) > tailBytes })
			if tiers[i].RemoteEnd != p.End || tiers[i].LocalStart == 0 || large >= 0 {
				return false, fmt.Sprintf("%+v, %+v; the replica at index %d is large", p, tiers[i], large)
			}
		}
		return true, nil
	})
	return tiers
}

func (s site) page(n *lab.Node, path string) string {
	s.t.Helper()
	req, err := http.NewRequestWithContext(step(s.t), http.MethodGet, "http://"+n.Admin+path, nil)
	must.NoError(s.t, err)
	resp, err := http.DefaultClient.Do(req)
	must.NoError(s.t, err)
	body, err := io.ReadAll(resp.Body)
	must.NoError(s.t, errors.Join(err, resp.Body.Close()))
	return string(body)
}

// metric adds up a series over the running nodes.
func (s site) metric(series string) (sum float64) {
	s.t.Helper()
	for _, n := range s.Nodes() {
		if !n.Running() {
			continue
		}
		if _, rest, ok := strings.Cut(s.page(n, "/metrics"), "\n"+series+" "); ok {
			text, _, _ := strings.Cut(rest, "\n")
			value, err := strconv.ParseFloat(text, 64)
			must.NoError(s.t, err)
			sum += value
		}
	}
	return sum
}

// killLeader kills the leader of a partition, and returns a function that brings it back into sync.
func (s site) killLeader(topic string, partition int32) (restart func()) {
	s.t.Helper()
	n, err := s.Leader(step(s.t), s.Node(1), topic, partition)
	must.NoError(s.t, err)
	must.NoError(s.t, n.Kill())
	return func() {
		s.t.Helper()
		must.NoError(s.t, lab.StartNodes(step(s.t), n))
		must.NoError(s.t, s.AwaitPartitions(step(s.t), "all replicas in sync", func(p lab.Partition) bool { return len(p.ISR) == len(p.Replicas) }))
		must.NoError(s.t, s.AwaitSettled(step(s.t), topic))
	}
}
