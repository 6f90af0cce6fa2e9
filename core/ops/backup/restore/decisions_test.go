package restore

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/test/must"
)

func TestChoosePoint(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2000, 1, 1, n, 0, 0, 0, time.UTC) }
	orders := []string{"orders"}
	for name, tt := range map[string]struct {
		points        string // one for each hour from 1 on: the records of "orders", or a special case
		opts          Options
		want          int // an hour
		warning, fail string
	}{
		"the newest":                    {points: "a ab", want: 2},
		"the newest is incomplete":      {points: "a incomplete", want: 1},
		"none is complete":              {points: "incomplete", fail: "no complete point"},
		"the newest is damaged":         {points: "a damaged", fail: "choose another with --point"},
		"an earlier one is damaged":     {points: "damaged a", want: 2},
		"by id":                         {points: "a ab", opts: Options{Point: "00000001-20000101T010000Z"}, want: 1},
		"an unknown id":                 {points: "a", opts: Options{Point: "x"}, fail: `no complete point "x"`},
		"the newest with the topic":     {points: "a ab deleted", opts: Options{Topics: orders}, want: 2},
		"none has the topic":            {points: "deleted", opts: Options{Topics: orders}, fail: "no point with orders"},
		"until the time of a point":     {points: "a ab abc", opts: Options{Until: hour(2)}, want: 2},
		"until just after a point":      {points: "a ab abc", opts: Options{Until: hour(1).Add(time.Millisecond)}, want: 2},
		"until after the newest":        {points: "a ab", opts: Options{Until: hour(3)}, want: 2, warning: "older than --until"},
		"a topic has halved":            {points: "abcd ab", want: 2},
		"a topic has shrunk further":    {points: "abcde ab", opts: Options{Topics: orders}, fail: "5 offsets instead of 2; to get that, pass --point 00000001"},
		"one of all topics has shrunk":  {points: "abcde ab", want: 2, warning: "5 offsets instead of 2"},
		"a topic was deleted":           {points: "a deleted", want: 2, warning: "but this one does not"},
		"an empty topic was deleted":    {points: "empty deleted", want: 2},
		"an excluded topic was deleted": {points: "a deleted", opts: Options{Exclude: pattern("orders")}, want: 2},
		"a topic was created again":     {points: "abc recreated", fail: "restore it separately with --point 00000001-20000101T010000Z, and otherwise pass --point 00000002"},
		"a named one was created again": {points: "a recreated recreated", opts: Options{Topics: orders}, fail: "a deleted topic of that name; to get that, pass --point 00000001"},
		"the new topic is excluded":     {points: "a recreated", opts: Options{Exclude: pattern("orders")}, want: 2},
		"the new topic is wanted":       {points: "a recreated", opts: Options{Topics: orders, Point: "00000002-20000101T020000Z"}, want: 2},
		"the newest is wanted":          {points: "a recreated deleted", opts: Options{Topics: orders, Point: "newest"}, want: 2},
		"created again before until":    {points: "a recreated recreated", opts: Options{Topics: orders, Until: hour(3)}, want: 3, warning: "a deleted topic"},
		"the named topic is empty":      {points: "a empty empty", opts: Options{Topics: orders}, fail: "pass --point 00000001"},
		"a loss around until":           {points: "abc a", opts: Options{Until: hour(2)}, fail: "pass --point 00000001"},
		"a loss well before until":      {points: "abc a a", opts: Options{Until: hour(3)}, want: 3, warning: "3 offsets instead of 1"},
		"a deletion around until":       {points: "abc deleted recreated", opts: Options{Topics: orders, Until: hour(2)}, fail: "pass --point 00000001"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			for i, word := range strings.Fields(tt.points) {
				p := &repository.Point{Complete: word != "incomplete", Time: hour(i + 1)}
				switch word {
				case "deleted":
				case "empty":
					p.Topics = append(p.Topics, c.savedTopic("orders", 1, ""))
				case "recreated":
					p.Topics = append(p.Topics, c.savedTopic("orders", 2, "x"))
				default:
					p.Topics = append(p.Topics, c.savedTopic("orders", 1, word))
				}
				if c.save(p); word == "damaged" {
					must.NoError(t, c.store.Put(t.Context(), "points/"+p.ID+".point", strings.NewReader(word)))
				}
			}
			r := &run{at: c.at, opts: tt.opts, state: clusterclient.State{Image: c.img}}
			got, err := r.choosePoint(t.Context())
			wantError(t, err, tt.fail)
			wantLine(t, r.Warnings, tt.warning)
			if err == nil && !got.Time.Equal(hour(tt.want)) {
				t.Errorf("chose %s, want point %d", got.ID, tt.want)
			}
		})
	}
}

// Clusters store origins, so these texts must not change.
func TestOrigin(t *testing.T) {
	for name, tt := range map[string]struct {
		until         time.Time
		origin, flags string
	}{
		"whole": {time.Time{}, "P T whole", "--point P"},
		"until": {time.UnixMilli(1500).In(time.FixedZone("", 3600)), "P T 1970-01-01T00:00:01.500Z", "--point P --until 1970-01-01T00:00:01.500Z"},
	} {
		if got := (Options{Until: tt.until}).origin("P", &repository.Topic{ID: "T"}); got != tt.origin || flagsOf(got) != tt.flags {
			t.Errorf("%s: got %q and %q", name, got, flagsOf(got))
		}
	}
}

func TestFit(t *testing.T) {
	const raft, tiered = "quorate.replication=etcd-raft", "remote.storage.enable=true"
	second := metadata.RegisterBrokerRecord{ID: 2, Epoch: 2}
	cordon := metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.BrokerResource, "2"), Name: "cordoned.log.dirs", Value: new("*")}
	offering := func(o metadata.Offer) []metadata.Record {
		return []metadata.Record{metadata.OffersRecord{Broker: 1, Offers: []metadata.Offer{o}}}
	}
	for name, tt := range map[string]struct {
		cluster                       []metadata.Record
		own, inherited, given, static string
		followers, wantFollowers      int16
		want                          string
		changes                       []string
	}{
		"only defaults that differ": {inherited: "retention.ms=-1 retention.bytes=-1", want: "retention.ms=-1", changes: []string{"retention.ms=-1 becomes its own setting"}},
		"a given setting":           {own: "retention.ms=5", given: "retention.ms=-1", want: "retention.ms=-1", changes: []string{"-1 instead of 5"}},
		"the same setting":          {own: "retention.ms=5", given: "retention.ms=5", want: "retention.ms=5"},
		"reassignment throttles":    {own: "leader.replication.throttled.replicas=0:1 follower.replication.throttled.replicas=0:2", changes: []string{"is empty instead of 0:2", "is empty instead of 0:1"}},
		"enough brokers":            {cluster: []metadata.Record{second}, followers: 1, wantFollowers: 1},
		"a cordoned broker":         {cluster: []metadata.Record{second, cordon}, followers: 1, own: "min.insync.replicas=1", want: "min.insync.replicas=1", changes: []string{"1 replica instead of 2"}},
		"too few for the ISR":       {followers: 2, own: "min.insync.replicas=2", want: "min.insync.replicas=1", changes: []string{"1 replica instead of 3", "is 1 instead of 2"}},
		"an offered backend":        {cluster: offering(metadata.Offer{Backend: "etcd-raft"}), own: raft, want: raft},
		"no offers yet":             {own: raft, want: raft},
		"another backend":           {cluster: offering(metadata.Offer{Backend: "other"}), own: raft, changes: []string{"cannot run that backend"}},
		"an unusable backend":       {cluster: offering(metadata.Offer{Backend: "etcd-raft", Unable: "old"}), own: raft, changes: []string{"cannot run that backend"}},
		"an object store":           {own: tiered, static: "remote.log.storage.system.enable=true", want: tiered},
		"no object store":           {own: tiered, changes: []string{"not tiered"}},
	} {
		t.Run(name, func(t *testing.T) {
			topic := &Topic{Name: "orders", saved: &repository.Topic{Replicas: 1 + tt.followers, Settings: settingsOf(tt.own), Inherited: settingsOf(tt.inherited)}}
			topic.fit(clusterclient.State{Image: imageOf(t, tt.cluster...), Static: settingsOf(tt.static)}, settingsOf(tt.given))
			if topic.Replicas != 1+tt.wantFollowers || !maps.Equal(topic.Settings, settingsOf(tt.want)) || !slices.EqualFunc(topic.Changes, tt.changes, strings.Contains) {
				t.Errorf("got %d replicas, %v and %q", topic.Replicas, topic.Settings, topic.Changes)
			}
		})
	}
}

func TestCheckExpiry(t *testing.T) {
	for name, tt := range map[string]struct {
		settings string // for partitions of up to 50 bytes and 100 ms
		accept   bool
		fail     string
	}{
		"at the limits":   {settings: "retention.ms=100 retention.bytes=50"},
		"no limits":       {settings: "retention.ms=-1 retention.bytes=-1"},
		"too old":         {settings: "retention.ms=99", fail: "-c retention.ms=-1"},
		"too large":       {settings: "retention.bytes=49", fail: "-c retention.bytes=-1"},
		"a limit of zero": {settings: "retention.ms=0", fail: "-c retention.ms=-1"},
		"only compacted":  {settings: "retention.ms=1 cleanup.policy=compact"},
		"accepted":        {settings: "retention.ms=1", accept: true},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			r := &run{state: clusterclient.State{Image: c.img}, opts: Options{AcceptExpiry: tt.accept}}
			parts := []*partition{{size: 50, oldest: writtenAt(9).UnixMilli()}, {size: 9, oldest: writtenAt(0).UnixMilli()}, {oldest: math.MaxInt64}}
			r.Topics = []*Topic{{Name: "orders", Settings: settingsOf(tt.settings), parts: parts}}
			wantError(t, r.checkExpiry(), tt.fail)
		})
	}
}

func TestOffsetsToCommit(t *testing.T) {
	at := func(group string, offset int64) repository.Offset {
		return repository.Offset{Group: group, Topic: "orders", Offset: offset}
	}
	for name, tt := range map[string]struct {
		saved []repository.Offset // for a log from 10 to 20
		want  string              // each entry's group, first offset and number of offsets
	}{
		"two groups":       {[]repository.Offset{at("a", 11), at("b", 12)}, "[a:11x1 b:12x1]"},
		"before the start": {[]repository.Offset{at("a", 9)}, "[a:10x1]"},
		"after the end":    {[]repository.Offset{at("a", 21)}, "[a:20x1]"},
		"another topic":    {[]repository.Offset{{Group: "a", Topic: "other"}}, "[]"},
		"a large group":    {slices.Repeat([]repository.Offset{at("a", 11)}, offsetsPerCall+1), "[a:11x200 a:11x1]"},
	} {
		topic := &Topic{Name: "orders", From: "orders", created: &metadata.Topic{}}
		topic.parts = []*partition{{topic: topic, saved: repository.Partition{Chain: repository.Chain{Start: 10, End: 20}}, end: 20}}
		r := &run{point: &repository.Point{Offsets: tt.saved}, Topics: []*Topic{topic}}
		var got []string
		for _, g := range r.offsetsToCommit() {
			got = append(got, fmt.Sprintf("%s:%dx%d", g.Name, g.Offsets[0].Offset, len(g.Offsets)))
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("%s: got %v, want %s", name, got, tt.want)
		}
	}
}

func TestRestoredRules(t *testing.T) {
	type records = []metadata.Record
	setting := func(of metadata.ConfigResource, name, value string) metadata.Record {
		return metadata.ConfigRecord{Resource: of, Name: name, Value: &value}
	}
	binding := func(user string, permission acl.Permission) metadata.Record {
		return metadata.ACLRecord{Binding: acl.Binding{
			Pattern: acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: "orders"}, Principal: "User:" + user, Host: "*", Operation: acl.Read, Permission: permission,
		}}
	}
	retention, other := setting(allBrokers, "log.retention.ms", "5000"), topicRecords("other", metadata.UUID{9})
	group, metrics := metadata.ResourceOf(metadata.GroupResource, "g"), metadata.ResourceOf(metadata.ClientMetricsResource, "m")
	offers := records{metadata.OffersRecord{Broker: 1, Offers: []metadata.Offer{{Backend: "other"}}}}
	for name, tt := range map[string]struct {
		saved, here   records
		added         []string
		kept, warning string
	}{
		"denials come first":                 {saved: records{binding("a", acl.Allow), binding("b", acl.Deny)}, added: []string{"User:b", "User:a"}, warning: "does not enforce ACLs"},
		"a default":                          {saved: records{retention}, added: []string{"setting log.retention.ms"}},
		"a default that is set here":         {saved: records{retention}, here: records{setting(allBrokers, "log.retention.ms", "9000")}, kept: "log.retention.ms"},
		"a default that changes a topic":     {saved: records{retention}, here: other, warning: "retention.ms of the existing topic other"},
		"a default that the topic overrides": {saved: records{retention}, here: slices.Concat(other, records{topicSetting("other", "retention.ms", "9")}), added: []string{"log.retention.ms"}},
		"a backend that is missing here":     {saved: records{setting(allBrokers, "quorate.replication", "etcd-raft")}, here: offers, warning: "cannot run that backend"},
		"one broker's setting":               {saved: records{setting(metadata.ResourceOf(metadata.BrokerResource, "1"), "log.retention.ms", "5")}},
		"a group's settings are one rule":    {saved: records{setting(group, "consumer.session.timeout.ms", "50000"), setting(group, "consumer.heartbeat.interval.ms", "6000")}, added: []string{"group g"}},
		"client metrics":                     {saved: records{setting(metrics, "interval.ms", "1000")}, added: []string{"client metrics m"}},
		"a topic that the point lacks":       {saved: other, warning: "are not restored: other"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			point := c.newPoint("ab")
			point.Metadata = snapshotOf(t, imageOf(t, tt.saved...))
			c.save(point)
			c.apply(tt.here...)
			result, err := c.run()
			if err != nil || !slices.EqualFunc(result.Added, tt.added, strings.Contains) {
				t.Errorf("added %q, with the error %v; want %q", result.Added, err, tt.added)
			}
			wantLine(t, result.Kept, tt.kept)
			wantLine(t, result.Warnings, tt.warning)
		})
	}
}
