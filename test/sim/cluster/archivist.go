package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const archiveTopic = "archive"

// archivist writes to a topic that may lose its tail: it has two replicas, unclean elections, and perhaps no syncs. Its
// tiered records must stay all the same, until retention takes them. The archivist also moves it, and turns tiering off and on.
type archivist struct {
	*client
	sent int
}

func (a *archivist) step(ctx context.Context) error {
	img := a.auditor.newest()
	if _, ok := img.Topic(archiveTopic); !ok {
		t := kmsg.CreateTopicsRequestTopic{Topic: archiveTopic, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: a.pair(nil)}}}
		return cmp.Or(a.createTopic(ctx, t, replicationSetting, isr, "unclean.leader.election.enable", "true", "min.insync.replicas", "1",
			"durability.sync", oneOf(a.rand, "always", "os"), "retention.bytes", oneOf(a.rand, "-1", "2000"), "remote.log.delete.on.disable", "true",
		), errors.New("the topic is new"))
	}
	switch n, tiered := a.rand.IntN(150), configOf(img, archiveTopic).Tiered(); {
	case n == 0, n < 20 && !tiered:
		return a.setTiered(ctx, !tiered)
	case n < 3:
		return a.rearrange(ctx, []string{archiveTopic}, a.pair)
	}
	described, err := a.describe(ctx, a.anyBroker(), archiveTopic)
	if err != nil || described[0].Leader < 0 {
		return cmp.Or[error](err, refusal(protocol.LeaderNotAvailable))
	}
	a.sent++
	_, err = a.produce(ctx, described[0].Leader, target{archiveTopic, 0}, 1, record.NewBuilder(), fmt.Sprint("a-", a.sent))
	return err
}

func (a *archivist) pair([]int32) []int32 {
	first := a.anyBroker()
	return []int32{first, 1 + first%brokers}
}

func (a *archivist) setTiered(ctx context.Context, on bool) error {
	a.trace.add(a.name, otherPartition, "sets remote.storage.enable=%t", on)
	resp, err := call[*kmsg.IncrementalAlterConfigsResponse](ctx, a.client, a.anyBroker(), 1, &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: archiveTopic,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "remote.storage.enable", Value: new(strconv.FormatBool(on))}},
		}},
	})
	if err != nil {
		return err
	}
	return explained(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}

// check fails until both replicas are in sync, and each has the same batches as the store.
func (a *archivist) check(ctx context.Context) error {
	img, of := a.auditor.newest(), target{archiveTopic, 0}
	if !configOf(img, archiveTopic).Tiered() {
		return cmp.Or(a.setTiered(ctx, true), errors.New("tiering was off"))
	}
	t, _ := img.Topic(archiveTopic)
	part, start := t.Partitions[0], int64(0)
	if p := img.Tier(t.ID, 0); p != nil && !p.Off {
		start = p.Start
	}
	for _, id := range part.Replicas {
		own, err := a.machines[id-1].batches(img, of)
		if err != nil || !slices.Contains(part.ISR, id) || !bytes.Equal(batchesFrom(own, start), batchesFrom(a.tiers.tiered(img, of), start)) {
			return &violation{tiersAgree, otherPartition, fmt.Sprintf("broker %d is not in the ISR %v of %v, or differs from the store: %v", id, part.ISR, of, err)}
		}
	}
	return nil
}
