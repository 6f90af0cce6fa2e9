package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// script is a Conn that gives each response once, to the first request of its kind. Other requests fail with io.EOF.
type script struct {
	responses []kmsg.Response
	requests  []kmsg.Request
}

func (s *script) Close() {}

func (s *script) Request(_ context.Context, _ int32, req kmsg.Request) (kmsg.Response, error) {
	s.requests = append(s.requests, req)
	for i, resp := range s.responses {
		if resp != nil && resp.Key() == req.Key() {
			s.responses[i] = nil
			return resp, nil
		}
	}
	return nil, io.EOF
}

func answering(responses ...kmsg.Response) *Client { return NewClient(&script{responses: responses}) }

var orders = Partition{Topic: "orders", TopicID: metadata.UUID{1}}

// wantResult checks that err contains fail. If fail is empty, err must be nil, and got must print as want.
func wantResult(t *testing.T, name string, got any, err error, want, fail string) {
	t.Helper()
	if (err == nil) != (fail == "") || !strings.Contains(fmt.Sprint(err), fail) || err == nil && fmt.Sprint(got) != want {
		t.Errorf("%s: got %v and the error %v, want %s and %q", name, got, err, want, fail)
	}
}

func TestOpen(t *testing.T) {
	sources := map[string]Config{
		"good":   {Connect: func() (Conn, error) { return &script{}, nil }},
		"broken": {Connect: func() (Conn, error) { return nil, io.EOF }},
	}
	for name, fail := range map[string]string{"good": "", "broken": "connect to source broken", "unknown": "add mirror/sources/unknown"} {
		client, err := Open(sources, name, 1)
		wantResult(t, name, client != nil, err, "true", fail)
	}
}

func TestLayout(t *testing.T) {
	brokers, topics := []kmsg.MetadataResponseBroker{{}}, []kmsg.MetadataResponseTopic{{Topic: new("orders")}, {}}
	for name, tt := range map[string]struct {
		resp kmsg.Response
		fail string
	}{
		"complete":            {&kmsg.MetadataResponse{ClusterID: new("old"), Brokers: brokers, Topics: topics}, ""},
		"a starting broker":   {&kmsg.MetadataResponse{ClusterID: new("old")}, "no metadata yet"},
		"no cluster id":       {&kmsg.MetadataResponse{Brokers: brokers}, "cluster id"},
		"a broken connection": {nil, "Metadata at the source: EOF"},
	} {
		got, err := answering(tt.resp).Layout(t.Context(), nil)
		wantResult(t, name, slices.Collect(maps.Keys(got.Topics)), err, "[orders]", tt.fail)
	}
}

func TestTopicAccess(t *testing.T) {
	for name, tt := range map[string]struct {
		code               int16
		operations         int32
		absent, unreadable bool
	}{
		"readable":                {operations: 1 << kmsg.ACLOperationRead},
		"only describable":        {operations: 1 << kmsg.ACLOperationDescribe, unreadable: true},
		"operations not reported": {operations: math.MinInt32},
		"unknown":                 {code: kerr.UnknownTopicOrPartition.Code, absent: true},
		"hidden":                  {code: kerr.TopicAuthorizationFailed.Code, absent: true},
		"without a leader":        {code: kerr.LeaderNotAvailable.Code},
	} {
		got := topicOf(kmsg.MetadataResponseTopic{Topic: new("orders"), ErrorCode: tt.code, AuthorizedOperations: tt.operations})
		if got.IsAbsent() != tt.absent || got.Unreadable != tt.unreadable {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestTopicPartitions(t *testing.T) {
	for name, tt := range map[string]struct {
		numbers []int32 // the first has leader 1 and one replica, the second leader 2 and two
		want    string
	}{
		"out of order": {[]int32{1, 0}, "leaders 2 and 1, 1 replicas"},
		"too high":     {[]int32{2, 0}, "leaders 2 and -1, 2 replicas"},
		"negative":     {[]int32{-1, 1}, "leaders -1 and 2, 2 replicas"},
	} {
		in := kmsg.MetadataResponseTopic{Topic: new("orders")}
		for i, n := range tt.numbers {
			in.Partitions = append(in.Partitions, kmsg.MetadataResponseTopicPartition{Partition: n, Leader: int32(i + 1), Replicas: make([]int32, i+1)})
		}
		got := topicOf(in)
		wantResult(t, name, fmt.Sprintf("leaders %d and %d, %d replicas", got.Partitions[0].Leader, got.Partitions[1].Leader, got.Replicas), got.Err, tt.want, "")
	}
}

func TestOriginal(t *testing.T) {
	topic := func(id byte, partitions int) Topic {
		return Topic{Name: "orders", ID: metadata.UUID{id}, Partitions: make([]Partition, partitions)}
	}
	for name, tt := range map[string]struct {
		cluster  string
		copiedID byte
		theirs   Topic
		replaced bool
		fail     string
	}{
		"the same":          {"old", 1, topic(1, 2), false, ""},
		"more partitions":   {"old", 1, topic(1, 3), false, ""},
		"an id since then":  {"old", 0, topic(1, 2), false, ""},
		"another id":        {"old", 1, topic(2, 2), true, "created again"},
		"fewer partitions":  {"old", 0, topic(0, 1), true, "created again"},
		"another cluster":   {"new", 1, topic(1, 2), true, `now the cluster "new"`},
		"deleted":           {"old", 1, Topic{Name: "orders", Err: kerr.UnknownTopicOrPartition}, true, "deleted at the source"},
		"hidden":            {"old", 1, Topic{Name: "orders", Err: &DeniedError{"Describe"}}, false, "lacks Describe"},
		"not in the answer": {"old", 1, Topic{}, false, errNoAnswer.Error()},
	} {
		layout := Layout{ClusterID: tt.cluster, Topics: map[string]Topic{tt.theirs.Name: tt.theirs}}
		ours := &metadata.Topic{Name: "orders", Partitions: make([]*metadata.Partition, 2)}
		got, err := layout.Original(metadata.Mirror{ClusterID: "old"}, ours, metadata.MirrorTopic{SourceID: metadata.UUID{tt.copiedID}})
		wantResult(t, name, got.Name, err, "orders", tt.fail)
		if _, replaced := errors.AsType[*ReplacedError](err); replaced != tt.replaced {
			t.Errorf("%s: the error has the type %T", name, err)
		}
	}
}

// A missing answer must never look like offset 0.
func TestOffsets(t *testing.T) {
	listed := func(offset int64, code int16) kmsg.Response {
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset, ErrorCode: code}}}}}
	}
	for name, tt := range map[string]struct {
		resp       kmsg.Response
		leader     int32
		want, fail string
	}{
		"an offset":           {resp: listed(5, 0), want: "5"},
		"an empty log":        {resp: listed(0, 0), want: "0"},
		"an unknown offset":   {resp: listed(-1, 0), fail: errNoAnswer.Error()},
		"not in the answer":   {resp: &kmsg.ListOffsetsResponse{}, fail: errNoAnswer.Error()},
		"denied":              {resp: listed(-1, kerr.TopicAuthorizationFailed.Code), fail: "lacks Describe on topic orders"},
		"no leader":           {resp: listed(5, 0), leader: -1, fail: "has no leader"},
		"a broken connection": {fail: "EOF"},
	} {
		got := answering(tt.resp).Offsets(t.Context(), []Partition{{Key: orders.Key, Leader: tt.leader}}, End)
		wantResult(t, name, got[orders.Key].Offset, AnyError(got), tt.want, tt.fail)
	}
}

// A failure must never look like an empty list, after which a mirror would remove its copies.
func TestReadsReportFailures(t *testing.T) {
	ctx, one := t.Context(), []Partition{orders}
	for name, tt := range map[string]struct {
		resp func(code int16) kmsg.Response
		read func(*Client) (any, error)
		want string
	}{
		"epoch ends": {func(code int16) kmsg.Response {
			partitions := []kmsg.OffsetForLeaderEpochResponseTopicPartition{{ErrorCode: code, LeaderEpoch: 3, EndOffset: 9}}
			return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "orders", Partitions: partitions}}}
		}, func(c *Client) (any, error) {
			got := c.EpochEnds(ctx, one, nil)[orders.Key]
			return fmt.Sprint(got.Epoch, got.Offset), got.Err
		}, "3 9"},
		"sizes": {func(code int16) kmsg.Response {
			topics := []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "orders", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: 9}, {Size: 4}}}}
			return &kmsg.DescribeLogDirsResponse{ErrorCode: code, Dirs: []kmsg.DescribeLogDirsResponseDir{{Topics: topics}}}
		}, func(c *Client) (any, error) {
			got := c.Sizes(ctx, one)[orders.Key]
			return got.Offset, got.Err
		}, "9"},
		"open transactions": {func(code int16) kmsg.Response {
			active := []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: 7}, {ProducerID: 8, CurrentTxnStartOffset: -1}}
			partitions := []kmsg.DescribeProducersResponseTopicPartition{{ErrorCode: code, ActiveProducers: active}}
			return &kmsg.DescribeProducersResponse{Topics: []kmsg.DescribeProducersResponseTopic{{Topic: "orders", Partitions: partitions}}}
		}, func(c *Client) (any, error) { return c.OpenTransactions(ctx, one) }, "map[orders-0:map[7:0]]"},
		"groups": {func(code int16) kmsg.Response {
			return &kmsg.ListGroupsResponse{ErrorCode: code}
		}, func(c *Client) (any, error) { return c.Groups(ctx, nil, false) }, "[]"},
		"ACLs": {func(code int16) kmsg.Response {
			return &kmsg.DescribeACLsResponse{ErrorCode: code, Resources: []kmsg.DescribeACLsResponseResource{{ACLs: make([]kmsg.DescribeACLsResponseResourceACL, 2)}}}
		}, func(c *Client) (any, error) {
			all, _, err := c.ACLs(ctx)
			return len(all), err
		}, "2"},
		"users": {func(code int16) kmsg.Response {
			return &kmsg.DescribeUserSCRAMCredentialsResponse{ErrorCode: code, Results: []kmsg.DescribeUserSCRAMCredentialsResponseResult{{User: "alice"}}}
		}, func(c *Client) (any, error) { return c.Users(ctx) }, "[alice]"},
	} {
		got, err := tt.read(answering(tt.resp(0)))
		wantResult(t, name, got, err, tt.want, "")
		_, err = tt.read(answering(tt.resp(kerr.ClusterAuthorizationFailed.Code)))
		wantResult(t, name, nil, err, "", "the login at the source lacks")
		_, err = tt.read(answering())
		wantResult(t, name, nil, err, "", "EOF")
	}
}

func TestQuotas(t *testing.T) {
	offering := func(key kmsg.Key) kmsg.Response {
		return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: key.Int16()}}}
	}
	for name, tt := range map[string]struct {
		resp kmsg.Response
		fail string
	}{
		"one quota":           {&kmsg.DescribeClientQuotasResponse{Entries: make([]kmsg.DescribeClientQuotasResponseEntry, 1)}, ""},
		"denied":              {&kmsg.DescribeClientQuotasResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}, "lacks DescribeConfigs"},
		"an old source":       {offering(kmsg.Fetch), ErrQuotasHidden.Error()},
		"a new source fails":  {offering(kmsg.DescribeClientQuotas), "EOF"},
		"unknown versions":    {&kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code}, "EOF"},
		"a broken connection": {nil, "EOF"},
	} {
		got, err := answering(tt.resp).Quotas(t.Context())
		wantResult(t, name, len(got), err, "1", tt.fail)
	}
}

type config = kmsg.DescribeConfigsResponseResourceConfig

func described(code int16, configs ...config) kmsg.Response {
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{ResourceName: "orders", ErrorCode: code, Configs: configs}}}
}

func TestAllowsEveryone(t *testing.T) {
	for name, tt := range map[string]struct {
		resp       kmsg.Response
		want, fail string
	}{
		"set":               {described(0, config{Name: AllowEveryone, Value: new("true")}), "true", ""},
		"hidden":            {described(0, config{Name: AllowEveryone}), "", ""},
		"not set":           {described(0), "false", ""},
		"denied":            {described(kerr.ClusterAuthorizationFailed.Code), "", "lacks DescribeConfigs"},
		"not in the answer": {&kmsg.DescribeConfigsResponse{}, "", errNoAnswer.Error()},
	} {
		got, err := answering(tt.resp).AllowsEveryone(t.Context(), 1)
		wantResult(t, name, got, err, tt.want, tt.fail)
	}
}

func TestSettings(t *testing.T) {
	const after, before = "message.timestamp.after.max.ms", "message.timestamp.before.max.ms"
	both := config{Name: TimestampDifference, Value: new("5")}
	for name, tt := range map[string]struct {
		resp       kmsg.Response
		want, fail string // after/before [overrides]
	}{
		"an override":        {described(0, config{Name: "retention.ms", Value: new("1"), Source: kmsg.ConfigSourceDynamicTopicConfig}), "/ [retention.ms]", ""},
		"a hidden value":     {described(0, config{Name: after}), "/ []", ""},
		"only the old limit": {described(0, both), "5/5 []", ""},
		"one new limit":      {described(0, both, config{Name: after, Value: new("7")}, config{Name: before, Value: new(noLimit)}), "7/5 []", ""},
		"denied":             {described(kerr.TopicAuthorizationFailed.Code), "", "lacks DescribeConfigs on topic orders"},
		"not in the answer":  {&kmsg.DescribeConfigsResponse{}, "", errNoAnswer.Error()},
	} {
		all, err := answering(tt.resp).Settings(t.Context(), AnyBroker, []string{"orders"}, nil)
		got := all["orders"]
		wantResult(t, name, fmt.Sprintf("%s/%s %v", got.Values[after], got.Values[before], got.Overridden), errors.Join(err, got.Err), tt.want, tt.fail)
	}
}

func TestGroupsAndTheirCommits(t *testing.T) {
	committed := func(offset int64, code int16) kmsg.Response {
		topics := []kmsg.OffsetFetchResponseGroupTopic{{Topic: "orders", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: offset, ErrorCode: code}}}}
		return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: "unasked"}, {Group: "g", Topics: topics}}}
	}
	started := &kmsg.DescribeShareGroupOffsetsResponse{Groups: []kmsg.DescribeShareGroupOffsetsResponseGroup{{
		Topics: []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: "orders", Partitions: []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{StartOffset: 4}}}},
	}}}
	empty := &kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{{Group: "g", State: "Empty"}}}
	for name, tt := range map[string]struct {
		state, kind          string
		offsets, description kmsg.Response
		active               bool
		commits              []Commit
		fail                 string
	}{
		"running":                  {state: "Stable", offsets: committed(5, 0), active: true, commits: []Commit{{Key: orders.Key, Offset: 5}}},
		"at offset 0":              {state: "Empty", offsets: committed(0, 0), commits: []Commit{{Key: orders.Key}}},
		"no offset":                {state: "Empty", offsets: committed(-1, 0)},
		"in a transaction":         {state: "Empty", offsets: committed(-1, kerr.UnstableOffsetCommit.Code), commits: []Commit{{Key: orders.Key, Offset: -1, Unstable: true}}},
		"deleted meanwhile":        {state: "Dead", offsets: committed(0, kerr.GroupIDNotFound.Code)},
		"denied":                   {state: "Empty", offsets: committed(0, kerr.GroupAuthorizationFailed.Code), fail: "lacks Describe on group g"},
		"not in the answer":        {state: "Empty", offsets: &kmsg.OffsetFetchResponse{}, fail: errNoAnswer.Error()},
		"listed without a state":   {offsets: committed(-1, 0), description: empty},
		"its state stays unknown":  {offsets: committed(-1, 0), active: true, fail: "EOF"},
		"a share group":            {state: "Empty", kind: "Share", offsets: started, commits: []Commit{{Key: orders.Key, Offset: 4}}},
		"a share group is missing": {state: "Empty", kind: "share", offsets: &kmsg.DescribeShareGroupOffsetsResponse{}, fail: errNoAnswer.Error()},
	} {
		g := kmsg.ListGroupsResponseGroup{Group: "g", GroupState: tt.state, GroupType: tt.kind}
		listed := &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{g, {Group: "other"}, g}}
		got, err := answering(listed, tt.offsets, tt.description).Groups(t.Context(), func(name string) bool { return name == "g" }, true)
		if err != nil || len(got) != 1 {
			t.Fatalf("%s: got %d groups, and the error %v", name, len(got), err)
		}
		if got[0].Active != tt.active || !slices.Equal(got[0].Commits, tt.commits) {
			t.Errorf("%s: got %#v", name, got[0])
		}
		wantResult(t, name, got[0].Name, got[0].Err, "g", tt.fail)
	}
}
