package mirror

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// A shorter retention deletes records, so it must reach only the copy of the same topic.
func TestWhichTopicsFollowTheSourcesRetention(t *testing.T) {
	const short = "cleanup.policy=delete retention.bytes=-1 retention.ms=5"
	for name, tt := range map[string]struct {
		state, ours, theirs string
		create              bool
		want                string
	}{
		"a live topic":             {"live", "", short, false, short},
		"unchanged":                {"live", short, short, true, ""},
		"more partitions":          {"grown", short, short, true, short},
		"incomplete settings":      {"live", "", "retention.ms=5", true, ""},
		"a paused topic":           {"paused", "", short, true, ""},
		"a recreated topic":        {"recreated", "", short, true, ""},
		"a promoted topic":         {"promoted", "", short, true, ""},
		"this cluster's own topic": {"own", "", short, true, ""},
		"a new topic":              {"new", "", short, true, short},
		"new, before its ACLs":     {"new", "", short, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var records []metadata.Record
			if tt.ours != "" {
				records = append(records, copiedWith(tt.ours))
			}
			v, img := scene(t, tt.state, records...)
			pay := kmsg.DescribeConfigsResponseResource{ResourceName: "pay"}
			for name, value := range settingsMap(strings.Fields(tt.theirs)) {
				pay.Configs = append(pay.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value})
			}
			s := surround(t, v, img, &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{pay}})
			v.copyTopics(t.Context(), v.selected(), tt.create)
			var got []string
			for _, topic := range s.topics {
				got = append(got, topic.Name+": "+strings.Join(topic.Settings, " "))
			}
			wantText(t, strings.Join(got, "\n"), tt.want)
		})
	}
}

// copiedWith records the settings that "pay" has from the source.
func copiedWith(list string) metadata.Record {
	return metadata.MirrorTopicRecord{TopicID: payID, Source: "old", SourceID: payID, Settings: strings.Fields(list)}
}

// Local retention deletes records from the disks, so it follows only for a topic that is tiered here.
func TestLocalRetentionFollowsOnlyWithAStore(t *testing.T) {
	for name, tt := range map[string]struct {
		ours, tiered          string
		store                 bool
		wantLocal, wantTiered string
	}{
		"tiered on both sides":     {"", "true", true, "1", "true"},
		"no store here":            {"", "true", false, "", ""},
		"turned off at the source": {"local.retention.bytes=-2", "false", true, "1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			v, img := scene(t, "live", copiedWith(tt.ours))
			v.cfg.Images, v.cfg.Static = fixedImage{img: img}, metadata.Static{settings.RemoteStorageSystem: strconv.FormatBool(tt.store)}
			theirs := "cleanup.policy=delete retention.bytes=-1 retention.ms=5 local.retention.ms=1 remote.storage.enable=" + tt.tiered
			copied, err := v.settingsOf("pay", source.Settings{Values: settingsMap(strings.Fields(theirs))})
			must.NoError(t, err)
			if got := settingsMap(copied); got["local.retention.ms"] != tt.wantLocal || got[settings.RemoteStorage] != tt.wantTiered {
				t.Errorf("got %q, want %+v", copied, tt)
			}
		})
	}
}

// A promotion keeps the copied settings, so they must not be those that the source has only until its nodes agree.
func TestProvisionalValuesAreNotCopied(t *testing.T) {
	for earlier, want := range map[string]string{"": "retention.ms=5", "retention.ms=1": "retention.ms=5", "retention.ms=9": "retention.ms=9"} {
		v, img := scene(t, "live", copiedWith(earlier))
		pay := kmsg.DescribeConfigsResponseResource{ResourceName: "pay", Configs: []kmsg.DescribeConfigsResponseResourceConfig{
			{Name: "retention.ms", Value: new("-1")}, {Name: "retention.bytes", Value: new("-1")}, {Name: "cleanup.policy", Value: new("delete")},
		}}
		protocol.MarkProvisional(&pay.Configs[0], "5")
		s := surround(t, v, img, &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{pay}})
		v.copyTopics(t.Context(), v.selected(), false)
		if len(s.topics) != 1 || !strings.HasSuffix(strings.Join(s.topics[0].Settings, " "), want) {
			t.Errorf("after %q: got %v, want %s", earlier, s.topics, want)
		}
	}
}

func TestPromotionSeesThroughAProvisionalDefault(t *testing.T) {
	v, img := scene(t, "live", copiedWith("retention.ms=-1"), metadata.FileRecord(1, metadata.UUID{}, metadata.Static{"log.retention.ms": "5"}))
	pay, _ := img.Topic("pay")
	p := promotion{overseer: v.overseer("old"), img: img}
	if got := p.retention(pay, false); got != retentionLifted {
		t.Errorf("got %d, want the retention to be turned off", got)
	}
}
