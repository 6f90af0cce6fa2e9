package partitiondirs

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestStateFileFormat(t *testing.T) {
	state := diskState{epoch: 12, replica: 3, stopped: true, logs: map[PartitionID]logState{{metadata.UUID{0xab}, 7}: {election.Truncated, 100, true}}}
	content := state.encode()
	if body, _ := withoutChecksum(content); string(body) != "1\nstamp 12\nreplica 3\nstopped true\nab000000000000000000000000000000 7 3 100 true\n" {
		t.Errorf("got\n%s", content)
	}
	if got, err := decodeDiskState(content); err != nil || !reflect.DeepEqual(got, state) {
		t.Errorf("got %+v, %v", got, err)
	}
	for at := range content {
		content[at] ^= 1
		if _, err := decodeDiskState(content); err == nil {
			t.Errorf("damage at byte %d goes unnoticed", at)
		}
		content[at] ^= 1
	}
}
