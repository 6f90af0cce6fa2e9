package log

import (
	"slices"

	"github.com/quorate/quorate/protocol/record"
)

// The transactional producers of the cleanModel.
const (
	steadyProducer  = 4 // keeps its epoch
	bumpingProducer = 5 // each marker starts an epoch (KIP-890)
	offsetsProducer = 6 // bumps too, and has no sequence numbers, like a group coordinator's batches
)

// modelTxn is a transaction of the cleanModel. Its outcome is fixed from the start, because a coordinator
// repeats a marker that was lost.
type modelTxn struct {
	producer      int64
	abort         bool
	first, marker int64 // offsets; marker is -1 while the transaction is open
	epoch         int16 // of the marker, or -1 if the log need not know it
}

// lastTxn returns a producer's latest transaction, or nil.
func (m *cleanModel) lastTxn(id int64) *modelTxn {
	for _, txn := range slices.Backward(m.txns) {
		if txn.producer == id {
			return txn
		}
	}
	return nil
}

// appendTransactional writes a producer's next batch or marker.
func (m *cleanModel) appendTransactional(id int64) error {
	var epoch int16
	var sequence int32
	if p := findProducer(m.log.Producers(), id); p != nil {
		epoch, sequence = p.Epoch, record.AddSequence(p.LastSequence, 1)
	}
	txn, base := m.lastTxn(id), m.log.End()
	end := m.pick.IntN(3) > 0
	if txn == nil || txn.marker >= 0 {
		txn = &modelTxn{producer: id, abort: m.pick.IntN(2) == 0, first: base, marker: -1}
		m.txns = append(m.txns, txn)
		end = m.pick.IntN(8) == 0 // a transaction without records here
	}
	if end {
		return m.appendMarker(txn, epoch)
	}
	if id == offsetsProducer {
		sequence = record.NoSequence
	}
	b := record.NewBuilder()
	b.SetProducer(id, epoch, sequence)
	b.SetTransactional()
	n := m.addRecords(b)
	for offset := base; offset < base+int64(n); offset++ {
		m.aborted[offset] = txn.abort
	}
	_, err := m.log.AppendAsLeader(m.epoch, b.Bytes(), AppendOptions{})
	if err == nil && id == steadyProducer {
		m.sequence[id], m.wrote[id] = sequence+int32(n), m.log.End()-1
	}
	return err
}

func (m *cleanModel) appendMarker(txn *modelTxn, epoch int16) error {
	if txn.producer != steadyProducer {
		epoch++
	}
	txn.marker, txn.epoch = m.log.End(), epoch
	marker := commitOf
	if txn.abort {
		marker = abortOf
	}
	_, err := m.log.AppendAsLeader(m.epoch, marker(txn.producer, epoch, 0), AppendOptions{})
	return err
}

// loseTransactions forgets what happened from offset end on.
func (m *cleanModel) loseTransactions(end int64) {
	m.txns = slices.DeleteFunc(m.txns, func(txn *modelTxn) bool { return txn.first >= end })
	for _, txn := range m.txns {
		if txn.marker >= end {
			txn.marker = -1
		}
		if m.unsure {
			txn.epoch = -1
		}
	}
	for offset := range m.aborted {
		if offset >= end {
			delete(m.aborted, offset)
		}
	}
}

// withoutAborted returns the records that are not aborted, and never will be.
func (m *cleanModel) withoutAborted(records []record.Record) []record.Record {
	return slices.DeleteFunc(slices.Clone(records), func(r record.Record) bool { return m.aborted[r.Offset] })
}

// checkTransactions checks that no transaction hangs, that producers keep their epochs, and that a
// read_committed consumer gets exactly the committed records among have, wherever it starts.
func (m *cleanModel) checkTransactions(l *Log, have []record.Record) {
	stable := l.End()
	for id := int64(steadyProducer); id <= offsetsProducer; id++ {
		txn, p := m.lastTxn(id), findProducer(l.Producers(), id)
		if p != nil && p.CurrentTxnFirst >= 0 {
			if txn == nil || txn.marker >= 0 || p.CurrentTxnFirst < txn.first {
				m.fail("producer %d hangs in a transaction from offset %d; its latest is %+v", id, p.CurrentTxnFirst, txn)
			}
			stable = min(stable, p.CurrentTxnFirst)
		}
		if txn != nil && txn.marker >= l.Start() && txn.epoch >= 0 && (p == nil || p.Epoch != txn.epoch) {
			m.fail("producer %d is %+v after %+v", id, p, txn)
		}
	}
	for _, from := range []int64{l.Start(), l.Start() + int64(m.pick.IntN(int(l.End()-l.Start())+1))} {
		var want []int64
		for _, r := range m.withoutAborted(have) {
			if r.Offset >= from && r.Offset < stable {
				want = append(want, r.Offset)
			}
		}
		if got := readCommitted(m.fail, l, from, stable); !slices.Equal(got, want) {
			m.fail("a read_committed consumer from %d to %d gets %v, want %v", from, stable, got, want)
		}
	}
}

// readCommitted returns the offsets that a client delivers. Like Kafka's, it discards a producer's
// transactional batches from the first offset of an aborted transaction until it sees an abort marker.
func readCommitted(fail func(string, ...any), l *Log, from, upTo int64) (offsets []int64) {
	for at := from; at < upTo; {
		b, err := l.Read(at, upTo, 400, true)
		if err != nil {
			fail("read at %d: %v", at, err)
		}
		if len(b) == 0 {
			break
		}
		aborted, err := l.AbortedTransactions(at, upTo)
		if err != nil {
			fail("aborted transactions from %d: %v", at, err)
		}
		discarding := map[int64]bool{}
		for batch := range record.Split(b) {
			aborted = slices.DeleteFunc(aborted, func(a AbortedTransaction) bool {
				discarding[a.ProducerID] = discarding[a.ProducerID] || a.First <= batch.LastOffset()
				return a.First <= batch.LastOffset()
			})
			if isAbort(batch) {
				delete(discarding, batch.ProducerID())
			}
			for r := range batch.Records(record.DefaultDecompressLimits()) {
				if r.Offset >= at && !batch.IsControl() && (!batch.IsTransactional() || !discarding[batch.ProducerID()]) {
					offsets = append(offsets, r.Offset)
				}
			}
			at = batch.LastOffset() + 1
		}
	}
	return offsets
}
