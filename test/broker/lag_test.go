package broker_test

import (
	"fmt"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// wantLag waits until a group has the same lag in the list and the description of the command line, and in the survey
// behind the console. It then checks the metric.
func (s *scraped) wantLag(t *testing.T, group string, want int64) {
	t.Helper()
	client := s.client(t, root)
	until(s.ctx, t, fmt.Sprintf("every view shows a lag of %d for %s", want, group), func() bool {
		listed, listErr := s.adm.ListGroups(s.ctx)
		list, sumErr := adminclient.SummarizeGroups(s.ctx, client, kadm.ListedGroups{group: listed[group]})
		described, describeErr := adminclient.DescribeGroup(s.ctx, client, group)
		var sum int64
		for _, o := range described.Offsets {
			sum += max(o.Lag, 0)
		}
		survey, err := s.brokers[0].History().RecentSurvey(s.ctx)
		must.NoError(t, err)
		g := survey.Groups[group]
		return listErr == nil && sumErr == nil && describeErr == nil &&
			list[0].Lag != nil && *list[0].Lag == want && sum == want && g.ExactAge() && g.Records == want
	})
	s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK, fmt.Sprintf(`quorate_consumergroup_lag_records{consumergroup=%q,topic="t"} %d`, group, want))
}

func TestEveryViewHasTheSameLag(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := startScraped(t, func(c *broker.Config, _ *httpserver.Config) { c.Metrics.ShowAllNames = true })
	s.fill(t, "t", 6, time.Now().Add(-time.Hour))
	at := func(first, second int64) kadm.Offsets {
		return kadm.Offsets{"t": {0: {Topic: "t", At: first}, 1: {Topic: "t", Partition: 1, At: second}}}
	}
	trim := func(first, second int64) {
		deleted, err := s.adm.DeleteRecords(s.ctx, at(first, second))
		must.NoError(t, err)
		must.NoError(t, deleted.Error())
	}
	wantLags := func(uncommitted, half, queue int64, series ...string) {
		t.Helper()
		for group, want := range map[string]int64{"classic": uncommitted, "modern": uncommitted, "half": half, "queue": queue} {
			s.wantLag(t, group, want)
		}
		s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK, append(series, `kafka_consumergroup_lag_sum{consumergroup="half",topic="t"} 5`,
			`!kafka_.*"classic",topic`, fmt.Sprintf(`kafka_consumergroup_lag_sum{consumergroup="queue",topic="t"} %d`, queue))...)
	}

	classic := s.client(t, root, kgo.ConsumerGroup("classic"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	modern := s.client(t, root, kgo.ConsumerGroup("modern"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.ServerSideBalancer())
	s.commit(t, "half", "t", 1)
	_, err := s.adm.AlterShareGroupOffsets(s.ctx, "queue", at(6, 0))
	must.NoError(t, err)
	worker := s.client(t, root, kgo.ShareGroup("queue"), kgo.ConsumeTopics("t"))
	taken := worker.PollFetches(s.ctx).Records()
	if len(taken) != 6 {
		t.Fatalf("got %d records, want those of the second partition", len(taken))
	}
	worker.MarkAcks(kgo.AckAccept, taken[1], taken[4])
	worker.MarkAcks(kgo.AckRelease, taken[0], taken[2], taken[3], taken[5])
	must.NoError(t, worker.FlushAcks(s.ctx))
	worker.Close()
	wantLags(12, 11, 4, `quorate_consumergroup_lag_seconds{consumergroup="classic",topic="t"} 3[6-9]\d\d`)

	trim(3, 3)
	wantLags(6, 6, 2)
	for to, want := range map[string]int64{"earliest": 0, "latest": 3} {
		target, err := adminclient.ParseResetTarget(to, time.Now())
		must.NoError(t, err)
		plan, err := adminclient.PlanReset(s.ctx, s.client(t, root), adminclient.GroupRef{Name: "half"}, []string{"t"}, nil, target)
		if err != nil || plan[0].Skipped != want {
			t.Errorf("a reset to %s: got %+v, %v, want %d records skipped", to, plan, err, want)
		}
	}

	trim(6, 6)
	wantLags(0, 0, 0, `quorate_consumergroup_lag_seconds{consumergroup="half",topic="t"} 0`)

	classic.Close()
	modern.Close()
	s.frozen.Store(true)
	if rates, _ := s.brokers[0].History().TopicRates(s.ctx, root); !math.IsNaN(rates["t"].BytesIn) {
		t.Errorf("without one of its leaders, the topic has the rates %+v", rates["t"])
	}
}

func TestLagCountsOnlyWhatAGroupCanGet(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := startScraped(t, func(c *broker.Config, _ *httpserver.Config) { c.Metrics.ShowAllNames = true })
	s.fill(t, "t", 1, time.Now())
	s.commit(t, "consumers", "t", 1, 1)
	for _, queue := range []string{"strict", "lax"} {
		_, err := s.adm.AlterShareGroupOffsets(s.ctx, queue, kadm.Offsets{"t": {0: {Topic: "t", At: 1}, 1: {Topic: "t", Partition: 1, At: 1}}})
		must.NoError(t, err)
	}
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "strict",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.isolation.level", Value: new("read_committed")}},
	}}}
	producer := s.client(t, root, kgo.TransactionalID("checkout"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequestRetries(100))
	_, err := alter.RequestWith(s.ctx, producer)
	must.NoError(t, err)

	const none, anHour, twoHours = "0", `[3-6]\d\d\d`, `[7-9]\d\d\d`
	want := func(records int64, seconds string, groups ...string) {
		t.Helper()
		for _, group := range groups {
			s.wantLag(t, group, records)
			s.expect(t, 1, "/metrics/cluster", nil, http.StatusOK, fmt.Sprintf(`quorate_consumergroup_lag_seconds{consumergroup=%q,topic="t"} %s`, group, seconds))
		}
	}
	write := func(records int, age time.Duration) {
		must.NoError(t, producer.BeginTransaction())
		for range records {
			must.NoError(t, producer.ProduceSync(s.ctx, &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-age)}).FirstErr())
		}
	}
	write(3, 2*time.Hour)
	want(3, twoHours, "lax")
	want(0, none, "consumers", "strict")
	must.NoError(t, producer.EndTransaction(s.ctx, kgo.TryAbort))
	want(4, twoHours, "lax")
	want(0, none, "consumers", "strict")
	write(1, time.Hour)
	must.NoError(t, producer.EndTransaction(s.ctx, kgo.TryCommit))
	want(6, twoHours, "lax")
	want(2, anHour, "consumers", "strict")
}
