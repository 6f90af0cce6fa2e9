package restore

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/test/must"
)

func clusterSetting(name, value string) metadata.Record {
	return metadata.ConfigRecord{Resource: allBrokers, Name: name, Value: &value}
}

// runAsPlanned returns the result of a restore, which must be that of its dry run.
func (c *fakeCluster) runAsPlanned() (Result, error) {
	c.t.Helper()
	text := func(r Result, err error) string {
		all := fmt.Sprintln(r.Point, r.OffsetsFrom, r.Groups, r.Added, r.Values, r.Warnings, err)
		for _, t := range r.Topics {
			all += fmt.Sprintln(t.Topic, t.Changes, t.Undo)
		}
		return all
	}
	c.opts.DryRun = true
	before, planned := c.img, text(c.run())
	if c.opts.DryRun = false; c.img != before {
		c.t.Error("the dry run has changed the cluster")
	}
	result, err := c.run()
	if got := text(result, err); got != planned {
		c.t.Errorf("the dry run gave\n%s\nand the restore\n%s", planned, got)
	}
	return result, err
}

func TestDryRunNamesEverySetting(t *testing.T) {
	type records = []metadata.Record
	for name, tt := range map[string]struct {
		saved, here           records
		own, inherited, given string
		static                map[string]string
		followers             int16
		changes               []string
		undo                  string
	}{
		"a restored default needs more brokers": {
			saved: records{clusterSetting("min.insync.replicas", "2")}, followers: 2,
			changes: []string{"1 replica instead of 3", "min.insync.replicas is 1 instead of 2: the topic has no more replicas, and keeps"}, undo: "--unset min.insync.replicas",
		},
		"a restored default needs no override": {saved: records{clusterSetting("log.retention.ms", "-1")}, inherited: "retention.ms=-1"},
		"a default that stays here": {
			saved: records{clusterSetting("log.retention.ms", "-1")}, here: records{clusterSetting("log.retention.ms", "9000")}, inherited: "retention.ms=-1",
			changes: []string{"retention.ms=-1 becomes its own setting, because this cluster's default is 9000"},
		},
		"a default of the original's config file": {
			static: settingsOf("unclean.leader.election.enable=true"), changes: []string{"unclean.leader.election.enable is false instead of true: that is this cluster's default"},
		},
		"a flag replaces a setting": {own: "retention.ms=5000", given: "retention.ms=-1", changes: []string{"-1 instead of 5000"}, undo: "-c retention.ms=5000"},
		"a flag replaces a default": {given: "retention.ms=-1", changes: []string{"-1 instead of 604800000"}, undo: "--unset retention.ms"},
	} {
		for _, interrupted := range []bool{false, true} {
			withCluster(t, fmt.Sprint(name, ", interrupted: ", interrupted), func(t *testing.T, c *fakeCluster) {
				point := c.newPoint("ab cd")
				topic := point.Topics[0]
				topic.Replicas, topic.Settings, topic.Inherited = 1+tt.followers, settingsOf(tt.own), settingsOf(tt.inherited)
				point.Metadata, point.Static, c.opts.Settings = snapshotOf(t, imageOf(t, tt.saved...)), tt.static, settingsOf(tt.given)
				c.save(point)
				if c.apply(tt.here...); interrupted {
					c.failProduce(kerr.PolicyViolation)
					c.run()
					c.opts.Settings = nil
				}
				result, err := c.runAsPlanned()
				must.NoError(t, err)
				if got := result.Topics[0]; !slices.EqualFunc(got.Changes, tt.changes, strings.Contains) || strings.TrimPrefix(got.Undo, "quorate topic alter orders ") != tt.undo {
					t.Errorf("got %q and %q", got.Changes, got.Undo)
				}
			})
		}
	}
}

func TestSettingsOfTheOldMachinesAreLeftOut(t *testing.T) {
	for name, value := range settingsOf(`disk.max.bytes=209715200 disk.min.free.bytes=1000000000000 remote.log.delete.inherited=abc
		log.cleaner.threads=64 log.cleaner.dedupe.buffer.size=68719476736 log.cleaner.io.max.bytes.per.second=5 log.scrub.bytes.per.second=5
		leader.replication.throttled.rate=5 follower.replication.throttled.rate=5 reassignment.throttled.rate=5 num.io.threads=64`) {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			point := c.newPoint("ab")
			point.Metadata = snapshotOf(t, imageOf(t, clusterSetting(name, value), clusterSetting("log.retention.ms", "-1")))
			c.save(point)
			result, err := c.runAsPlanned()
			must.NoError(t, err)
			wantLine(t, result.Warnings, name+"="+value+" is left out: it describes the original's machines")
			if got := fmt.Sprint(c.img.Config(allBrokers), result.Values); got != "map[log.retention.ms:-1] map[setting log.retention.ms:map[log.retention.ms:-1]]" {
				t.Errorf("the cluster's settings and the reported values are %s", got)
			}
		})
	}
}

func TestLimitsComeAfterTheRecords(t *testing.T) {
	withCluster(t, "a quota, a limit and a default", func(t *testing.T, c *fakeCluster) {
		rules := []metadata.Record{
			metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Named("shop")}, Kind: quota.Produce, Rate: 500},
			clusterSetting("max.connections", "1"), clusterSetting("log.retention.ms", "-1"),
		}
		point := c.newPoint("ab")
		point.Metadata = snapshotOf(t, imageOf(t, rules...))
		c.save(point)
		defined := func() string {
			return fmt.Sprint(c.img.Defines(rules[0]), c.img.Defines(rules[1]), c.img.Defines(rules[2]))
		}
		var during string
		c.hooks["Produce"] = func() int16 { during = defined(); return 0 }
		_, err := c.runAsPlanned()
		if last := c.changes[len(c.changes)-1]; err != nil || during != "false false true" || defined() != "true true true" || len(last.Finish) == 0 {
			t.Errorf("got %v; the rules were %s, and are %s", err, during, defined())
		}
		if checked := c.changes[1]; !checked.DryRun || checked.Begin[0].Settings["retention.ms"] != "-1" {
			t.Errorf("the controller has checked %+v", checked)
		}
	})
}

func TestRoomOfEachBroker(t *testing.T) {
	const mib = 1 << 20
	for name, tt := range map[string]struct {
		room       []int64 // of brokers 1 to N in MiB, or -1 without a report; 3 and 4 have a rack of their own
		sizes      []int64
		replicas   int16
		want, fail string
	}{
		"any placement fits":           {room: []int64{300, 300, 300}, sizes: []int64{100, 100}, replicas: 1, want: "[]"},
		"no reports":                   {room: []int64{-1, -1}, sizes: []int64{100}, replicas: 2, want: "[]"},
		"only the sum has room":        {room: []int64{200, 200, 200}, sizes: []int64{240}, replicas: 1, fail: "orders-0 needs up to 242"},
		"only one broker has room":     {room: []int64{200, 300, 200}, sizes: []int64{240}, replicas: 1, want: "[[2]]"},
		"one for each broker":          {room: []int64{200, 200, 200}, sizes: []int64{150, 150, 150}, replicas: 1, want: "[[1] [2] [3]]"},
		"one too many":                 {room: []int64{200, 200, 200}, sizes: []int64{120, 120, 120, 120}, replicas: 1, fail: "make room"},
		"one replica does not fit":     {room: []int64{900, 900, 50}, sizes: []int64{100}, replicas: 3, fail: "on 3 brokers"},
		"racks and leaders are spread": {room: []int64{150, 150, 150, 150}, sizes: []int64{100, 100}, replicas: 2, want: "[[1 3] [2 4]]"},
		"a rack has no room":           {room: []int64{150, 150, 50, 50}, sizes: []int64{100}, replicas: 2, want: "[[1 2]]"},
		"only a tight packing fits":    {room: []int64{100, 100}, sizes: []int64{60, 30, 30, 30, 30}, replicas: 1, want: "[[1] [2] [2] [1] [2]]"},
		"empty partitions":             {room: []int64{0}, sizes: []int64{0, 0}, replicas: 1, want: "[]"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.spaces = map[int32]adminrpc.Space{}
			for i, room := range tt.room {
				c.apply(metadata.RegisterBrokerRecord{ID: int32(i + 1), Epoch: int64(i + 2), Rack: fmt.Sprint(i / 2)})
				if room >= 0 {
					c.spaces[int32(i+1)] = adminrpc.Space{Dir: "/data", Free: room * mib}
				}
			}
			topic := &Topic{Name: "orders", Replicas: tt.replicas}
			for n, size := range tt.sizes {
				topic.parts = append(topic.parts, &partition{topic: topic, number: int32(n), end: size, local: size * mib})
			}
			r := &run{cluster: c.remote(), state: clusterclient.State{Image: c.img}, Topics: []*Topic{topic}}
			err := r.checkRoom(t.Context())
			if wantError(t, err, tt.fail); err == nil && fmt.Sprint(topic.Assignment) != tt.want {
				t.Errorf("assigned %v, want %s", topic.Assignment, tt.want)
			}
		})
	}
}

func TestRoomDuringARestore(t *testing.T) {
	const whole, half = "orders 0-4 abcd []", "orders 0-2 ab [] read-only"
	atFloor := adminrpc.Space{Dir: "/data", Free: 1250, Floor: 1000}
	withCluster(t, "the disk fills meanwhile", func(t *testing.T, c *fakeCluster) {
		c.save(c.newPoint("ab cd"))
		c.space = adminrpc.Space{Dir: "/data", Free: 1 << 20}
		c.hooks[string(backups.Settle)] = func() int16 { c.space = atFloor; c.space.Free += 100; return 0 }
		c.hooks["Produce"] = func() int16 { c.space = atFloor; return 0 }
		_, err := c.run()
		wantError(t, err, "the disk of broker 1 is full")
		c.wantTopic(half)
		_, err = c.runAsPlanned()
		wantError(t, err, "nothing was changed: orders-0 needs up to")
		c.space.Free = 1 << 20
		_, err = c.runAsPlanned()
		must.NoError(t, err)
		c.wantTopic(whole)
	})
}

func TestLocalBytes(t *testing.T) {
	const tiered = "remote.storage.enable=true segment.bytes=2000000 "
	for settings, want := range map[string]int64{
		"local.retention.bytes=0":                                       30e6,
		tiered + "retention.ms=-1":                                      30e6,
		tiered + "local.retention.bytes=1000000":                        3e6,
		tiered + "local.retention.ms=7200000":                           12e6,
		tiered + "local.retention.bytes=0 remote.log.copy.disable=true": 30e6,
	} {
		chunks := []remotelog.Entry{{Bytes: 20e6, MaxTime: time.Now().Add(-3 * time.Hour).UnixMilli()}, {Bytes: 10e6, MaxTime: time.Now().UnixMilli()}}
		if got := localBytes(chunks, clusterclient.State{Image: imageOf(t)}.Config("orders").With(settingsOf(settings))); got != want {
			t.Errorf("%s: got %d, want %d", settings, got, want)
		}
	}
}

func TestTooFewBrokersAreAlive(t *testing.T) {
	withCluster(t, "one of two", func(t *testing.T, c *fakeCluster) {
		point := c.newPoint("ab")
		point.Topics[0].Replicas, point.Topics[0].Settings = 2, settingsOf("min.insync.replicas=2")
		c.save(point)
		c.apply(metadata.RegisterBrokerRecord{ID: 2, Epoch: 2, Fenced: true})
		_, err := c.runAsPlanned()
		wantError(t, err, "only 1 broker is alive; start the others, or pass -c min.insync.replicas=1")
		c.opts.Settings = settingsOf("min.insync.replicas=1")
		_, err = c.run()
		must.NoError(t, err)
	})
}

func TestAnIntactPointIsNamed(t *testing.T) {
	for _, folder := range []string{"chunks/", "points/"} {
		withCluster(t, folder, func(t *testing.T, c *fakeCluster) {
			first := c.newPoint("ab")
			c.save(first)
			before := c.store.Objects(folder)
			c.save(c.newPoint("ab cd"))
			c.save(c.newPoint("ab cd ef"))
			for _, o := range c.store.Objects(folder) {
				if !slices.Contains(before, o) {
					must.NoError(t, c.store.Delete(t.Context(), o.Name))
				}
			}
			_, err := c.run()
			wantError(t, err, "pass --point "+first.ID)
			c.opts.Point = first.ID
			_, err = c.run()
			must.NoError(t, err)
			c.wantTopic("orders 0-2 ab []")
		})
	}
}

func TestARestoredTopicContinuesItsOriginal(t *testing.T) {
	for name, tt := range map[string]struct {
		sources []byte // for the topics with the ids 2 and 3
		fail    string
	}{
		"restored twice":              {[]byte{1, 2}, ""},
		"created again, and restored": {[]byte{9, 2}, "a deleted topic of that name; to get that, leave the topic out with --exclude, and restore it separately with --point 00000001"},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.save(c.newPoint("ab"))
			for i, source := range tt.sources {
				p, id := c.newPoint(""), metadata.UUID{15: byte(i + 2)}
				p.Topics[0] = c.savedTopic("orders", i+2, "ab")
				p.Metadata = snapshotOf(t, imageOf(t, metadata.MirrorRecord{Source: metadata.RestoreSource},
					metadata.MirrorMarkRecord{MirrorMark: metadata.RestoredMark(id, Options{}.origin("P", &repository.Topic{ID: fmt.Sprintf("%032x", source)}))}))
				c.save(p)
			}
			result, err := c.run()
			wantError(t, err, tt.fail)
			wantLine(t, result.Warnings, "")
		})
	}
}
