package api

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestPreviousReleaseSeesAnEnforcedFloor(t *testing.T) {
	want := adminrpc.Report{Broker: 1, Space: adminrpc.Space{Dir: "/data", Free: 5, Floor: 3}}
	sent, err := json.Marshal(withEnforced(want))
	if err != nil {
		t.Fatal(err)
	}
	var previous struct{ Space struct{ Enforced bool } }
	if err := json.Unmarshal(sent, &previous); err != nil || !previous.Space.Enforced {
		t.Errorf("the floor is not enforced in %s: %v", sent, err)
	}
	var got adminrpc.Report
	if err := json.Unmarshal(sent, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
