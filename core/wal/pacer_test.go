package wal

import (
	"testing"
	"testing/synctest"
	"time"
)

// grow reports an append, and returns the number of write-backs so far.
func (m *member) grow(from, to int64, awaited bool) int64 {
	m.Grew(from, to, awaited)
	synctest.Wait()
	return m.writtenBack.Load()
}

// produce appends the record at an offset, and asks for a round at once.
func (m *member) produce(offset int64) {
	m.Append(&Reservation{}, Place{0, offset * batchSize}, batchAt(offset), offset+1, false)
	synctest.Wait()
}

func TestAwaitedWriteBackIsDeferredUntil(t *testing.T) {
	for name, release := range map[string]func(*member){
		"a round ends":    func(m *member) { m.produce(0) },
		"the time is up":  func(*member) { <-time.After(maxLullWait) },
		"too much is due": func(m *member) { m.Grew(0, WriteBackBytes, true) },
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(t *testing.T, m *member) {
				equal(t, "write-backs before", m.grow(0, maxDeferredBytes, true), 0)
				release(m)
				synctest.Wait()
				equal(t, "write-backs after", m.writtenBack.Load(), 1)
				equal(t, "write-backs once the next is due", m.grow(0, maxDeferredBytes, true), 1)
			})
		})
	}
}

// stalling is a log that holds up each of its rounds until it receives from resume.
type stalling struct {
	member
	resume chan struct{}
}

func (s *stalling) Committed(int64) { <-s.resume }

func TestARequestedRoundIsNoLull(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		s := &stalling{member{Participant: m.c.Join(Owner{Partition: 1}, "/data")}, make(chan struct{})}
		check(t, s.Attach(s, NoPoint))
		m.grow(0, WriteBackBytes, true)
		s.produce(0)
		s.produce(1)
		for want := range int64(2) {
			s.resume <- struct{}{}
			synctest.Wait()
			equal(t, "write-backs", m.writtenBack.Load(), want)
		}
	})
}

func TestEarlyDrainsAreSpacedByTheFastestSync(t *testing.T) {
	const ms = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		p := newPacer()
		for _, step := range []struct {
			name           string
			syncs          []time.Duration
			after          time.Duration
			awaited, drain bool
		}{
			{"too soon", []time.Duration{9 * ms, ms, 8 * ms}, drainSpacing*ms - 1, true, false},
			{"no producer waits", nil, 1, false, false},
			{"late enough", nil, 0, true, true},
			{"the disk has slowed down", []time.Duration{2 * ms}, drainSpacing * ms, true, false},
			{"late enough for that disk", nil, drainSpacing * ms, true, true},
			{"no round since", nil, time.Hour, true, false},
		} {
			for _, took := range step.syncs {
				p.observeSync(took)
			}
			<-time.After(step.after)
			equal(t, step.name, p.wrote(1, step.awaited), step.drain)
		}
	})
}
