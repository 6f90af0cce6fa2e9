package kafkaexporter

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/protocol/grouplag"
)

func groupsPage(t *testing.T, groups map[string]timeseries.GroupLag, extents []timeseries.Extent) (page string, samples []string) {
	t.Helper()
	var out strings.Builder
	w := &text{out: bufio.NewWriter(&out)}
	writeGroups(w, groups, map[string][]timeseries.Extent{"t": extents})
	if err := w.out.Flush(); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if !strings.HasPrefix(line, "#") {
			samples = append(samples, strings.TrimSpace(line))
		}
	}
	return out.String(), samples
}

// reading returns a group of two members that reads the topic t.
func reading(total grouplag.Lag, committed ...timeseries.PartitionLag) timeseries.GroupLag {
	return timeseries.GroupLag{Members: 2, Topics: []timeseries.TopicLag{{Topic: "t", Lag: total, Committed: committed}}}
}

func TestGroupsFollowKafkaExporter(t *testing.T) {
	g := reading(grouplag.Lag{Records: 9, Age: time.Minute, Counted: 2, Unknown: 1},
		timeseries.PartitionLag{Partition: 1, Committed: 1<<53 + 1, End: 1<<53 + 4}, timeseries.PartitionLag{Partition: 2, Committed: 7, End: grouplag.None})
	_, got := groupsPage(t, map[string]timeseries.GroupLag{"g": g}, []timeseries.Extent{{Known: true}, {Known: true}, {}})
	want := []string{
		`kafka_consumergroup_members{consumergroup="g"} 2`,
		`quorate_consumergroup_lag_records{consumergroup="g",topic="t"} 9`,
		`quorate_consumergroup_lag_seconds{consumergroup="g",topic="t"} 60`,
		`quorate_consumergroup_lag_unknown_partitions{consumergroup="g",topic="t"} 1`,
		`kafka_consumergroup_current_offset_sum{consumergroup="g",topic="t"} 9007199254740999`,
		`kafka_consumergroup_lag_sum{consumergroup="g",topic="t"} 3`,
		`kafka_consumergroup_current_offset{consumergroup="g",topic="t",partition="0"} -1`,
		`kafka_consumergroup_current_offset{consumergroup="g",topic="t",partition="1"} 9007199254740993`,
		`kafka_consumergroup_current_offset{consumergroup="g",topic="t",partition="2"} 7`,
		`kafka_consumergroup_lag{consumergroup="g",topic="t",partition="0"} -1`,
		`kafka_consumergroup_lag{consumergroup="g",topic="t",partition="1"} 3`,
		`quorate_cluster_omitted_group_partitions 0`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestUnknownLagIsNotZero(t *testing.T) {
	leaderless := reading(grouplag.Lag{Unknown: 1}, timeseries.PartitionLag{End: grouplag.None})
	_, samples := groupsPage(t, map[string]timeseries.GroupLag{"g": leaderless}, []timeseries.Extent{{}})
	if all := strings.Join(samples, "\n"); strings.Count(all, "_lag") != strings.Count(all, "_lag_unknown") {
		t.Errorf("got\n%s", all)
	}
}

func TestAnyGroupIDIsAValidLabel(t *testing.T) {
	groups := map[string]timeseries.GroupLag{}
	want := map[string]int{}
	for id, shown := range map[string]string{
		"a\"} 1\nup{x=\"": "a\"} 1\nup{x=\"", `back\slash`: `back\slash`, "ü\r\t": "ü\r\t", "\x00": `"\x00"`,
		"\xfe": `"\xfe"`, "\xff": `"\xff"`, `"\xff"`: `"\xff"`,
	} {
		groups[id], want[shown] = timeseries.GroupLag{}, 1
	}
	page, _ := groupsPage(t, groups, nil)
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]int{}
	for _, m := range families["kafka_consumergroup_members"].GetMetric() {
		got[m.GetLabel()[0].GetValue()]++
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestGroupPartitionsAreLimited(t *testing.T) {
	one := reading(grouplag.Lag{Records: 5, Counted: 1}, timeseries.PartitionLag{End: 5})
	page, samples := groupsPage(t, map[string]timeseries.GroupLag{"g": one}, make([]timeseries.Extent, maxGroupPartitions+1))
	if len(samples) != 7 || !strings.Contains(page, "omitted_group_partitions 500001\n") || !strings.Contains(page, `lag_sum{consumergroup="g",topic="t"} 5`) {
		t.Errorf("got %d samples: %.2000s", len(samples), page)
	}
}
