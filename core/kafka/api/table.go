package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// entry is one API: its versions, the listeners it is served on, its handler.
type entry struct {
	key                    kmsg.Key
	minVersion, maxVersion int16
	listeners              listeners
	begin                  beginFunc
}

// beginFunc is API.Begin for one API.
type beginFunc func(context.Context, *Session, *Request) Answer

type listeners int

const (
	clients listeners = 1 << iota
	brokers
	both = clients | brokers
)

func (e *entry) on(kind Kind) bool {
	if kind == Cluster {
		return e.listeners&brokers != 0
	}
	return e.listeners&clients != 0
}

// table lists the served APIs. It does not change once New has returned.
type table struct {
	entries []*entry // sorted by key
	byKey   map[int16]*entry
}

func (t *table) register(entries []entry) {
	for _, e := range entries {
		if t.byKey[e.key.Int16()] != nil {
			panic("api: two handlers for " + e.key.Name())
		}
		t.byKey[e.key.Int16()], t.entries = &e, append(t.entries, &e)
	}
	slices.SortFunc(t.entries, func(a, b *entry) int { return cmp.Compare(a.key, b.key) })
}
