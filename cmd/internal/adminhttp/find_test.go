package adminhttp

import (
	"testing"

	"github.com/quorate/quorate/core/ops/admin"
)

func TestReachableAdmin(t *testing.T) {
	for _, tt := range []struct{ bind, broker, want string }{
		{"127.0.0.1:9645", "127.0.0.1", "127.0.0.1:9645"},
		{"127.0.0.1:9645", "localhost", "127.0.0.1:9645"},
		{"0.0.0.0:9644", "kafka2", "kafka2:9644"},
		{":9644", "2001:db8::2", "[2001:db8::2]:9644"},
		{"[::]:9644", "kafka2", "kafka2:9644"},
		{"ops2:9644", "kafka2", "ops2:9644"},
		{"127.0.0.1:9644", "kafka2", ""},
		{"localhost:9644", "kafka2", ""},
		{"", "kafka2", ""},
	} {
		if got, ok := reachableAdmin(tt.bind, tt.broker); ok != (tt.want != "") || ok && got != tt.want {
			t.Errorf("%q on %s: got %q, %v, want %q", tt.bind, tt.broker, got, ok, tt.want)
		}
	}
}

func TestNodesOfAnotherClusterAreLeftOut(t *testing.T) {
	with := func(address string) admin.ConsensusStatus {
		return admin.ConsensusStatus{Config: admin.Configuration{Members: []admin.Member{{Replica: 1, Broker: 1, Address: address}}}}
	}
	known := []admin.ConsensusStatus{with("a:7101")}
	if !belongs(with("a:7101"), known) || !belongs(admin.ConsensusStatus{}, known) || !belongs(with("b:7101"), nil) {
		t.Error("a node that may be of the same cluster is left out")
	}
	if belongs(with("b:7101"), known) {
		t.Error("a node of another cluster is shown")
	}
}

func TestWithoutObservers(t *testing.T) {
	observer := admin.ConsensusStatus{Node: 4, Replica: admin.ReplicaStatus{Role: "observer"}}
	if got := withoutObservers([]admin.ConsensusStatus{observer, {Node: 1}, observer}); len(got) != 1 || got[0].Node != 1 {
		t.Errorf("got %+v, want only the member", got)
	}
	if got := withoutObservers([]admin.ConsensusStatus{observer, observer}); len(got) != 1 {
		t.Errorf("got %+v, want one observer, because no member answered", got)
	}
}
