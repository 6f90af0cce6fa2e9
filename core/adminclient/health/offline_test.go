package health

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

func TestOfflinePartitionsNameTheAwaitedBrokers(t *testing.T) {
	const (
		orders = "orders-0: no leader; replicas [1,2,3], in sync [3]"
		advice = ", which may have records that the others lack; to continue without those records, run: quorate topic elect --unclean "
	)
	another := func(name string) func(*Facts) {
		return func(f *Facts) {
			p := kadm.PartitionDetail{Topic: name, Leader: -1, Replicas: []int32{3, 1}, ISR: []int32{3}}
			f.Topics[name] = kadm.TopicDetail{Topic: name, Partitions: kadm.PartitionDetails{0: p}}
		}
	}
	for name, tt := range map[string]struct {
		fenced, eligible []int32
		change           func(*Facts)
		want             []string
	}{
		"all replicas are up":         {want: []string{orders}},
		"a member of the ISR is down": {fenced: []int32{1, 3}, want: []string{orders + "; waiting for broker 3" + advice + "orders"}},
		"an eligible replica is down": {fenced: []int32{1, 2}, eligible: []int32{2}, want: []string{orders + "; waiting for broker 2" + advice + "orders"}},
		"the only candidate is up":    {fenced: []int32{1, 2}, want: []string{orders + "; waiting for brokers [1,2]" + advice + "orders"}},
		"no replica could lead":       {fenced: []int32{1, 2, 3}, eligible: []int32{2}, want: []string{orders + "; waiting for brokers [2,3]"}},
		"a member of the ISR hangs": {change: func(f *Facts) {
			f.Evidence.Views = map[int32]diagnosis.View{1: {Broker: 1, Sidelined: map[int32]string{3: "its disk hangs"}}}
		}, want: []string{orders + "; waiting for broker 3" + advice + "orders"}},
		"a loglet lacks a majority": {fenced: []int32{1, 3}, change: func(f *Facts) {
			carry(f, logletstatus.State{Now: "raft"}, -1, logletstatus.Member{})
		}, want: []string{orders + "; waiting for brokers [1,3]" + advice + "orders"}},
		"one command for all topics": {fenced: []int32{3}, change: another("payments"), want: []string{
			orders + "; waiting for broker 3" + advice + "orders payments",
			"payments-0: no leader; replicas [3,1], in sync [3]; waiting for broker 3",
		}},
		"a name that looks like a flag": {fenced: []int32{3}, change: another("-x"), want: []string{
			"-x-0: no leader; replicas [3,1], in sync [3]; waiting for broker 3" + advice + "-- -x orders",
			orders + "; waiting for broker 3",
		}},
	} {
		f := healthy()
		partition(&f, kadm.PartitionDetail{Leader: -1, ISR: []int32{3}})
		f.Eligible = map[Partition][]int32{{"orders", 0}: tt.eligible}
		for _, id := range tt.fenced {
			f.Brokers[id-1].IsFenced = true
		}
		if tt.change != nil {
			tt.change(&f)
		}
		if got := offlinePartitions(f); !slices.Equal(got, tt.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, tt.want)
		}
	}
}
