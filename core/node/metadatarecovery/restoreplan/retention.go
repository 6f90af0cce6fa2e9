package restoreplan

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// ErrWouldDelete is wrapped by the error for a restore after which the nodes would delete records that they keep now.
var ErrWouldDelete = errors.New("the restored settings would delete records")

// The topic settings that decide which records are kept.
const (
	cleanupPolicy   = "cleanup.policy"
	retentionMillis = "retention.ms"
	retentionBytes  = "retention.bytes"
	compactionLag   = "min.compaction.lag.ms"
	tombstoneLife   = "delete.retention.ms"
)

// RetentionDefaults returns the values of a config file that may decide what is kept. The result is never nil.
func RetentionDefaults(static metadata.Static) metadata.Static {
	defaults := static.Proposals()
	if value, ok := static["log.segment.bytes"]; ok {
		defaults["log.segment.bytes"] = value
	}
	return defaults
}

// Expiry is a setting with which a restored topic would lose records.
type Expiry struct {
	Topic   string `json:"topic"`
	Setting string `json:"setting"`
	// Restored is the value after the restore. Safe keeps the records; it is the present value if that is known.
	Restored string `json:"restored"`
	Safe     string `json:"safe"`
	// Keep is what --keep takes for this topic: its name, or its id if other topics have had that name.
	Keep string `json:"keep"`
}

// Refusal returns an error that wraps ErrWouldDelete, or nil if there are no expiries.
func Refusal(expiries []Expiry) error {
	if len(expiries) == 0 {
		return nil
	}
	var keep []string
	for _, e := range expiries {
		keep = append(keep, e.Keep)
	}
	e := expiries[0]
	return fmt.Errorf("%w, such as those of topic %s, with %s=%s instead of %s; on every node, add --keep %s to keep them, or --accept-expiry",
		ErrWouldDelete, e.Topic, e.Setting, e.Restored, e.Safe, strings.Join(slices.Compact(keep), ","))
}

// rollback is one node's settings without the restore and with it.
type rollback struct {
	Survey
	before, after metadata.BrokerConfig
}

// rollbacks returns each node's settings at its start, and once the cluster has agreed on the config files. The two
// differ if the restore removes a value that was set at run time, or if the files were changed meanwhile.
func (p *Plan) rollbacks(restored *metadata.Image) (atStart, agreed []rollback, err error) {
	between := func(before, after *metadata.Image) (all []rollback) {
		for _, s := range p.in.Surveys {
			all = append(all, rollback{s, before.BrokerConfig(s.Node, s.Defaults), after.BrokerConfig(s.Node, s.Defaults)})
		}
		return all
	}
	before, err := p.withAgreement(p.present())
	if err != nil {
		return nil, nil, err
	}
	after, err := p.withAgreement(restored)
	if err != nil {
		return nil, nil, err
	}
	return between(p.present(), restored), between(before, after), nil
}

// withAgreement returns only the brokers' settings of img, as they would be once all brokers have started. An absent
// one keeps the file that it last started with, or else gets the first node's.
func (p *Plan) withAgreement(img *metadata.Image) (*metadata.Image, error) {
	d := metadata.NewDelta(metadata.Empty())
	records := slices.DeleteFunc(img.Records(), func(rec metadata.Record) bool {
		c, isSetting := rec.(metadata.ConfigRecord)
		return !isSetting || c.Resource.Type != metadata.BrokerResource
	})
	for i, id := range slices.Sorted(maps.Keys(p.brokers)) {
		file := img.File(id)
		if at := slices.IndexFunc(p.in.Surveys, func(s Survey) bool { return s.Node == id }); at >= 0 || file == nil {
			file = p.in.Surveys[max(0, at)].Defaults
		}
		records = slices.Insert(records, i, metadata.Record(metadata.RegisterBrokerRecord{ID: id, Epoch: int64(i + 1)}))
		records = append(records, metadata.FileRecord(id, metadata.UUID{}, file))
	}
	if err := d.ReplayAll(records); err != nil {
		return nil, err
	}
	values, _ := d.Snapshot().Agree(true)
	if err := d.Replay(metadata.AgreedRecord(values)); err != nil {
		return nil, err
	}
	return d.Snapshot(), nil
}

// protect compares the restored settings with the present ones, and notes in p.expiries what would delete records. It
// returns the records that keep the longer lifetimes, and that give the kept topics safe values, because the defaults
// that they inherit are rolled back too.
func (p *Plan) protect(topics []topic, restored *metadata.Image) (records []metadata.Record, _ error) {
	atStart, agreed, err := p.rollbacks(restored)
	if err != nil {
		return nil, err
	}
	for _, s := range settings.ClusterSettings {
		before, after := agreed[0].before.Expected().ClusterValue(s), agreed[0].after.Expected().ClusterValue(s)
		if p.Present != nil && s.ShortensLifetime(before, after) {
			records = append(records, metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: s.Name, Value: &before})
		}
	}
	all := atStart
	for _, r := range agreed { // where the files still differ, any node's may prevail
		all = append(all, rollback{r.Survey, r.before.Proposed(), r.after.Proposed()})
	}
	for _, t := range topics {
		for _, e := range p.expiriesOf(t, restored, all) {
			if t.kept {
				records = append(records, metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, t.name), Name: e.Setting, Value: &e.Safe})
				continue
			}
			e.Keep = p.nameForKeep(t)
			p.expiries = append(p.expiries, e)
		}
	}
	return records, nil
}

// expiriesOf returns a topic's expiries by setting, each with the value that is safe on all nodes.
func (p *Plan) expiriesOf(t topic, restored *metadata.Image, rollbacks []rollback) []Expiry {
	found := map[string]Expiry{}
	for _, r := range rollbacks {
		after := restored.TopicConfig(t.name, r.after)
		var safe map[string]string
		if _, known := p.present().TopicByID(t.id); known {
			safe = valuesThatKeep(p.Present.TopicConfig(t.name, r.before), after)
		} else {
			safe = p.valuesForCopies(t, r.Survey, after)
		}
		for name, value := range safe {
			if earlier, seen := found[name]; !seen || isLower(number(earlier.Safe), number(value)) {
				e := Expiry{Topic: t.name, Setting: name, Safe: value}
				e.Restored, _, _ = after.Value(name)
				found[name] = e
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b Expiry) int { return strings.Compare(a.Setting, b.Setting) })
}

func (p *Plan) nameForKeep(t topic) string {
	if found := p.matching(t.name, false); len(found) > 1 {
		return t.id.String()
	}
	return t.name
}

// valuesForCopies returns the values without which a node would delete records of a topic whose last settings are lost.
func (p *Plan) valuesForCopies(t topic, s Survey, after metadata.TopicConfig) map[string]string {
	safe := map[string]string{}
	if !after.Deletes() {
		return safe
	}
	for n := range int32(t.partitions) {
		for _, c := range p.copies[partitionID{t.id, n}] {
			if c.node != s.Node || !p.used[location{c.node, c.Dir}] || c.End <= c.Start {
				continue
			}
			if oldest, known := s.Oldest[c.Dir]; known && isLower(after.RetentionMillis(), max(0, s.Clock.UnixMilli()-oldest)) {
				safe[retentionMillis] = "-1"
			}
			if isLower(after.RetentionBytes(), max(0, c.Bytes-after.SegmentBytes())) { // a log exceeds its limit by up to a segment
				safe[retentionBytes] = "-1"
			}
		}
	}
	return safe
}

// valuesThatKeep returns the values of before without which after would delete more.
func valuesThatKeep(before, after metadata.TopicConfig) map[string]string {
	safe := map[string]string{}
	keep := func(name string) { safe[name], _, _ = before.Value(name) }
	limited := after.RetentionMillis() >= 0 || after.RetentionBytes() >= 0
	beginsCompaction, beginsDeletion := after.Compacts() && !before.Compacts(), after.Deletes() && !before.Deletes() && limited
	keepsPolicy := beginsCompaction || beginsDeletion
	if keepsPolicy {
		keep(cleanupPolicy)
	}
	for _, limit := range []struct {
		name    string
		applies func(metadata.TopicConfig) bool
		value   func(metadata.TopicConfig) int64
	}{
		{retentionMillis, metadata.TopicConfig.Deletes, metadata.TopicConfig.RetentionMillis},
		{retentionBytes, metadata.TopicConfig.Deletes, metadata.TopicConfig.RetentionBytes},
		{compactionLag, metadata.TopicConfig.Compacts, metadata.TopicConfig.MinCompactionLagMillis},
		{tombstoneLife, metadata.TopicConfig.Compacts, metadata.TopicConfig.DeleteRetentionMillis},
	} {
		// With the former policy, a limit applies again even if after does not use it.
		applies := limit.applies(before) && (limit.applies(after) || keepsPolicy)
		if applies && isLower(limit.value(after), limit.value(before)) {
			keep(limit.name)
		}
	}
	return safe
}

// isLower compares two limits, of which a negative one is unlimited.
func isLower(a, b int64) bool { return a >= 0 && (b < 0 || a < b) }

// number returns a limit, or -1 for a value that is none.
func number(value string) int64 {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return -1
	}
	return n
}
