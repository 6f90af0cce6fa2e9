package loglet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// led is the roster of broker 1, which leads brokers 2 and 3, and its clock.
type led struct {
	*roster
	now time.Time
}

func newLed(inSync ...int32) *led {
	cfg := DefaultConfig()
	cfg.BrokerID = 1
	l := &metadata.Loglet{Members: []consensus.Member{{BrokerID: 1, ReplicaID: 1}, {BrokerID: 2, ReplicaID: 2}, {BrokerID: 3, ReplicaID: 3}}}
	r := &led{newRoster(&cfg, l), time.Unix(1e9, 0)}
	r.begin(inSync, 1, r.now)
	return r
}

// round lets half a second pass, after which the members report these indexes; 0 is silence.
func (r *led) round(applied ...uint64) (inSync []int32) {
	r.now = r.now.Add(r.cfg.ReportInterval)
	for n, index := range applied {
		if index > 0 {
			r.hear(Progress{Broker: int32(n + 1), Replica: uint64(n + 1), Applied: index, Bytes: int64(index), Synced: index}, r.now)
		}
	}
	for _, lag := range r.outlook(r.now).Members {
		if lag.InSync {
			inSync = append(inSync, lag.Broker)
		}
	}
	return inSync
}

func TestMembersInSync(t *testing.T) {
	tests := []struct {
		name   string
		before []int32
		third  func(leader uint64) uint64
		want   bool
	}{
		{"level", nil, func(leader uint64) uint64 { return leader }, true},
		{"always a little behind", nil, func(leader uint64) uint64 { return leader - 5 }, true},
		{"at half speed", []int32{1, 2, 3}, func(leader uint64) uint64 { return leader / 2 }, false},
		{"stuck", []int32{1, 2, 3}, func(uint64) uint64 { return 1 }, false},
		{"silent", []int32{1, 2, 3}, func(uint64) uint64 { return 0 }, false},
	}
	for _, tt := range tests {
		r := newLed(tt.before...)
		var inSync []int32
		for leader := uint64(100); leader < 20_000; leader += 100 {
			inSync = r.round(leader, leader, tt.third(leader))
		}
		if slices.Contains(inSync, 3) != tt.want || !slices.Contains(inSync, 2) {
			t.Errorf("%s: brokers %v are in sync", tt.name, inSync)
		}
	}
}

func TestStableAndHolders(t *testing.T) {
	r := newLed(1, 2, 3)
	want := func(stable uint64, holders []int32, enough, all bool) {
		t.Helper()
		gotHolders, gotEnough, gotAll := r.holders(1, 10, r.now)
		if got := r.outlook(r.now).Stable; got != stable || !slices.Equal(gotHolders, holders) || gotEnough != enough || gotAll != all {
			t.Errorf("stable %d, holders %v, enough %t, all %t; want %d, %v, %t, %t", got, gotHolders, gotEnough, gotAll, stable, holders, enough, all)
		}
	}
	r.round(10, 9, 0)
	want(0, []int32{1}, false, false)
	r.round(10, 10, 5)
	want(5, []int32{1, 2}, true, false)
	r.round(10, 3, 10) // broker 2 has restarted
	want(10, []int32{1, 2, 3}, true, true)
	if r.hear(Progress{Broker: 3, Replica: 9, Synced: 99}, r.now) {
		t.Error("a broker with another disk counts as a member")
	}
	for _, id := range []int32{2, 3} {
		r.hear(Progress{Broker: id, Replica: uint64(id), Broken: "its log is gone"}, r.now)
	}
	want(10, []int32{1}, true, true)
}

func TestWhoASealWaitsFor(t *testing.T) {
	type state func(*peer)
	var (
		holds        state = func(p *peer) { p.Synced = 10 }
		behind       state = func(*peer) {}
		silent       state = func(p *peer) { p.heard = time.Time{} }
		replaced     state = func(p *peer) { p.Synced, p.gone = 10, true }
		restarted    state = func(p *peer) { p.Synced, p.Epoch, p.registered = 10, 4, 5 }
		lacksIt      state = func(p *peer) { p.Synced, p.Broken, p.Lacks = 10, "lost", []uint32{0, 1} }
		lacksAnother state = func(p *peer) { p.Synced, p.Broken, p.Lacks = 10, "lost", []uint32{0, 2} }
	)
	for name, tt := range map[string]struct {
		members []state
		want    []int32 // nil: it waits
	}{
		"not for a replaced disk":                      {[]state{holds, lacksIt, replaced}, []int32{1}},
		"not for a silent member beside a lacking one": {[]state{holds, lacksIt, silent}, []int32{1}},
		"for a member that is catching up":             {[]state{holds, behind, replaced}, nil},
		"for one of two silent members":                {[]state{holds, silent, silent}, nil},
		"for a new report after a restart":             {[]state{holds, restarted, silent}, nil},
		"for the only member that may have it":         {[]state{lacksIt, lacksIt, silent}, nil},
		"another partition is no obstacle":             {[]state{lacksIt, lacksAnother, lacksAnother}, []int32{2, 3}},
	} {
		r := newLed()
		for n, set := range tt.members {
			set(r.members[n])
		}
		if got, enough, _ := r.holders(1, 10, r.now); enough != (tt.want != nil) || enough && !slices.Equal(got, tt.want) {
			t.Errorf("%s: holders %v, enough %t; want %v", name, got, enough, tt.want)
		}
	}
}

func TestWhyEnd(t *testing.T) {
	r := newLed(1, 2, 3)
	r.round(10, 10, 5)
	want := func(bytes int64, age time.Duration, why string) {
		t.Helper()
		if got := r.whyEnd(r.outlook(r.now), bytes, age, time.Hour); !strings.HasPrefix(got, why) || (got == "") != (why == "") {
			t.Errorf("got %q, want %q", got, why)
		}
	}
	want(r.cfg.MaxLagBytes, r.cfg.MaxLagTime, "")
	want(r.cfg.MaxLagBytes+1, 0, "broker 3 is more than 1073741824 bytes behind")
	want(0, time.Minute, "broker 3 is more than 30s behind")
	r.now = r.now.Add(time.Minute)
	r.round(10, 0, 10)
	want(0, 0, "broker 2 has been silent")
	r.now = r.now.Add(time.Minute)
	r.round(10, 0, 0)
	want(r.cfg.MaxLagBytes+1, time.Minute, "")
}

func TestLagOfAMember(t *testing.T) {
	r := newLed(1, 2, 3)
	after := func(rounds int, third uint64, want Lag) {
		t.Helper()
		for range rounds {
			r.round(100, 100, third)
		}
		want.Broker = 3
		equal(t, "lag", r.outlook(r.now).Members[2], want)
	}
	after(20, 1, Lag{InSync: true, Bytes: 99, Time: 20 * interval})
	after(1, 40, Lag{Bytes: 60, Time: 21 * interval})
	after(1, 100, Lag{InSync: true})
	after(4, 0, Lag{InSync: true, Silent: 4 * interval})
	after(1, 0, Lag{Time: 5 * interval, Silent: 5 * interval})
}

func TestMemberIsInSyncOnceItReachesARecentIndex(t *testing.T) {
	for late, want := range map[time.Duration]bool{0: true, 1: false} {
		r := newLed()
		r.now = r.now.Add(3*interval + late)
		equal(t, "in sync", slices.Contains(r.round(100, 100, 1), 3), want)
	}
}
