package restoreplan

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/test/must"
)

// onLoglet returns the records of orders-0 on a loglet of brokers 1 to 3.
func onLoglet(epoch int32, inSync ...int32) []metadata.Record {
	return onBackend("raft", epoch, inSync...)
}

// onBackend is like onLoglet, with the name of the loglet's backend.
func onBackend(backend string, epoch int32, inSync ...int32) []metadata.Record {
	l := metadata.Loglet{ID: 4, Backend: backend, Terms: 1, Leader: inSync[0], InSync: inSync, Formed: true, Slots: 1}
	for id := range int32(3) {
		l.Members = append(l.Members, consensus.Member{ReplicaID: uint64(id + 1), BrokerID: id + 1, Role: consensus.Voter})
	}
	return []metadata.Record{
		metadata.FeatureLevelRecord{Level: metadata.LowestServedLevel},
		metadata.OffersRecord{Broker: 1, Offers: []metadata.Offer{{Backend: backend}}},
		metadata.LogletRecord{Loglet: l},
		metadata.TopicRecord{Name: "orders", ID: ordersID},
		metadata.PartitionRecord{
			TopicID: ordersID, Replicas: l.Brokers(), ISR: inSync, Leader: l.Leader, LeaderEpoch: epoch,
			Slot: &metadata.Slot{Loglet: l.ID, Stage: metadata.Carried, Number: 1},
		},
	}
}

// wantInSyncReplicas checks that orders-0 has left a loglet on which it had this epoch.
func wantInSyncReplicas(t *testing.T, img *metadata.Image, epoch int32, isr ...int32) {
	t.Helper()
	p := img.Partition(ordersID, 0)
	if p.Slot != nil || img.HasLoglets() || img.NextLoglet() != 5 {
		t.Errorf("got slot %v, loglets %t and next loglet %d; want none, none and 5", p.Slot, img.HasLoglets(), img.NextLoglet())
	}
	if !slices.Equal(p.ISR, isr) || p.Leader != metadata.NoLeader || p.LeaderEpoch <= epoch+metadata.MaxUnrecordedTerms {
		t.Errorf("got %+v, want ISR %v, no leader and an epoch that the loglet cannot have reached from %d", p, isr, epoch)
	}
}

func TestRestoreEndsLoglets(t *testing.T) {
	const epoch = 300_000_000 // ahead of the clock
	img := imageOf(t, onLoglet(epoch, 1, 2)...)
	// Node 3 led for a while, and the members in sync have not applied its records yet.
	surveys := surveysOf(t, []int32{1, 2, 3}, img, logOf(1, 9, epoch-2, 0), logOf(2, 9, epoch-2, 0), logOf(3, 12, epoch-2, 0, epoch-1, 9))
	plan, err := NewPlan(Input{File: img, Surveys: surveys})
	must.NoError(t, err)
	wantInSyncReplicas(t, plan.Image, epoch, 3)
	if got := plan.Report(1).OnBackend; !slices.Equal(got, []string{"orders-0"}) {
		t.Errorf("the report warns of %v, want orders-0", got)
	}
}

func TestRestoreWarnsOfALostLeaderOnAPlugin(t *testing.T) {
	all := []nodeCopy{own(1, 7, 9), own(2, 7, 9), own(3, 7, 9)}
	for _, tt := range []struct {
		backend string
		copies  []nodeCopy
		behind  bool
	}{
		{"my-raft", all, false},
		{"my-raft", all[1:], true},
		{"etcd-raft", all[1:], false}, // its log completes the copies
	} {
		img := imageOf(t, onBackend(tt.backend, 7, 1, 2, 3)...)
		plan, err := NewPlan(Input{File: img, Surveys: surveysOf(t, []int32{1, 2, 3}, img, tt.copies...)})
		must.NoError(t, err)
		if got := plan.Report(1).Behind; (len(got) > 0) != tt.behind {
			t.Errorf("with %d copies on %s, the report lists %v as behind", len(tt.copies), tt.backend, got)
		}
	}
}

// Even a member that is in sync may lack the last commits, which groups have read.
func TestRestoreFromAMinorityOfALogletIsUnclean(t *testing.T) {
	img, all := imageOf(t, onBackend("etcd-raft", 7, 1, 2, 3)...), []nodeCopy{own(1, 7, 9), own(2, 7, 9)}
	for copies, want := range map[int]bool{1: true, 2: false} {
		plan, err := NewPlan(Input{File: img, Surveys: surveysOf(t, []int32{1, 2, 3}, img, all[:copies]...)})
		must.NoError(t, err)
		if got := plan.Image.Partition(ordersID, 0).UncleanEpoch > 0; got != want {
			t.Errorf("with %d copies, unclean is %t, want %t", copies, got, want)
		}
	}
}

func TestRestoreNamesTopicsThatInheritTheFormerBackend(t *testing.T) {
	byDefault := metadata.ConfigRecord{
		Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: settings.Replication, Value: new("my-raft"),
	}
	img := imageOf(t, append(orders(0, []int32{1}, 1), byDefault)...)
	surveys := surveysOf(t, []int32{1}, img, own(1, 0, 9))
	surveys[0].Backend, surveys[0].Configured = "my-raft", "etcd-raft"
	plan, err := NewPlan(Input{File: img, Surveys: surveys})
	must.NoError(t, err)
	if got := plan.Report(1).LeftBehind; !slices.Equal(got, []string{"orders"}) {
		t.Errorf("the report says that %v would return to my-raft, want orders", got)
	}
}

func TestRestoreChoosesOneHistoryOfAStoppedLoglet(t *testing.T) {
	img, suspect := imageOf(t, onLoglet(7, 1, 2, 3)...), own(3, 7, 9)
	suspect.Suspect = true
	plan, err := NewPlan(Input{File: img, Surveys: surveysOf(t, []int32{1, 2, 3}, img, own(1, 7, 8), own(2, 7, 9), suspect)})
	must.NoError(t, err)
	wantInSyncReplicas(t, plan.Image, 7, 2)
	if p := plan.Image.Partition(ordersID, 0); p.UncleanEpoch <= 8 || p.UncleanEpoch > p.LeaderEpoch {
		t.Errorf("got %+v, want an unclean election after an epoch that no log has", p)
	}
}

func TestLeaveLoglets(t *testing.T) {
	for _, tt := range []struct {
		inSync []int32
		copies []nodeCopy
		want   []int32
	}{
		{[]int32{1, 2, 3}, []nodeCopy{own(2, 7, 9)}, []int32{2}},
		{[]int32{1, 2, 3}, []nodeCopy{own(2, 7, 9), own(3, 7, 10)}, []int32{3}},
		{[]int32{1, 2, 3}, []nodeCopy{own(2, 7, 9), own(3, 6, 20), own(4, 7, 30)}, []int32{2}},
		{[]int32{1, 3}, []nodeCopy{own(2, 7, 9)}, []int32{1, 3}},
		{[]int32{1, 2, 3}, nil, []int32{1, 2, 3}},
	} {
		t.Run(fmt.Sprint(tt.inSync, len(tt.copies)), func(t *testing.T) {
			copies := map[int32][]partitiondirs.Copy{}
			for _, c := range tt.copies {
				copies[c.node] = []partitiondirs.Copy{c.Copy}
			}
			wantInSyncReplicas(t, LeaveLoglets(imageOf(t, onLoglet(7, tt.inSync...)...), copies), 7, tt.want...)
		})
	}
}

func TestPreferComplete(t *testing.T) {
	for name, tt := range map[string]struct {
		isr, elr []int32
		copies   []nodeCopy
		want     string
	}{
		"the metadata is outdated":        {[]int32{1, 2, 3}, nil, []nodeCopy{own(1, 7, 9), own(2, 8, 20), own(3, 8, 20)}, "[2 3] []"},
		"the copies confirm it":           {[]int32{1, 2, 3}, nil, []nodeCopy{own(1, 7, 9), own(2, 7, 9)}, "[1 2 3] []"},
		"no candidate survives":           {[]int32{1, 2}, nil, []nodeCopy{own(3, 7, 9)}, "[1 2] []"},
		"an eligible replica stays so":    {[]int32{1}, []int32{2}, []nodeCopy{own(2, 7, 9), own(3, 7, 5)}, "[1] [2]"},
		"unless another has overtaken it": {[]int32{1}, []int32{2}, []nodeCopy{own(2, 7, 9), own(3, 7, 12)}, "[3] []"},
	} {
		copies := map[int32][]partitiondirs.Copy{}
		for _, c := range tt.copies {
			copies[c.node] = []partitiondirs.Copy{c.Copy}
		}
		img, err := PreferComplete(imageOf(t, metadata.TopicRecord{Name: "orders", ID: ordersID},
			metadata.PartitionRecord{TopicID: ordersID, Replicas: []int32{1, 2, 3}, ISR: tt.isr, ELR: tt.elr, Leader: 1, LeaderEpoch: 7}), copies)
		must.NoError(t, err)
		if p := img.Partition(ordersID, 0); fmt.Sprint(p.ISR, p.ELR) != tt.want {
			t.Errorf("%s: ISR and ELR are %v %v, want %s", name, p.ISR, p.ELR, tt.want)
		}
	}
}

func TestRecoveryRepeatsDeletions(t *testing.T) {
	all := []int32{1, 2, 3}
	for name, tt := range map[string]struct {
		isr   []int32
		other nodeCopy
		want  string
	}{
		"the survivor has missed a deletion": {all, logOf(2, 60, 0, 40), "40"},
		"and the records that followed":      {all, logOf(2, 90, 0, 70), "51"},
		"nothing was deleted":                {all, logOf(2, 60, 0, 0), ""},
		"the other was about to start over":  {[]int32{1}, emptiedAt(2, 40, 0), ""},
	} {
		copies := map[int32][]partitiondirs.Copy{1: {logOf(1, 51, 0, 0).Copy}, 2: {tt.other.Copy}}
		got := ""
		for _, d := range MissedDeletions(imageOf(t, orders(2, all, tt.isr...)...), 1, copies) {
			got += fmt.Sprint(d.Before)
		}
		if got != tt.want {
			t.Errorf("%s: deletes before %q, want %q", name, got, tt.want)
		}
	}
}

func TestWithoutDiscarded(t *testing.T) {
	for name, tt := range map[string]struct {
		isr, elr []int32
		want     string
	}{
		"the survivor is in sync":  {[]int32{1, 2, 3}, nil, "[3] []"},
		"an observer may return":   {[]int32{1, 3}, []int32{2, 4}, "[3] [4]"},
		"the survivor is eligible": {[]int32{1}, []int32{3}, "[3] []"},
		"no candidate survives":    {[]int32{1}, []int32{2}, "[1] [2]"},
	} {
		img, err := WithoutDiscarded(imageOf(t, metadata.TopicRecord{Name: "orders", ID: ordersID},
			metadata.PartitionRecord{TopicID: ordersID, Replicas: []int32{1, 2, 3, 4}, ISR: tt.isr, ELR: tt.elr, Leader: 1, LeaderEpoch: 7}), []int32{1, 2})
		must.NoError(t, err)
		if p := img.Partition(ordersID, 0); fmt.Sprint(p.ISR, p.ELR) != tt.want {
			t.Errorf("%s: ISR and ELR are %v %v, want %s", name, p.ISR, p.ELR, tt.want)
		}
	}
}

func TestImportKeepsLoglets(t *testing.T) {
	img := imageOf(t, onLoglet(7, 1, 2, 3)...)
	ahead, err := img.AheadOfLogs(clock)
	must.NoError(t, err)
	if p := ahead.Partition(ordersID, 0); p.LeaderEpoch != 7 || !reflect.DeepEqual(p.Slot, img.Partition(ordersID, 0).Slot) || !ahead.HasLoglets() {
		t.Errorf("got %+v, want the loglet and its epoch unchanged", p)
	}
	slot := *img.Partition(ordersID, 0).Slot
	slot.Stage = metadata.Leaving
	leaving := imageOf(t, append(onLoglet(7, 1, 2, 3), metadata.PartitionChangeRecord{TopicID: ordersID, Slot: &slot})...)
	for want, other := range map[string]*metadata.Image{
		"partition orders-0 loglet: leaving 4, joined as number 1 at offset 0": leaving,
		"loglet 4 in sync: [1 2]": imageOf(t, onLoglet(7, 1, 2)...),
	} {
		all := metadata.Diff(img, other)
		d := all[len(all)-1]
		if got := fmt.Sprintf("%s %s %s: %s", d.Kind, d.Name, d.Field, *d.B); got != want {
			t.Errorf("got the difference %q, want %q", got, want)
		}
	}
}
