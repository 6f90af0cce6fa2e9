package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/test/must"
)

// restoringRound has the mirrored topic orders, and tries to begin the restore of the topic "copy".
func restoringRound(t *testing.T) (*trial, error) {
	records := append(brokerRecords(1), topicRecords("orders", orders, on(1, []int32{1}, 1))...)
	r := testRound(image(t, append(records, metadata.MirrorRecord{Source: "old"}, mirroredOrders)...))
	return r, restoreStep(r, beginning("copy", "point"))
}

func beginning(name, origin string) backups.Change {
	return backups.Change{Begin: []backups.Topic{{Name: name, Origin: origin, Partitions: 1, Replicas: 1}}}
}

func restoreStep(r *trial, c backups.Change) error {
	return r.changeMirror(&mirrorAsk{change: MirrorChange{Source: metadata.RestoreSource, Restore: &c}})
}

func TestRestoreTouchesOnlyItsOwnTopics(t *testing.T) {
	r, err := restoringRound(t)
	must.NoError(t, err)
	before := r.delta.Snapshot()
	own, _ := before.Topic("copy")
	adding := func(rec metadata.Record) backups.Change {
		encoded, err := metadata.EncodeRecords([]metadata.Record{rec})
		must.NoError(t, err)
		return backups.Change{Add: [][]byte{encoded}}
	}
	for name, c := range map[string]backups.Change{
		"a taken name":      beginning("orders", "point"),
		"another point":     beginning("copy", "other"),
		"an internal topic": beginning(settings.OffsetsTopic, "point"),
		"a mirror":          {Finish: []backups.Complete{{ID: orders, LeaderEpochs: []int32{before.Partition(orders, 0).LeaderEpoch}}}},
		"another leader":    {Finish: []backups.Complete{{ID: own.ID, LeaderEpochs: []int32{9}}}},
		"a deletion":        adding(metadata.RemoveTopicRecord{ID: orders}),
		"a topic's setting": adding(metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "orders"), Name: "retention.ms", Value: new("1")}),
		"an empty quota":    adding(metadata.ClientQuotaRecord{Rate: 1}),
		"a dry run":         {Add: adding(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("1")}).Add, DryRun: true},
		"too few assigned":  {Begin: []backups.Topic{{Name: "other", Origin: "point", Partitions: 2, Replicas: 1, Assignment: [][]int32{{1}}}}},
		"an unknown broker": {Begin: []backups.Topic{{Name: "other", Origin: "point", Partitions: 1, Replicas: 1, Assignment: [][]int32{{9}}}}},
		"an invalid key":    adding(metadata.ScramCredentialRecord{User: "a", Mechanism: metadata.ScramSHA256, Credential: &metadata.ScramCredential{Iterations: 1 << 30}}),
	} {
		if err := restoreStep(r, c); !r.delta.Snapshot().SameRecords(before) || r.broken != nil {
			t.Fatalf("%s has changed the metadata: %v, %v", name, err, r.broken)
		}
	}
}

func TestDryRunOfARestoreNamesRefusedRules(t *testing.T) {
	r, err := restoringRound(t)
	encoded, failed := metadata.EncodeRecords([]metadata.Record{metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.retention.ms", Value: new("long")}})
	ask := &mirrorAsk{change: MirrorChange{Source: metadata.RestoreSource, Restore: &backups.Change{Add: [][]byte{encoded}, DryRun: true}}}
	if must.NoError(t, err, failed, r.changeMirror(ask)); len(ask.refused) != 1 {
		t.Errorf("got %q", ask.refused)
	}
}

func TestDisabledTopicDeletion(t *testing.T) {
	r, err := restoringRound(t)
	must.NoError(t, err)
	r.static = metadata.Static{"delete.topic.enable": "false"}
	for _, tt := range []struct {
		version int16
		topic   string
		want    protocol.ErrorCode
	}{{2, "orders", protocol.InvalidRequest}, {3, "orders", protocol.TopicDeletionDisabled}, {5, "unknown", protocol.TopicDeletionDisabled}, {5, "copy", protocol.None}} {
		if got := r.topics.deleteTopics(&kmsg.DeleteTopicsRequest{Version: tt.version, TopicNames: []string{tt.topic}}).Topics[0]; got.ErrorCode != int16(tt.want) {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
	err = r.changeMirror(&mirrorAsk{change: MirrorChange{Source: "old", Delete: &MirrorDeletion{Topics: true}}})
	if protocol.CodeOf(err) != protocol.TopicDeletionDisabled {
		t.Errorf("deleting a mirror with its topics: got %v", err)
	}
}
