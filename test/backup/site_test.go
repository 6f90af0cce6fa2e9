//go:build integration

package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/create"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
)

var binary string

func TestMain(m *testing.M) { executable.Main(&binary, m.Run) }

// step returns the context for one step of a test.
func step(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*40*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// await repeats f until it succeeds.
func await(t *testing.T, what string, f func(context.Context) error) {
	t.Helper()
	for ctx := step(t); ; {
		err := f(ctx)
		if err == nil {
			return
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			t.Fatalf("waited in vain for %s: %v", what, err)
		}
	}
}

func unless(ok bool, seen ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf("saw %v", seen)
}

// site is a cluster that compacts and deletes without delay, and the location of its backup.
type site struct {
	*lab.Cluster
	t     *testing.T
	kafka *kgo.Client
	safe  string
	flags []string // of the location
}

func newSite(t *testing.T, opts lab.Options) *site {
	t.Helper()
	all := map[string]any{
		"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
		"log.retention.check.interval.ms": 200, "log.cleaner.backoff.ms": 200, "auto.create.topics.enable": false, "wal.segment.bytes": 4 << 20,
	}
	maps.Copy(all, opts.Kafka)
	opts.Binary, opts.Dir, opts.Backend, opts.Nodes, opts.Kafka = binary, t.TempDir(), cmp.Or(opts.Backend, "solo"), max(opts.Nodes, 1), all
	c, err := lab.New(opts)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(8))
		}
		must.NoError(t, c.Close())
	})
	must.NoError(t, c.Start(step(t)))
	s := &site{Cluster: c, t: t, safe: filepath.Join(t.TempDir(), "safe")}
	s.kafka = s.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	await(t, "the first login", s.kafka.Ping)
	s.run("cluster health --wait --timeout 1m")
	return s
}

// successor starts another cluster with the same location.
func (s *site) successor(opts lab.Options) *site {
	next := newSite(s.t, opts)
	next.safe, next.flags = s.safe, s.flags
	return next
}

func (s *site) client(opts ...kgo.Opt) *kgo.Client {
	client, err := lab.ClientWith(slices.Concat(s.Login.Kafka, []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(100)}, opts), s.Bootstrap()...)
	must.NoError(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// command returns a command of quorate. In line, SAFE stands for the location.
func (s *site) command(line string) *exec.Cmd {
	args := strings.Fields(line)
	if i := slices.Index(args, "SAFE"); i >= 0 {
		args = slices.Concat(args[:i], []string{s.safe}, s.flags, args[i+1:])
	}
	cmd := exec.CommandContext(step(s.t), binary, args...)
	cmd.Env = append([]string{"HOME=" + s.Dir, "QUORATE_BOOTSTRAP=" + strings.Join(s.Bootstrap(), ",")}, s.Login.Env...)
	return cmd
}

// exits runs a command, whose output must match the patterns.
func (s *site) exits(code int, line string, patterns ...string) string {
	s.t.Helper()
	cmd := s.command(line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		s.t.Fatalf("%s: %v, want exit code %d\n%s", line, err, code, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).Match(out) {
			s.t.Fatalf("%s: no match for %q in\n%s", line, pattern, out)
		}
	}
	return string(out)
}

func (s *site) run(line string, patterns ...string) string {
	s.t.Helper()
	return s.exits(0, line, patterns...)
}

// backUp returns the id of a new point.
func (s *site) backUp(patterns ...string) string {
	s.t.Helper()
	return regexp.MustCompile(`created point (\S+)`).FindStringSubmatch(s.run("backup create SAFE", patterns...))[1]
}

// backUpMoved follows the advice for a cluster that looks like a copy.
func (s *site) backUpMoved(patterns ...string) {
	s.t.Helper()
	flag := regexp.MustCompile(`--moved-after \S+`).FindString(s.exits(1, "backup create SAFE", "a location has only one writer"))
	s.run("backup create SAFE "+flag, patterns...)
}

// produce writes KEY=VALUE records to partition 0, each in its own batch. A bare key is a tombstone.
func (s *site) produce(topic string, pairs ...string) {
	s.t.Helper()
	for _, pair := range pairs {
		key, value, hasValue := strings.Cut(pair, "=")
		r := &kgo.Record{Topic: topic, Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		must.NoError(s.t, s.kafka.ProduceSync(step(s.t), r).FirstErr())
	}
}

// produceBatch writes records as one compressed batch.
func (s *site) produceBatch(records ...*kgo.Record) {
	s.t.Helper()
	client := s.client(kgo.ManualFlushing())
	for _, r := range records {
		client.Produce(step(s.t), r, nil)
	}
	must.NoError(s.t, client.Flush(step(s.t)))
}

// fill writes so many kilobytes to each partition.
func (s *site) fill(topic string, partitions int32, kilobytes int) {
	s.t.Helper()
	var all []*kgo.Record
	for n := range kilobytes {
		for p := range partitions {
			all = append(all, &kgo.Record{
				Topic: topic, Partition: p, Key: fmt.Append(nil, n), Value: bytes.Repeat([]byte(rand.Text()), 40), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{byte(n)}}},
			})
		}
	}
	for some := range slices.Chunk(all, 50) {
		must.NoError(s.t, s.kafka.ProduceSync(step(s.t), some...).FirstErr())
	}
}

// read returns a topic's committed records, as franz-go selects them.
func (s *site) read(topic string) (all []*kgo.Record) {
	s.t.Helper()
	reader := source.NewClient(clusterclient.NewConn(s.kafka))
	await(s.t, "the records of "+topic, func(ctx context.Context) error {
		layout, err := reader.Layout(ctx, []string{topic})
		partitions := layout.Topics[topic].Partitions
		starts, ends := reader.Offsets(ctx, partitions, source.Start), reader.Offsets(ctx, partitions, source.Stable)
		all = nil
		for _, p := range partitions {
			for offset := starts[p.Key].Offset; offset < ends[p.Key].Offset; {
				answer, err := reader.Read(ctx, source.Want{Partition: p, Offset: offset, MaxBytes: 4 << 20})
				if err != nil {
					return err
				}
				got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted(), Topic: topic, Partition: p.Number}, answer, kgo.DefaultDecompressor(), nil)
				if got.Err != nil {
					return got.Err
				}
				all, offset = append(all, got.Records...), next
			}
		}
		return cmp.Or(err, layout.Topics[topic].Err, source.AnyError(starts), source.AnyError(ends))
	})
	return all
}

// pairs returns a topic's records as OFFSET:KEY=VALUE, without the keys that begin with "fill".
func (s *site) pairs(topic string) string {
	s.t.Helper()
	var all []string
	for _, r := range s.read(topic) {
		if !bytes.HasPrefix(r.Key, []byte("fill")) {
			all = append(all, fmt.Sprintf("%d:%s=%s", r.Offset, r.Key, r.Value))
		}
	}
	return strings.Join(all, " ")
}

func (s *site) wantPairs(topic, want string) {
	s.t.Helper()
	if got := s.pairs(topic); got != want {
		s.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

func (s *site) wantRecords(topic string, want []*kgo.Record) {
	s.t.Helper()
	text := func(r *kgo.Record) string {
		return fmt.Sprintf("%d %d %v %q %v %s", r.Partition, r.Offset, r.Timestamp, r.Key, r.Headers, r.Value)
	}
	if got := s.read(topic); len(want) == 0 || !slices.EqualFunc(got, want, func(a, b *kgo.Record) bool { return text(a) == text(b) }) {
		s.t.Fatalf("the %d records of %s are not the %d original ones", len(got), topic, len(want))
	}
}

func (s *site) commit(group, topic string, offset int64) {
	s.t.Helper()
	await(s.t, "a commit", func(ctx context.Context) error {
		return s.freshAdmin().CommitAllOffsets(ctx, group, kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "note"}}})
	})
}

// freshAdmin returns an admin client that remembers no deleted topic's id.
func (s *site) freshAdmin() *kadm.Client {
	return kadm.NewClient(s.client(clusterclient.ClientOptions()...))
}

func (s *site) committed(group string) (all kadm.OffsetResponses) {
	s.t.Helper()
	admin := s.freshAdmin()
	defer admin.Close()
	await(s.t, "the offsets of "+group, func(ctx context.Context) (err error) {
		all, err = admin.FetchOffsets(ctx, group)
		return cmp.Or(err, all.Error())
	})
	return all
}

func (s *site) wantCommitted(group, topic string, want int64) {
	s.t.Helper()
	if got := s.committed(group)[topic][0]; got.At != want || got.Metadata != "note" {
		s.t.Fatalf("group %s has %+v in %s, want offset %d", group, got, topic, want)
	}
}

func (s *site) objects(pattern string) []string {
	names, err := filepath.Glob(filepath.Join(s.safe, pattern))
	must.NoError(s.t, err)
	return names
}

// intercepted is a connection whose hook sees each request first, and may answer it. call is the name of a adminrpc.Call.
type intercepted struct {
	source.Conn
	hook func(call string, req kmsg.Request) kmsg.Response
}

func (c intercepted) Request(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	call := ""
	if logDirs, ok := req.(*kmsg.DescribeLogDirsRequest); ok {
		call, _ = adminrpc.Requested(logDirs)
	}
	if resp := c.hook(call, req); resp != nil {
		return resp, nil
	}
	return c.Conn.Request(ctx, broker, req)
}

func (s *site) inProcess(hook func(string, kmsg.Request) kmsg.Response) (*clusterclient.Cluster, *repository.Location) {
	must.NoError(s.t, os.MkdirAll(s.safe, 0o700))
	at, err := repository.Open(step(s.t), objectstore.Dir(s.safe))
	must.NoError(s.t, err)
	conn := intercepted{clusterclient.NewConn(s.client(clusterclient.ClientOptions()...)), hook}
	return &clusterclient.Cluster{Conn: conn, Patience: time.Minute, LongPatience: time.Minute, Meter: &clusterclient.Meter{}}, at
}

func (s *site) backUpWith(hook func(string, kmsg.Request) kmsg.Response) create.Result {
	s.t.Helper()
	cluster, at := s.inProcess(hook)
	defer cluster.Conn.Close()
	result, err := create.Run(step(s.t), cluster, at, create.Options{})
	must.NoError(s.t, err)
	return result
}

// backUpAroundCut calls before between the bulk and the first cut, and after once that has its ends.
func (s *site) backUpAroundCut(before, after func()) create.Result {
	s.t.Helper()
	var states atomic.Int32
	var once sync.Once
	return s.backUpWith(func(call string, req kmsg.Request) kmsg.Response {
		if call == string(backups.Describe) && states.Add(1) == 2 {
			before()
		}
		if confirm, ok := req.(*kmsg.MetadataRequest); ok && confirm.Topics == nil {
			once.Do(after)
		}
		return nil
	})
}
