// Command planted is a deliberately faulty consensus plugin: an etcd-raft that responds late, loses
// a change, cannot carry topics, or fails after an election. `quorate compare` must detect each. The fault is chosen at
// build time:
//
//	go build -ldflags '-X main.fault=slow' ./test/compare/planted
package main

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk"
	"github.com/quorate/quorate/plugins/etcdraft"
)

// fault is "slow", "late", "later", "lossy", "single", "stuck" or "garbling". Any other word plants none.
var fault string

const (
	delay = 2 * time.Millisecond // added to every response
	lost  = 100                  // the index whose change is lost on every replica
)

// The faults "late" and "later" differ by a known factor. Both add lateBy to a commit's time, so that the way to the
// plugin and the timer's error, which no factor applies to, are negligible.
const lateBy = 40 * time.Millisecond

var stretch = map[string]float64{"late": 1, "later": 1.2}

func main() { sdk.Serve(backend{etcdraft.New()}) }

type backend struct{ consensus.Backend }

// Describe denies having several groups, or more than three members, if fault is "single".
func (b backend) Describe() consensus.Description {
	d := b.Backend.Describe()
	if fault == "single" {
		d.Capabilities = slices.DeleteFunc(slices.Clone(d.Capabilities), func(c consensus.Capability) bool { return c == consensus.CapMultiGroup })
		d.Limits.MaxGroups, d.Limits.MaxMembers = 1, 3
	}
	return d
}

func (b backend) OpenGroup(ctx context.Context, spec consensus.GroupSpec) (consensus.Group, error) {
	g, err := b.Backend.OpenGroup(ctx, spec)
	return group{g, new(atomic.Uint64)}, err
}

type group struct {
	consensus.Group
	firstTerm *atomic.Uint64 // of the first change that was read
}

// afterElection reports whether a term is later than that of the first change.
func (g group) afterElection(term uint64) bool {
	first := g.firstTerm.Load()
	return first != 0 && term > first
}

// Propose delays its result if fault is "slow", "late" or "later", and rejects everything after an election if it is "stuck".
func (g group) Propose(term uint64, data []byte, done func(consensus.Result)) {
	if fault == "stuck" && g.afterElection(term) {
		done(consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrOverloaded})
		return
	}
	if fault == "slow" {
		answer := done
		done = func(r consensus.Result) { time.AfterFunc(delay, func() { answer(r) }) }
	}
	if factor, ok := stretch[fault]; ok {
		answer, began := done, time.Now()
		done = func(r consensus.Result) {
			due := began.Add(time.Duration(factor * float64(time.Since(began)+lateBy)))
			time.AfterFunc(time.Until(due), func() { answer(r) })
		}
	}
	g.Group.Propose(term, data, done)
}

// Read replaces one entry with an empty entry if fault is "lossy", and alters the data after an election if it is
// "garbling".
func (g group) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	entries, commit, next, err := g.Group.Read(from, maxBytes)
	entries = slices.Clone(entries)
	for i, e := range entries {
		if !e.Internal {
			g.firstTerm.CompareAndSwap(0, e.Term)
		}
		switch {
		case fault == "lossy" && e.Index == lost:
			entries[i] = consensus.Entry{Index: e.Index, Term: e.Term, Internal: true}
		case fault == "garbling" && len(e.Data) > 0 && g.afterElection(e.Term):
			entries[i].Data = slices.Clone(e.Data)
			entries[i].Data[len(e.Data)-1]++
		}
	}
	return entries, commit, next, err
}
