package aside

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// check refuses to produce records that the topic would delete, or that would undo later writes. The operator removes
// the entry next, so neither could be repaired.
func (f *readFlags) check(ctx context.Context, e entry, to target) error {
	if f.acceptExpiry && f.acceptLoss {
		return nil
	}
	config, provisional, err := to.config(ctx)
	if err != nil {
		return fmt.Errorf("read the settings of %s: %w; to produce without any check, pass --accept-expiry and --accept-loss", to.topic, err)
	}
	if err := checkAgreed(to.topic, provisional, config.Deletes() && !f.acceptExpiry); err != nil {
		return err
	}
	checksExpiry, checksKeys := config.Deletes() && !f.acceptExpiry, config.Compacts() && !f.acceptLoss
	if !checksExpiry && !checksKeys {
		return nil
	}
	size, keys := newLoad(), newKeyCheck(e.forkIn(to))
	if _, err := e.eachRecord(ctx, f.isolation == "uncommitted", func(r *kgo.Record) error {
		produced := r.Offset >= f.from
		if produced {
			size.add(r)
		}
		if checksKeys {
			keys.add(r, produced)
		}
		return nil
	}); err != nil {
		return err
	}
	now, err := to.now(ctx)
	if err != nil {
		return fmt.Errorf("read the cluster's time: %w; to produce without any check, pass --accept-expiry and --accept-loss", err)
	}
	var expiry, loss error
	if checksExpiry {
		expiry = size.check(to.topic, config, now)
	}
	if len(keys.last) > 0 {
		complete, err := to.scan(ctx, keys.compare)
		if err != nil {
			return fmt.Errorf("look for newer values in %s: %w; to produce without that check, pass --accept-loss", to.topic, err)
		}
		loss = keys.check(to.topic, complete, now.UnixMilli()-config.DeleteRetentionMillis())
	}
	return errors.Join(expiry, loss)
}

// checkAgreed fails if a setting that decides the checks is provisional, because it may change when another node starts.
func checkAgreed(topic string, provisional map[string]string, checksExpiry bool) error {
	names := []string{"cleanup.policy"}
	if checksExpiry {
		names = append(names, "retention.ms", "retention.bytes")
	}
	var pins []string
	for _, name := range names {
		if value, is := provisional[name]; is {
			pins = append(pins, fmt.Sprintf(" -c %s=%s", name, value))
		}
	}
	if len(pins) == 0 {
		return nil
	}
	return fmt.Errorf("topic %s inherits defaults on which the nodes have not agreed, and which may delete the records later; "+
		"see settings-agreed in 'quorate cluster health', keep the present values with 'quorate topic alter %[1]s%s', or pass --accept-expiry and --accept-loss", topic, strings.Join(pins, ""))
}

// forkIn returns the offset from which a partition was written after the entry was cut from it, or math.MaxInt64.
func (e entry) forkIn(to target) int64 {
	if e.Kind != adminrpc.Records || e.Offsets == nil || e.Topic != to.topic || e.Partition != to.partition {
		return math.MaxInt64
	}
	return e.Offsets.Start
}

// load is what retention judges of the records to produce.
type load struct {
	oldest int64 // timestamp
	bytes  int64 // before compression
}

func newLoad() *load { return &load{oldest: math.MaxInt64} }

func (l *load) add(r *kgo.Record) {
	if at := r.Timestamp.UnixMilli(); at >= 0 {
		l.oldest = min(l.oldest, at)
	}
	l.bytes += int64(sizeOf(r))
}

func (l *load) check(topic string, config metadata.TopicConfig, now time.Time) error {
	var all []error
	check := func(name string, limit, has int64) {
		if limit >= 0 && has > limit {
			all = append(all, fmt.Errorf("%s=%d of topic %s would delete the records; keep them with 'quorate topic alter %[3]s -c %[1]s=-1', produce them to another topic, or pass --accept-expiry",
				name, limit, topic))
		}
	}
	if !config.LogAppendTime() {
		check("retention.ms", config.RetentionMillis(), now.UnixMilli()-l.oldest)
	}
	check("retention.bytes", config.RetentionBytes(), l.bytes)
	return errors.Join(all...)
}

// keyCheck finds the keys whose state in a compacted partition is newer than an entry's.
type keyCheck struct {
	fork int64
	seed maphash.Seed
	last map[string]*keyState
	// own holds all records of the entry. The partition may have some, for example from an interrupted command.
	own map[version]bool
}

// version identifies a record without its offset.
type version struct {
	key, value uint64 // hashes; value is 0 for a tombstone
	timestamp  int64
}

// keyState is the last record that would be produced for a key, and what the partition has of that key.
type keyState struct {
	version
	found, superseded bool
}

func newKeyCheck(fork int64) *keyCheck {
	return &keyCheck{fork: fork, seed: maphash.MakeSeed(), last: map[string]*keyState{}, own: map[version]bool{}}
}

func (c *keyCheck) versionOf(key, value []byte, timestamp int64) version {
	v := version{key: maphash.Bytes(c.seed, key), timestamp: timestamp}
	if value != nil {
		v.value = maphash.Bytes(c.seed, value) | 1
	}
	return v
}

// add notes the next record of the entry.
func (c *keyCheck) add(r *kgo.Record, produced bool) {
	v := c.versionOf(r.Key, r.Value, r.Timestamp.UnixMilli())
	c.own[v] = true
	if produced && r.Key != nil {
		c.last[string(r.Key)] = &keyState{version: v}
	}
}

// compare notes a record of the partition.
func (c *keyCheck) compare(r *records.Record) {
	ours := c.last[string(r.Key)]
	if ours == nil || r.Key == nil {
		return
	}
	ours.found = true
	theirs := c.versionOf(r.Key, r.Value, r.Timestamp)
	newer := r.Offset >= c.fork || theirs.timestamp >= ours.timestamp
	if newer && theirs.value != ours.value && !c.own[theirs] {
		ours.superseded = true
	}
}

// check fails if a key has a newer record. Unless the partition is complete, a key that it lacks may also have been deleted
// by a tombstone that is gone, if the entry's record is from before the horizon.
func (c *keyCheck) check(topic string, complete bool, horizon int64) error {
	var replaced, revived []string
	for key, s := range c.last {
		switch {
		case s.superseded:
			replaced = append(replaced, key)
		case !s.found && !complete && s.value != 0 && s.timestamp < horizon:
			revived = append(revived, key)
		}
	}
	const remedy = "produce them to another topic, and copy what is still current from there, or pass --accept-loss"
	switch {
	case len(replaced) > 0:
		return fmt.Errorf("topic %s is compacted, and the records would replace newer values of %s, such as %.80q; %s", topic, humanize.Plural(len(replaced), "key"), slices.Min(replaced), remedy)
	case len(revived) > 0:
		return fmt.Errorf("topic %s is compacted, and the records are older than its delete.retention.ms, so they could bring back %s deleted since, such as %.80q; %s",
			topic, humanize.Plural(len(revived), "key"), slices.Min(revived), remedy)
	}
	return nil
}
