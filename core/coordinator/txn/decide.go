package txn

import (
	"time"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// answer is the result of a request about a transactional id.
type answer struct {
	code       protocol.ErrorCode
	producerID int64
	epoch      int16
	// needsID asks the caller to repeat the request with a fresh producer id.
	needsID bool
	// wait is closed when the producer's last transaction has ended; code is
	// CONCURRENT_TRANSACTIONS.
	wait <-chan struct{}
	// held asks the caller to repeat a commit after this hold.
	held *hold
}

type reply = coordinator.Reply[answer]

func refuse(r reply, code protocol.ErrorCode) { r.Send(answer{code: code}) }

// concurrent answers a request that has to wait for the end of the producer's last transaction.
func (p *producer) concurrent(r reply) {
	r.Send(answer{code: protocol.ConcurrentTransactions, wait: p.freed()})
}

// freed returns p.free for a new waiter.
func (p *producer) freed() <-chan struct{} {
	if p.free == nil {
		p.free = make(chan struct{})
	}
	return p.free
}

// claim is an InitProducerId request. An id and epoch of none mean a new producer; any other
// values mean a producer recovering from an error (KIP-360).
type claim struct {
	id         string
	timeout    time.Duration
	producerID int64
	epoch      int16
}

// init gives a transactional id to a producer and fences its predecessor. An open transaction is
// aborted first. fresh is an unused producer id, or none.
func (m *machine) init(t *coordinator.Turn, c claim, fresh int64, r reply) {
	p := m.ids[c.id]
	if p == nil {
		m.create(t, c, fresh, r)
		return
	}
	begins := c.producerID == none
	current := c.producerID == p.producerID && c.epoch == p.epoch || p.isNext(c.producerID, c.epoch)
	// The producer missed the response that carried its current epoch.
	repeats := p.formerEpoch != none && c.epoch == p.formerEpoch &&
		(c.producerID == p.producerID || c.producerID == p.formerID && p.epoch == 0)
	if !begins && !current && !repeats {
		refuse(r, protocol.ProducerFenced)
		return
	}
	switch {
	case p.decided():
		p.concurrent(r)
		return
	case p.state == ongoing && repeats:
		refuse(r, protocol.ProducerFenced) // it has already used the epoch that it claims not to know
		return
	case p.state == ongoing:
		next := p.decide(t.Date, false).bump()
		if begins {
			next.formerEpoch = none
		}
		m.log.Info("aborting the transaction of a restarted producer", "transactional_id", c.id, "producer_id", p.producerID)
		t.Write(key(c.id), next.valueOf())
		t.OnApplied(func(err error) {
			if err != nil {
				r.Fail(err)
				return
			}
			p.concurrent(r)
		})
		return
	}
	next := p.initialized(t.Date, c.timeout)
	switch {
	case p.epoch >= lastEpoch: // even on a retry: no producer gets the epoch reserved for markers
		if fresh == none {
			r.Send(answer{needsID: true})
			return
		}
		next.formerID, next.producerID, next.formerEpoch, next.epoch = p.producerID, fresh, c.epoch, 0
	case !repeats:
		next = next.bump()
		next.bumped = false
	}
	if begins {
		next.formerEpoch = none
	}
	m.write(t, c.id, next, r)
}

// create adds a new transactional id.
func (m *machine) create(t *coordinator.Turn, c claim, fresh int64, r reply) {
	switch {
	case len(m.ids) >= m.cfg.MaxIDs:
		if log, ok := m.quiet.Allow(m.log, "max ids"); ok {
			log.Warn("refusing a new transactional id: the partition has reached its limit", "transactional_id", c.id, "max_ids", m.cfg.MaxIDs)
		}
		refuse(r, protocol.CoordinatorNotAvailable)
	case fresh == none:
		r.Send(answer{needsID: true})
	default:
		x := transaction{producerID: fresh, formerEpoch: none, formerID: none, nextID: none}
		m.write(t, c.id, x.initialized(t.Date, c.timeout), r)
	}
}

// write records a transaction and replies with the producer's identity once that is committed.
func (m *machine) write(t *coordinator.Turn, id string, x transaction, r reply) {
	if m.lacksRoom(id) {
		refuse(r, protocol.CoordinatorNotAvailable)
		return
	}
	t.Write(key(id), x.valueOf())
	r.SendCommitted(t, x.identity())
}

// identity returns the id and epoch that the producer must use next.
func (x *transaction) identity() answer {
	if x.nextID != none {
		return answer{producerID: x.nextID}
	}
	return answer{producerID: x.producerID, epoch: x.epoch}
}

// writer is the producer that a request names.
type writer struct {
	id         string
	producerID int64
	epoch      int16
}

// check returns the producer that w names, or an error code. A producer may use its next id
// before the last transaction of its previous id is complete.
func (m *machine) check(w writer) (*producer, protocol.ErrorCode) {
	p := m.ids[w.id]
	switch {
	case p != nil && p.isNext(w.producerID, w.epoch):
	case p == nil || p.producerID != w.producerID:
		return nil, protocol.InvalidProducerIDMapping
	case p.epoch != w.epoch, w.epoch > lastEpoch:
		return nil, protocol.ProducerFenced
	}
	return p, protocol.None
}

func (x *transaction) isNext(producerID int64, epoch int16) bool {
	return x.nextID != none && producerID == x.nextID && epoch == 0
}

// add makes partitions part of the producer's transaction, and begins one if necessary.
func (m *machine) add(t *coordinator.Turn, w writer, partitions []topicPartition, r reply) {
	p, code := m.check(w)
	switch {
	case code != protocol.None:
		refuse(r, code)
	case p.decided():
		p.concurrent(r)
	case p.state == ongoing && p.has(partitions):
		r.SendCommitted(t, p.identity())
	default:
		m.write(t, w.id, p.with(t.Date, partitions), r)
	}
}

func (x *transaction) has(partitions []topicPartition) bool {
	for _, p := range partitions {
		if _, ok := x.partitions[p]; !ok {
			return false
		}
	}
	return true
}

// verify reports whether partitions are part of the producer's transaction.
func (m *machine) verify(t *coordinator.Turn, w writer, partitions []topicPartition, r reply) {
	p, code := m.check(w)
	switch {
	case code != protocol.None:
		refuse(r, code)
	case p.decided():
		p.concurrent(r)
	case p.state != ongoing || !p.has(partitions):
		refuse(r, protocol.TransactionAbortable)
	default:
		r.SendCommitted(t, p.identity())
	}
}

// end decides a transaction. bumps is set for clients whose epoch grows with each transaction
// (KIP-890): the epoch distinguishes a late request from a request for the next transaction.
func (m *machine) end(t *coordinator.Turn, w writer, commit, bumps bool, fresh int64, r reply) {
	p := m.ids[w.id]
	if p != nil && bumps && p.endedBy(w) {
		switch {
		case p.commits() == commit && p.identity().epoch > lastEpoch:
			m.renew(t, w.id, p, fresh, r)
		case p.commits() == commit:
			r.SendCommitted(t, p.identity())
		case commit: // the coordinator aborted the transaction after a timeout
			refuse(r, protocol.TransactionAbortable)
		default:
			refuse(r, protocol.InvalidTxnState)
		}
		return
	}
	p, code := m.check(w)
	if code != protocol.None {
		refuse(r, code)
		return
	}
	switch {
	case p.state == ongoing, bumps && !commit && !p.decided(): // there may be nothing to abort
	case !bumps && p.state != empty && p.commits() == commit:
		r.SendCommitted(t, p.identity())
		return
	case bumps && p.decided():
		p.concurrent(r)
		return
	default:
		refuse(r, protocol.InvalidTxnState)
		return
	}
	next := p.decide(t.Date, commit)
	if bumps {
		next = next.bump()
		if p.epoch >= lastEpoch {
			if fresh == none {
				r.Send(answer{needsID: true})
				return
			}
			next.nextID = fresh
		}
	}
	m.write(t, w.id, next, r)
}

// renew gives a new id to a producer whose last epoch was ended by a timeout.
func (m *machine) renew(t *coordinator.Turn, id string, p *producer, fresh int64, r reply) {
	switch {
	case p.decided():
		p.concurrent(r)
	case fresh == none:
		r.Send(answer{needsID: true})
	default:
		next := p.transaction
		next.nextID = fresh
		m.write(t, id, next.completed(t.Date), r)
	}
}

// endedBy reports whether w has ended the latest transaction, in which case it carries
// the previous epoch.
func (x *transaction) endedBy(w writer) bool {
	if !x.decided() && !x.ended() || x.formerEpoch != w.epoch {
		return false
	}
	return w.producerID == x.producerID && w.epoch+1 == x.epoch || w.producerID == x.formerID && x.epoch == 0
}
