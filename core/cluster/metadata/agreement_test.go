package metadata

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/settings"
)

// council is a cluster whose controller does nothing but agree.
type council struct {
	t       *testing.T
	d       *Delta
	files   map[int32]Static
	members []int32
	older   bool // the controller runs the previous release
}

func newCouncil(t *testing.T, level int16) *council {
	c := &council{t: t, d: NewDelta(Empty()), files: map[int32]Static{}, members: []int32{1, 2, 3}}
	c.commit(FeatureLevelRecord{Level: level})
	return c
}

func (c *council) commit(records ...Record) {
	c.t.Helper()
	err := c.d.ReplayAll(records)
	img := c.d.Snapshot()
	if agreed, changed := img.Agree(len(img.Unreported(c.members)) == 0); err == nil && changed && !c.older {
		err = c.d.Replay(AgreedRecord(agreed))
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// start registers brokers with a file of name=value pairs.
func (c *council) start(lines string, ids ...int32) {
	c.t.Helper()
	for _, id := range ids {
		c.files[id] = Static{}
		for line := range strings.FieldsSeq(lines) {
			name, value, _ := strings.Cut(line, "=")
			c.files[id][name] = value
		}
		rec := c.registration(id, LatestFeatureLevel)
		if c.older {
			c.commit(rec)
		} else {
			c.commit(rec, FileRecord(id, rec.Incarnation, c.files[id]))
		}
	}
}

func (c *council) startOlder(ids ...int32) {
	for _, id := range ids {
		delete(c.files, id)
		c.commit(c.registration(id, LowestServedLevel))
	}
}

func (c *council) registration(id int32, level int16) RegisterBrokerRecord {
	epoch := c.d.NextBrokerEpoch()
	return RegisterBrokerRecord{ID: id, Epoch: epoch, Incarnation: UUID{byte(epoch)}, FeatureLevel: level}
}

// set changes a setting of one broker, or of all. An empty value deletes it.
func (c *council) set(broker, name, value string) {
	rec := ConfigRecord{Resource: ResourceOf(BrokerResource, broker), Name: name}
	if value != "" {
		rec.Value = &value
	}
	c.commit(rec)
}

// want checks a setting of topics or brokers on every broker, in an image that has been through a snapshot.
func (c *council) want(when, name, value string) {
	c.t.Helper()
	var b bytes.Buffer
	if err := c.d.Snapshot().WriteSnapshot(&b); err != nil {
		c.t.Fatal(err)
	}
	img, err := ReadSnapshot(&b)
	if err != nil {
		c.t.Fatal(err)
	}
	for id, file := range c.files {
		broker := img.BrokerConfig(id, file)
		got, _, ofTopics := img.TopicConfig("t", broker).Value(name)
		if !ofTopics {
			got, _ = broker.Value(name)
		}
		if got != value {
			c.t.Errorf("%s: %s is %q on broker %d, want %q", when, name, got, id, value)
		}
	}
}

const week = "604800000"

func TestValueChangesWhenAllFilesAgree(t *testing.T) {
	for _, level := range []int16{LowestServedLevel, LatestFeatureLevel} {
		c := newCouncil(t, level)
		c.start("log.retention.hours=720", 1, 2, 3)
		c.start("", 1, 2)
		c.want("two files lack the line", "retention.ms", "2592000000")
		c.want("two files lack the line", "log.retention.hours", "720")
		c.start("log.retention.hours=1", 4)
		c.start("log.retention.minutes=10080", 3)
		c.want("a node has joined with another file", "retention.ms", "2592000000")
		before := c.d.BrokerConfig(1, c.files[1])

		b, _ := c.d.Broker(4)
		delete(c.files, 4)
		c.commit(UnregisterBrokerRecord{ID: 4, Epoch: b.Epoch})
		c.want("all files mean the same", "retention.ms", week)
		if SameTopicDefaults(before, c.d.BrokerConfig(1, c.files[1])) {
			t.Error("the change is hidden from the partitions")
		}
	}
}

// If each name were agreed by itself, the milliseconds would go and the default hours would apply.
func TestUnitsAreOneSetting(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("log.retention.ms=-1", 1, 2, 3)
	c.start("log.retention.hours=-1", 1, 2)
	c.start("", 3)
	c.want("one file lacks the new line", "retention.ms", "-1")
}

func TestFounding(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("log.retention.hours=1", 1, 2)
	c.want("a founder is missing", "retention.ms", "-1")
	c.want("a founder is missing", "cleanup.policy", "delete")
	c.start("log.retention.hours=2 log.cleanup.policy=compact authorizer.enable=true super.users=User:root", 3)
	for name, value := range map[string]string{
		"retention.ms": "-1", "cleanup.policy": "", settings.Authorizer: "true", settings.SuperUsers: "User:root", "offsets.retention.minutes": "10080",
	} {
		c.want("the files differ", name, value)
	}
	c.start("log.retention.hours=1", 3)
	c.want("the files agree", "retention.ms", "3600000")
	c.want("the files agree", settings.Authorizer, "false")
}

func TestACLsDoNotBeginWithoutSuperUsers(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("", 1, 2, 3)
	c.start("authorizer.enable=true super.users=User:root", 1, 2)
	c.want("one file is missing", settings.Authorizer, "false")
	c.start("authorizer.enable=true super.users=User:other;User:root", 3)
	c.want("all ask for ACLs", settings.Authorizer, "true")
	c.want("all ask for ACLs", settings.SuperUsers, "User:root")
}

func TestValuesSetAtRunTime(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("", 1, 2, 3)
	c.set("1", "log.retention.ms", "1")
	c.want("set for one broker", "retention.ms", week)
	c.set("", "log.retention.ms", "-1")
	c.want("set for all", "retention.ms", "-1")
	c.set("2", "log.retention.ms", "1")
	c.set("3", "log.retention.ms", "1")
	c.want("set for each", "retention.ms", "1")
	for _, id := range []string{"1", "2", "3"} {
		c.set(id, "log.retention.ms", "")
		c.want("deleted for one", "retention.ms", "-1")
	}
	c.start("log.retention.ms=-1", 1, 2)
	c.set("", "log.retention.ms", "")
	c.want("deleted before the last file has it", "retention.ms", "-1")
}

// The default of min.insync.replicas follows the partition, so it is a value of its own.
func TestDerivedDefaultIsNotItsNumber(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("", 1, 2, 3)
	c.start("min.insync.replicas=1", 1)
	if got := c.d.TopicConfig("t", c.d.BrokerConfig(1, c.files[1])).MinISR().For(3); got != 2 {
		t.Errorf("one file has lowered the minimum to %d", got)
	}
}

func TestBesideThePreviousRelease(t *testing.T) {
	c := newCouncil(t, LowestServedLevel)
	c.older = true
	c.startOlder(1, 2, 3)
	c.start("authorizer.enable=true", 1)
	c.want("the controller records no files", "retention.ms", "-1")
	c.want("the controller records no files", settings.Authorizer, "true")
	c.older = false
	c.start("", 1, 2, 3)
	c.want("all are upgraded", "retention.ms", week)

	// The files change after a rollback, unseen by the metadata. The second upgrade loses a line.
	c.older = true
	c.startOlder(1, 2, 3)
	c.start("log.retention.hours=-1", 1)
	c.want("the agreed value is stale", "retention.ms", "-1")
	c.older = false
	c.start("log.retention.hours=-1", 1, 2)
	c.start("", 3)
	c.want("the files differ after the second upgrade", "retention.ms", "-1")
}

// No other value of any setting in one file changes what applies.
func TestOneFileChangesNothing(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("", 1, 2, 3)
	before := maps.Clone(c.d.Snapshot().Agreed())
	for _, s := range settings.ClusterSettings {
		usual, _ := c.d.BrokerConfig(2, c.files[2]).Value(s.Name)
		c.start(s.Name+"=7", 1)
		if got, _ := c.d.BrokerConfig(1, c.files[1]).Value(s.Name); got != usual {
			t.Errorf("%s is %q on the broker with another file, want %q", s.Name, got, usual)
		}
	}
	if after := c.d.Snapshot().Agreed(); len(after) != len(settings.ClusterSettings) || !maps.Equal(before, after) {
		t.Errorf("the agreed values went from %v to %v", before, after)
	}
}

func TestRemovedValueDoesNotStay(t *testing.T) {
	for _, tt := range []struct{ name, usual, odd, set, want string }{
		{"log.retention.bytes", "-1", "100000000000", "1000000", "-1"},
		{"unclean.leader.election.enable", "false", "true", "true", "false"},
		{settings.Authorizer, "true", "false", "false", "true"},
	} {
		for _, brokers := range [][]string{{""}, {"1", "2", "3"}} {
			c := newCouncil(t, LatestFeatureLevel)
			c.start(tt.name+"="+tt.usual, 1, 2, 3)
			c.start(tt.name+"="+tt.odd, 3)
			for _, id := range brokers {
				c.set(id, tt.name, tt.set)
			}
			c.want("set", tt.name, tt.set)
			if !c.d.Snapshot().Agreed().Complete() {
				t.Errorf("%s: the agreement is incomplete while it is set", tt.name)
			}
			for _, id := range brokers {
				c.set(id, tt.name, "")
			}
			c.want("removed", tt.name, tt.want)
			if c.d.Snapshot().Agreed().Complete() {
				t.Errorf("%s: the agreement is complete although the files differ", tt.name)
			}
		}
	}
}

func TestRemovedValueDoesNotEndTheFounding(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("log.retention.hours=1", 1, 2)
	c.set("", "log.retention.ms", "5")
	c.set("", "log.retention.ms", "")
	c.want("a founder is missing", "retention.ms", "-1")
}

func TestDeparture(t *testing.T) {
	for name, tt := range map[string]struct{ leaving, others, want string }{
		"the same files":    {"log.retention.hours=1", "log.retention.hours=1", ""},
		"a shorter life":    {"log.retention.hours=-1", "", "log.retention.ms from -1 to " + week},
		"a longer life":     {"", "log.retention.hours=-1", ""},
		"offsets":           {"offsets.retention.minutes=99999", "", "offsets.retention.minutes from 99999 to 10080"},
		"another policy":    {"log.cleanup.policy=compact", "", "to delete"},
		"no more ACLs":      {"authorizer.enable=true", "", "authorizer.enable from true to false"},
		"ACLs begin":        {"", "authorizer.enable=true", ""},
		"fewer copies":      {"min.insync.replicas=3", "", "min.insync.replicas from 3 to none"},
		"unclean elections": {"", "unclean.leader.election.enable=true", "from false to true"},
	} {
		for _, members := range [][]int32{{1}, {1, 2, 3}, {1, 2, 3, 4}} { // with a first agreement, and without
			c := newCouncil(t, LatestFeatureLevel)
			c.members = members
			c.start(tt.leaving, 1)
			c.start(tt.others, 2, 3)
			if err := c.d.Snapshot().CheckDeparture(1); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%s, with members %v: got %v, want %q", name, members, err, tt.want)
			}
			if err := c.d.Snapshot().CheckDeparture(2); err != nil {
				t.Errorf("%s, with members %v: another broker has the same file, but %v", name, members, err)
			}
		}
	}
}

func TestBrokerWithoutAKnownFileMayDepart(t *testing.T) {
	c := newCouncil(t, LowestServedLevel)
	c.startOlder(3)
	c.start("", 1, 2)
	if err := c.d.Snapshot().CheckDeparture(3); err != nil {
		t.Error(err)
	}
}

func TestStandInsForAnAgreedValue(t *testing.T) {
	c := newCouncil(t, LatestFeatureLevel)
	c.start("log.retention.hours=1", 1)
	c.start("log.retention.hours=2", 2)
	broker := c.d.BrokerConfig(1, c.files[1])
	topic := c.d.TopicConfig("t", broker)
	got := [...]int64{topic.RetentionMillis(), topic.Expected().RetentionMillis(), c.d.TopicConfig("t", broker.Proposed()).RetentionMillis()}
	if got != [...]int64{-1, 7200000, 3600000} {
		t.Errorf("the provisional, expected and proposed values are %v", got)
	}
	if !topic.IsProvisional("retention.ms") || topic.IsProvisional("segment.ms") || topic.With(map[string]string{"retention.ms": "5"}).IsProvisional("retention.ms") {
		t.Error("only the inherited cluster setting should be provisional")
	}
	c.start("log.retention.hours=1", 2, 3)
	if c.d.TopicConfig("t", c.d.BrokerConfig(1, c.files[1])).IsProvisional("retention.ms") {
		t.Error("an agreed value is provisional")
	}
}
