package switchstatus

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLines(t *testing.T) {
	const advice = "the backend has not changed; to cancel, change consensus/backend back and send SIGHUP"
	all := map[int32]string{1: "b", 2: "b", 3: "b"}
	for _, tt := range []struct {
		name   string
		status Status
		want   []string
	}{
		{"quiet", Status{}, nil},
		{"about to start", Status{Wishes: all}, []string{"consensus/backend asks for b on nodes 1,2,3"}},
		{"blocked", Status{Wishes: map[int32]string{3: "b", 1: "b", 2: "c"}, Blocked: "they differ"}, []string{
			"consensus/backend asks for b on nodes 1,3, and for c on node 2", "the switch waits: they differ", advice,
		}},
		{"checking", Status{Wishes: all, Blocked: "checking b on node 1", Checking: true}, []string{
			"consensus/backend asks for b on nodes 1,2,3", "the switch waits: checking b on node 1",
		}},
		{"running", Status{Wishes: all, From: "a", To: "b", Step: "copy", WaitingFor: []int32{2}}, []string{
			"switching from a to b: step 3 of 6, copy (copying the metadata); waiting for node 2",
		}},
		{"a step of a newer release", Status{From: "a", To: "b", Step: "rest"}, []string{"switching from a to b: step rest"}},
		{"given up", Status{Wishes: all, GivenUp: "no leader"}, []string{
			"consensus/backend asks for b on nodes 1,2,3", "the last attempt was given up: no leader", advice,
		}},
		{"trying again", Status{Wishes: all, From: "a", To: "b", Step: "prepare", GivenUp: "no leader"}, []string{
			"switching from a to b: step 1 of 6, prepare (starting the new backend)", "the last attempt was given up: no leader", advice,
		}},
		{"changed back", Status{GivenUp: "no leader"}, nil},
	} {
		if got := tt.status.Lines(); !slices.Equal(got, tt.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", tt.name, got, tt.want)
		}
	}
}

func TestDescribeObservers(t *testing.T) {
	var observers []Observer
	for id := int32(50); id >= 4; id-- {
		if id != 47 {
			observers = append(observers, Observer{Broker: id, Fenced: id == 9})
		}
	}
	if got, want := DescribeObservers(observers), "observers: nodes 4-46,48,49,50; fenced: node 9"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOverviewOnTheWire(t *testing.T) {
	req, resp := kmsg.NewPtrDescribeQuorumRequest(), kmsg.NewPtrDescribeQuorumResponse()
	if got, err := Read(resp); got != nil || err != nil || Missing(req, resp) {
		t.Errorf("without tags: got %v and %v, missing: %v", got, err, Missing(req, resp))
	}
	Request(req)
	received := kmsg.NewPtrDescribeQuorumRequest()
	if err := received.ReadFrom(req.AppendTo(nil)); err != nil || !Missing(received, resp) {
		t.Fatalf("the request does not ask for an overview: %v", err)
	}
	want := Overview{Backend: "a", Generation: 2, Observers: []Observer{{Broker: 4}}, Switch: Status{Wishes: map[int32]string{1: "b"}}}
	want.Attach(resp)
	answered := kmsg.NewPtrDescribeQuorumResponse()
	if err := answered.ReadFrom(resp.AppendTo(nil)); err != nil || Missing(received, answered) {
		t.Fatalf("the response has no overview: %v", err)
	}
	if got, err := Read(answered); err != nil || !reflect.DeepEqual(*got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}
