//go:build integration

package backup

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// Releases stored zstd batches of over 100 MB after decompression, which a producer can no longer write. One is stored here
// with the check turned off. Everything that copies or rewrites it then runs with the check on.
//
//test:long
func TestStoredBatchAboveTheZstdLimit(t *testing.T) {
	const size = 101_000_000
	then := time.Now().Add(-time.Hour).Truncate(time.Second)
	s := newSite(t, lab.Options{Backend: "etcd-raft", Nodes: 3, Kafka: map[string]any{"produce.check.records": false}})
	produce := func() error {
		client := s.client(kgo.ManualFlushing(), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(2*size), kgo.BrokerMaxWriteBytes(3*size))
		var result kgo.FirstErrPromise
		client.Produce(step(t), &kgo.Record{Topic: "a", Key: []byte("large"), Value: make([]byte, size), Timestamp: then}, result.Promise())
		client.Produce(step(t), &kgo.Record{Topic: "a", Key: []byte("k"), Value: []byte("old"), Timestamp: then.Add(time.Minute)}, result.Promise())
		return errors.Join(client.Flush(step(t)), result.Err())
	}
	has := func(s *site, topic, rest string) error {
		var got string
		for _, r := range s.read(topic) {
			if string(r.Key) != "fill" {
				got += fmt.Sprintf("%d:%s=%d ", r.Offset, r.Key, len(r.Value))
			}
		}
		return unless(got == fmt.Sprintf("0:large=%d %s", size, rest), got)
	}
	must.NoError(t, s.CreateTopicOn(step(t), "a", 1, s.Node(1)))
	s.run("topic alter a -c max.message.bytes=50000000")
	must.NoError(t, produce())
	for _, n := range s.Nodes() {
		must.NoError(t, n.Kill(), n.Edit(func(file map[string]any) {
			kafka, _ := file["kafka"].(map[string]any)
			delete(kafka, "produce.check.records")
		}))
	}
	must.NoError(t, s.Start(step(t)))
	s.kafka = s.client()
	if err := produce(); !errors.Is(err, kerr.MessageTooLarge) {
		t.Fatalf("got %v, want the batch to be refused now", err)
	}
	s.produce("a", "k=newer")
	const all = "1:k=3 2:k=5 "

	t.Log("a follower copies it")
	s.run("topic reassign a --from 1 --to 2 --wait")
	must.NoError(t, has(s, "a", all))

	t.Log("a restore brings it back, also up to a time within it")
	s.backUp()
	s.run("backup restore SAFE a --as whole")
	s.run("backup restore SAFE a --as part --until " + then.UTC().Format(time.RFC3339))
	must.NoError(t, has(s, "whole", all), has(s, "part", ""))

	t.Log("a mirror copies it")
	m := newSite(t, lab.Options{})
	must.NoError(t, m.SetSource("old", map[string]any{"bootstrap": s.Bootstrap()}), m.Node(1).Kill(), m.Start(step(t)))
	m.run("mirror create old --topics a")
	await(t, "the mirror", func(context.Context) error { return has(m, "a", all) })

	t.Log("compaction rewrites it")
	s.run("topic alter a" + compacted)
	await(t, "the compaction", func(context.Context) error {
		s.produce("a", "fill=")
		return has(s, "a", "2:k=5 ")
	})
}
