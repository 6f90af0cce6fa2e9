package restore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

const producer = 7

var ordersID = metadata.UUID{1}

// fakeCluster is a backup, and a cluster that can restore one topic with one partition.
type fakeCluster struct {
	t     *testing.T
	store objectstore.Memory
	at    *repository.Location
	opts  Options

	mu          sync.Mutex
	img         *metadata.Image
	letters     string // the values of the records
	start, end  int64
	held        int64 // bytes
	commits     []int64
	activeGroup string
	idleGroup   string // has an offset in the topic "other"
	movedGroups []string
	space       adminrpc.Space
	spaces      map[int32]adminrpc.Space // of the brokers that differ
	access      *backups.Access          // if it enforces ACLs
	changes     []backups.Change
	// hooks run once, before the request or call with their name. A result other than 0 is the error code of a call or a produce.
	hooks map[string]func() int16
}

// withCluster runs a subtest on a fake clock, with one broker and an empty backup.
func withCluster(t *testing.T, name string, f func(*testing.T, *fakeCluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &fakeCluster{t: t, img: imageOf(t), hooks: map[string]func() int16{}}
			var err error
			c.at, err = repository.Open(t.Context(), &c.store)
			must.NoError(t, err, c.at.Claim(t.Context(), "", ""))
			f(t, c)
		})
	})
}

// imageOf returns a cluster with broker 1 and the records.
func imageOf(t *testing.T, records ...metadata.Record) *metadata.Image {
	d := metadata.NewDelta(metadata.Empty())
	first := []metadata.Record{metadata.ClusterRecord{ID: "here"}, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.RegisterBrokerRecord{ID: 1, Epoch: 1}}
	must.NoError(t, d.ReplayAll(first), d.ReplayAll(records))
	return d.Snapshot()
}

func snapshotOf(t *testing.T, img *metadata.Image) []byte {
	var snapshot bytes.Buffer
	if err := img.WriteSnapshot(&snapshot); err != nil {
		t.Error(err)
	}
	return snapshot.Bytes()
}

func topicRecords(name string, id metadata.UUID) []metadata.Record {
	return []metadata.Record{metadata.TopicRecord{Name: name, ID: id}, metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}}
}

func topicSetting(topic, name, value string) metadata.Record {
	return metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, topic), Name: name, Value: &value}
}

// settingsOf parses "name=value name=value".
func settingsOf(text string) map[string]string {
	all := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		all[name] = value
	}
	return all
}

// writtenAt returns the timestamp of the record at an offset. Offset 0 is 100 ms old when the fake clock starts.
func writtenAt(offset int64) time.Time {
	return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(offset-100) * time.Millisecond)
}

// savedTopic stores a chunk with one batch for each word, and one record for each letter. Capitals belong to a transaction.
func (c *fakeCluster) savedTopic(name string, id int, words string) *repository.Topic {
	topic := &repository.Topic{Name: name, ID: fmt.Sprintf("%032x", id), Replicas: 1}
	chain := repository.Chain{Folder: topic.Folder(0)}
	for word := range strings.FieldsSeq(words) {
		builder, end := record.NewBuilder(), chain.End
		if word == strings.ToUpper(word) {
			builder.SetProducer(producer, 0, 0)
			builder.SetTransactional()
		}
		for _, letter := range []byte(word) {
			builder.Add(writtenAt(end).UnixMilli(), nil, []byte{letter})
			end++
		}
		b := record.Batch(builder.Bytes())
		b.SetBaseOffset(chain.End)
		var err error
		chain, err = c.at.Extend(c.t.Context(), chain, func() (block []byte, _ int64) {
			block, b = b, nil
			return block, end
		})
		must.NoError(c.t, err)
	}
	topic.Partitions = []repository.Partition{{Chain: chain}}
	return topic
}

// newPoint returns an unsaved point with the topic "orders".
func (c *fakeCluster) newPoint(words string) *repository.Point {
	return &repository.Point{Complete: true, Time: time.Now(), Topics: []*repository.Topic{c.savedTopic("orders", 1, words)}, Metadata: snapshotOf(c.t, imageOf(c.t))}
}

func (c *fakeCluster) save(p *repository.Point) {
	must.NoError(c.t, c.at.Locked(c.t.Context(), nil, func(ctx context.Context, lock *repository.Lock) error { return c.at.Save(ctx, lock, p) }))
}

func (c *fakeCluster) remote() *clusterclient.Cluster {
	return &clusterclient.Cluster{Conn: c, Patience: time.Second, LongPatience: time.Second, Meter: &clusterclient.Meter{}}
}

func (c *fakeCluster) run() (Result, error) { return Run(c.t.Context(), c.remote(), c.at, c.opts) }

// wantTopic compares the restored topic with "NAME START-END LETTERS [COMMITTED OFFSETS]", followed by "read-only" if it is.
func (c *fakeCluster) wantTopic(want string) {
	c.t.Helper()
	got := ""
	for t := range c.img.Topics() {
		if t.ID == ordersID {
			got = fmt.Sprintf("%s %d-%d %s %v", t.Name, c.start, c.end, c.letters, c.commits)
		}
	}
	if c.img.IsRestoring(ordersID) {
		got += " read-only"
	}
	if got != want {
		c.t.Errorf("the cluster has %q, want %q", got, want)
	}
}

func (c *fakeCluster) apply(records ...metadata.Record) {
	d := metadata.NewDelta(c.img)
	if err := d.ReplayAll(records); err != nil {
		c.t.Error(err)
	}
	c.img = d.Snapshot()
}

func (c *fakeCluster) Close() {}

func (c *fakeCluster) Request(_ context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch req := req.(type) {
	case *kmsg.DescribeLogDirsRequest:
		name, args := adminrpc.Requested(req)
		if name == "" {
			held := kmsg.DescribeLogDirsResponseDirTopic{Topic: req.Topics[0].Topic, Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: c.held}}}
			return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{held}}}}, nil
		}
		if code := c.runHook(name); code != 0 {
			return adminrpc.Response(code, nil), nil
		}
		result, failed := c.call(broker, name, args)
		body, err := json.Marshal(result)
		return adminrpc.Response(0, body), cmp.Or(failed, err)
	case *kmsg.MetadataRequest:
		resp := &kmsg.MetadataResponse{ClusterID: new("here"), Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}}}
		for t := range c.img.Topics() {
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: &t.Name, TopicID: t.ID, Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}}})
		}
		return resp, nil
	case *kmsg.ListOffsetsRequest:
		offset := c.end
		if req.Topics[0].Partitions[0].Timestamp == -2 {
			offset = c.start
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: req.Topics[0].Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}}}}, nil
	case *kmsg.ProduceRequest:
		if broker != 1 || len(req.Topics[0].Partitions[0].Records) == 0 {
			return nil, kerr.InvalidRequest
		}
		answer := kmsg.ProduceResponseTopicPartition{ErrorCode: c.runHook("Produce"), ErrorMessage: new("the broker's reason")}
		c.append(req.Topics[0].Partitions[0].Records) // even with an error, as if an earlier attempt had arrived
		return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{answer}}}}, nil
	case *kmsg.ListGroupsRequest:
		return &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: c.activeGroup, GroupState: "Stable"}, {Group: c.idleGroup, GroupState: "Empty"}}}, nil
	case *kmsg.OffsetFetchRequest:
		other := kmsg.OffsetFetchResponseGroupTopic{Topic: "other", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}}
		return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: c.idleGroup, Topics: []kmsg.OffsetFetchResponseGroupTopic{other}}}}, nil
	}
	return nil, kerr.UnsupportedVersion
}

func (c *fakeCluster) runHook(name string) int16 {
	hook := c.hooks[name]
	if hook == nil {
		return 0
	}
	delete(c.hooks, name)
	return hook()
}

func (c *fakeCluster) append(batches []byte) {
	letters := []byte(c.letters)
	for b := range record.Split(batches) {
		if b.BaseOffset() != c.end || !c.img.IsRestoring(ordersID) {
			c.t.Errorf("got offset %d for a log that ends at %d, or is writable", b.BaseOffset(), c.end)
		}
		for r := range b.Records(record.DefaultDecompressLimits()) {
			letters = append(letters, r.Value...)
		}
		c.end = b.LastOffset() + 1
	}
	c.letters = string(letters)
}

func (c *fakeCluster) call(broker int32, name string, args []byte) (any, error) {
	switch name {
	case string(backups.Describe):
		state := backups.Cluster{Broker: 1, Snapshot: snapshotOf(c.t, c.img)}
		if c.access != nil {
			state.EnforcesACLs, state.Access = true, *c.access
		}
		return state, nil
	case string(adminrpc.Describe):
		if space, differs := c.spaces[broker]; differs {
			return adminrpc.Report{Broker: broker, Space: space}, nil
		}
		return adminrpc.Report{Broker: broker, Space: c.space}, nil
	case string(backups.Settle):
		var start backups.Position
		err := json.Unmarshal(args, &start)
		if c.end >= start.Offset {
			c.start = start.Offset
		}
		return c.end, err
	case string(backups.Commit):
		var groups []backups.Group
		err := json.Unmarshal(args, &groups)
		for _, g := range groups {
			if !slices.Contains(c.movedGroups, g.Name) {
				c.commits = append(c.commits, g.Offsets[0].Offset)
			}
		}
		return c.movedGroups, err
	}
	var change backups.Change
	if err := json.Unmarshal(args, &change); err != nil {
		return nil, err
	}
	return nil, c.change(change)
}

func (c *fakeCluster) change(change backups.Change) error {
	if c.changes = append(c.changes, change); change.DryRun {
		return nil
	}
	for _, encoded := range change.Add {
		records, err := metadata.DecodeRecords(encoded)
		if err != nil {
			return err
		}
		c.apply(records...)
	}
	how := metadata.MirrorTopic{TopicID: ordersID, Source: metadata.RestoreSource}
	origin, restoring := c.img.RestoreOrigin(ordersID)
	if len(change.Begin) > 0 && !restoring {
		t := change.Begin[0]
		how.Settings = []string{t.Origin}
		c.apply(metadata.MirrorRecord{Source: metadata.RestoreSource})
		c.apply(append(topicRecords(t.Name, ordersID), metadata.MirrorTopicRecord{MirrorTopic: how})...)
		for name, value := range t.Settings {
			c.apply(topicSetting(t.Name, name, value))
		}
	}
	if len(change.Finish) > 0 {
		c.apply(metadata.MirrorTopicRecord{MirrorTopic: how, Remove: true}, metadata.MirrorMarkRecord{MirrorMark: metadata.RestoredMark(ordersID, origin)})
	}
	return nil
}

// wantError checks that err contains text, or is nil if text is empty.
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// wantLine checks that one of lines contains text, or that there are none if text is empty.
func wantLine(t *testing.T, lines []string, text string) {
	t.Helper()
	if (len(lines) == 0) != (text == "") || !strings.Contains(strings.Join(lines, "\n"), text) {
		t.Errorf("got %q, want %q", lines, text)
	}
}
