package adminhttp

import (
	"testing"

	"github.com/quorate/quorate/core/ops/httpserver"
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
	with := func(address string) httpserver.ConsensusStatus {
		return httpserver.ConsensusStatus{Config: httpserver.Configuration{Members: []httpserver.Member{{Replica: 1, Broker: 1, Address: address}}}}
	}
	known := []httpserver.ConsensusStatus{with("a:7101")}
	if !belongs(with("a:7101"), known) || !belongs(httpserver.ConsensusStatus{}, known) || !belongs(with("b:7101"), nil) {
		t.Error("a node that may be of the same cluster is left out")
	}
	if belongs(with("b:7101"), known) {
		t.Error("a node of another cluster is shown")
	}
}

func TestWithoutObservers(t *testing.T) {
	observer := httpserver.ConsensusStatus{Node: 4, Replica: httpserver.ReplicaStatus{Role: "observer"}}
	if got := withoutObservers([]httpserver.ConsensusStatus{observer, {Node: 1}, observer}); len(got) != 1 || got[0].Node != 1 {
		t.Errorf("got %+v, want only the member", got)
	}
	if got := withoutObservers([]httpserver.ConsensusStatus{observer, observer}); len(got) != 1 {
		t.Errorf("got %+v, want one observer, because no member answered", got)
	}
}
