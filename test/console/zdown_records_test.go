//go:build integration

package console

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

//test:long
func TestNodeDownRecords(t *testing.T) {
	c := nodeDown(t)
	const missing = "artition 2 is left out"
	b := visit(t, admin, "topics/sensors/records")
	b.Want(missing, "hall-0", "hall-1")
	b.Check("records-node-down")
	b.Follow("Older")
	equal(t, "records on the second page", len(b.values()), 10)
	b.Follow("Download")
	if lines := bytes.Split(bytes.TrimSpace(b.Download("Download")), []byte("\n")); len(lines) != 61 || !bytes.HasPrefix(lines[60], []byte(`{"incomplete":["p`+missing)) {
		t.Errorf("the file has %d lines, and ends with %s", len(lines), lines[len(lines)-1])
	}
	equal(t, "the status of a record without a leader", b.Try("topics/sensors/records/2/0"), http.StatusServiceUnavailable)

	b.Go("topics/sensors/search?q=hall")
	b.Await("60 matches. Finished")
	b.Want(missing)
	b.Follow("Live tail")
	b.Await(missing)
	c.write(t, &kgo.Record{Topic: "sensors", Value: []byte("still here")})
	b.Await("still here")

	b.Go("topics/sensors/produce?partition=2")
	equal(t, "the status of a write without a leader", b.Follow("Write the record"), http.StatusServiceUnavailable)
	b.Go("topics/orders/records")
	b.WantNot("missing")
}

//test:long
func TestNodeDownGroups(t *testing.T) {
	c := nodeDown(t)
	c.commit(t, "thermostat", "sensors", 10, 10, 10)
	b := visit(t, admin, "groups")
	b.Reload("thermostat Empty 0 sensors ≥ 4")
	b.Follow("thermostat")
	b.Want("No leader")
	b.Check("group-node-down")
	equal(t, "the status of a reset without a leader", b.Try("groups/thermostat/reset?to=latest"), http.StatusServiceUnavailable)
	b.Want("ensors-2")
	b.Go("groups/thermostat/reset?to=latest&partitions=0,1")
	b.Follow("Reset 2 offsets")
	b.Want("Reset 2 offsets of group thermostat.")
	b.Go("transactions")
	b.Reload("checkout-1")
}
