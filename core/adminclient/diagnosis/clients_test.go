package diagnosis

import (
	"strings"
	"testing"
)

func TestSharedAddressesAreNamedOnce(t *testing.T) {
	shared := FindShared([]Advertised{
		{3, "LB.example", 9092, ""},
		{1, "lb.example", 9092, ""},
		{2, "lb.example", 9093, ""},
		{1, "localhost", 9092, "n1"},
		{2, "localhost", 9092, "n2"},
	})
	c := newCluster(3)
	c.Shared = shared
	c.change(1, func(v *View) { v.Shared = shared })
	if got := Diagnose(c.Evidence); len(got) != 1 || !strings.HasPrefix(got[0].Text, "nodes 1 and 3 advertise the same address, lb.example:9092,") {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyARunningBrokerIsAtItsLimit(t *testing.T) {
	c := newCluster(3)
	c.silence(3)
	c.HungUp = []int32{3}
	if got := Diagnose(c.Evidence); len(got) != 1 || got[0].Kind != Limit || !strings.Contains(got[0].Text, "connection limit") {
		t.Errorf("got %+v", got)
	}
	c = newCluster(3)
	c.cut(Refused, 3, 1, 2)
	c.silence(3)
	c.HungUp = []int32{3} // a proxy has closed the connection
	if got := Diagnose(c.Evidence); len(got) != 1 || got[0].Kind != Down {
		t.Errorf("got %+v", got)
	}
}
