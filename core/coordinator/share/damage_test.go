package share

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const segment = "/simulated/jobs-0/00000000000000000000.log"

// threeBatches leaves offsets 0 to 5 in the segment's file, and returns the size of a batch.
func (b *broker) threeBatches() int {
	size := b.produce(0, 2, 2, 2)
	for len(b.disk.Files()[segment]) < 3*size {
		time.Sleep(100 * time.Millisecond)
	}
	return size
}

// Each byte of the second batch is damaged in turn. Every fetch also checks the bytes that it returns.
//
//test:omit race:gate
func TestDamageIsNeitherDeliveredNorSkipped(t *testing.T) {
	for at, size := 0, 1; at < size && !t.Failed(); at++ {
		withBroker(t, func(b *broker) {
			size = b.threeBatches()
			b.disk.Rot(segment, size+at, 1<<(at%8))
			m, where := b.member("m"), fmt.Sprintf("byte %d: ", at)
			b.want(where+"before the damage", m.fetch(), "0:[{0 1 1}]")
			b.want(where+"at the damage", m.fetch(acking(0, 1, accept)), "0:INVALID_RECORD")
			b.want(where+"again", m.fetch(), "0:INVALID_RECORD after 1s")
			b.want(where+"stored", b.store.state(), "{2 [] 0}")
		})
	}
}

func TestOnlyTheOperatorSkipsDamage(t *testing.T) {
	withBroker(t, func(b *broker) {
		size := b.threeBatches()
		m := b.member("m")
		b.want("intact", m.fetch(), "0:[{0 5 1}]")
		b.disk.Rot(segment, 2*size-2, 1)
		b.want("damaged since the first delivery", m.fetch(acking(0, 5, release)), "0:[{0 1 2}]")
		b.produce(1, 1)
		b.want("at the damage", m.fetch(acking(0, 1, accept)), "0:INVALID_RECORD")
		b.want("another partition", m.fetch(adding(1)), "0:INVALID_RECORD 1:[{0 0 1}]")
		b.want("no attempt is used up", b.store.state(), "{2 [{2 5 1 0}] 0}")
		b.want("skip", b.replicas.Repairs().Repairer.Skip(adminrpc.PartitionRange{Topic: "jobs", First: 2, Last: 3}), true)
		b.want("afterwards", m.fetch(), "0:[{4 5 2}]")
		b.want("stored", b.store.state(), "{4 [{4 5 2 0}] 0}")
	})
}

// The log has checked the batches, but scan reads their headers again.
func TestHeadersThatChangeAfterTheCheck(t *testing.T) {
	for name, c := range map[string]struct {
		batch, at int
		bits      byte
	}{
		"an offset beyond the span":    {2, 7, 1},
		"an offset that falls":         {1, 7, 2},
		"a length beyond the span":     {2, 11, 0x20},
		"a length within the header":   {1, 11, 0x40},
		"a negative number of offsets": {1, 23, 0x80},
	} {
		withBroker(t, func(b *broker) {
			size := b.threeBatches()
			b.onNextRead(func(*replica.ReadResult) error {
				b.disk.Rot(segment, c.batch*size+c.at, c.bits)
				return nil
			})
			b.want(name, b.member("m").fetch(), "0:KAFKA_STORAGE_ERROR")
			b.want(name+": stored", b.store.state(), "{0 [] 0}")
		})
	}
}

func TestALetterWaitsForItsDamagedRecord(t *testing.T) {
	for first, want := range map[int64]string{
		2: `[1#1 rejected "job 00001" 2#1 rejected "" 3#1 rejected "" 4#1 rejected "job 00004" 5#1 rejected "job 00005"]`,
		4: `[1#1 rejected "job 00001" 2#1 rejected "job 00002" 3#1 rejected "job 00003" 4#1 rejected "" 5#1 rejected ""]`,
	} {
		withBroker(t, func(b *broker) {
			b.sendLettersTo(dlq)
			size := b.threeBatches()
			m := b.member("m")
			m.fetch()
			m.acknowledge(acking(0, 5, accept, reject, reject, reject, reject, reject))
			b.disk.Rot(segment, int(first/2+1)*size-2, 1)
			b.createForLetters(dlq)
			b.want("blocked", b.blocked(), fmt.Sprintf("[workers jobs unreadable %d]", 6-first))
			b.want("the start", b.store.state().Start, first)
			b.want("skip", b.replicas.Repairs().Repairer.Skip(adminrpc.PartitionRange{Topic: "jobs", First: first, Last: first + 1}), true)
			b.want("letters", b.letters(dlq), want)
			b.want("stored", b.store.state(), "{6 [] 0}")
		})
	}
}
