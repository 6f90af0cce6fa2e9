//go:build integration

package backup

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var (
	histories   = flag.Int("histories", 4, "how many histories TestRestoresMatchTheModel draws")
	historySeed = flag.Uint64("history-seed", 1, "the seed of the first history")
)

// state is what the cluster holds at one time: a table, and a job that writes one invoice for each order.
type state struct {
	table          map[string]string
	orders, billed int
}

// mark names a state by a point's id or by a time.
type mark struct {
	state
	name              string
	step, compactions int
}

// history changes a cluster and its model alike.
type history struct {
	*site
	random          *rand.Rand
	now             mark
	erasable        map[string]bool // keys whose tombstone no compaction has seen
	points, moments []mark
}

// Whatever was written, compacted and changed, a restore returns the state of its point or time, and no group skips a record.
// It may refuse only a time, and only after a compaction.
//
//test:long
//test:stress -histories=20 -history-seed=${SEED}
func TestRestoresMatchTheModel(t *testing.T) {
	t.Parallel()
	for n := range uint64(*histories) {
		seed := *historySeed + n
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			h := &history{site: newSite(t, lab.Options{}), random: rand.New(rand.NewPCG(seed, 0)), erasable: map[string]bool{}}
			h.now.table = map[string]string{}
			h.run("topic create orders invoices table -p 1")
			h.rest()
			h.commit("billing", "orders", 0)
			steps := []func(){h.write, h.write, h.write, h.write, h.order, h.bill, h.compact, h.compact, h.point, h.point, h.noteTime, h.noteTime}
			for h.now.step = range 40 {
				steps[h.random.IntN(len(steps))]()
				if h.random.IntN(40) == 0 {
					h.restart()
				}
			}
			h.noteTime()
			h.now.step++
			h.point()
			h.run("topic delete orders invoices table")
			if h.random.IntN(2) == 0 {
				h.run("backup prune SAFE --keep 1h")
			}
			for range 12 {
				h.restore()
			}
		})
	}
}

func (h *history) pick(choices ...string) string { return choices[h.random.IntN(len(choices))] }

func (h *history) markAs(name string) mark {
	m := h.now
	m.name, m.table = name, maps.Clone(m.table)
	h.t.Logf("%s: %+v", name, m.state)
	return m
}

func (h *history) point()    { h.points = append(h.points, h.markAs(h.backUp())) }
func (h *history) noteTime() { h.moments = append(h.moments, h.markAs(moment())) }

func (h *history) write() {
	for range 1 + h.random.IntN(3) {
		key := h.pick("a", "b", "c", "d")
		if h.erasable[key] = h.random.IntN(3) == 0; h.erasable[key] {
			delete(h.now.table, key)
			h.produce("table", key)
		} else {
			h.now.table[key] = fmt.Sprint(h.random.Uint32())
			h.produce("table", key+"="+h.now.table[key])
		}
	}
}

func (h *history) order() {
	h.produce("orders", "k=1", "k=2", "k=3")
	h.now.orders += 3
}

func (h *history) bill() {
	for range h.random.IntN(h.now.orders - h.now.billed + 1) {
		h.produce("invoices", "k=v")
		h.now.billed++
	}
	h.commit("billing", "orders", int64(h.now.billed))
}

// rest gives the table settings under which nothing is compacted, and that show nothing of the last compaction.
func (h *history) rest() {
	h.run("topic alter table -c segment.ms=100 -c min.cleanable.dirty.ratio=0.001 -c min.compaction.lag.ms=86400000 -c delete.retention.ms=86400000 -c cleanup.policy=" +
		h.pick("compact", "compact", "compact,delete", "delete"))
}

func (h *history) compact() {
	life := h.pick("0", "86400000")
	h.t.Log("compaction with delete.retention.ms", life)
	h.run("topic alter table -c cleanup.policy=compact -c min.compaction.lag.ms=0 -c delete.retention.ms=" + life)
	h.produce("table", "last=1", "last=2")
	await(h.t, "the compaction", func(context.Context) error {
		h.produce("table", "fill=")
		seen := map[string]bool{"fill": false}
		for _, r := range h.read("table") {
			key := string(r.Key)
			if seen[key] || life == "0" && h.erasable[key] {
				return fmt.Errorf("%s is left at offset %d", key, r.Offset)
			}
			seen[key] = key != "fill"
		}
		return nil
	})
	clear(h.erasable)
	h.now.compactions++
	h.rest()
}

func (h *history) restart() {
	h.t.Log("restart")
	must.NoError(h.t, h.Node(1).Kill(), h.Start(step(h.t)))
	h.kafka = h.client()
}

// restore draws flags, compares the result with the model, and deletes it again.
func (h *history) restore() {
	point, flags, until := h.points[len(h.points)-1], h.pick("", " -c retention.ms=-1", " -c cleanup.policy=delete", " --accept-expiry"), false
	if h.random.IntN(2) == 0 {
		point = h.points[h.random.IntN(len(h.points))]
		flags += " --point " + point.name
	}
	want := point
	if h.random.IntN(2) == 0 {
		at := h.moments[h.random.IntN(len(h.moments))]
		if flags, until = flags+" --until "+at.name, true; at.step <= point.step {
			want = at
		}
	}
	what := h.pick("--all", "table orders invoices", "table --as copy")
	line := "backup restore SAFE " + what + flags
	if plan, err := h.command(line + " --dry-run").CombinedOutput(); err != nil {
		h.t.Logf("%s: %s", line, plan)
		must.NoError(h.t, unless(until && point.compactions > 0 && strings.Contains(string(plan), "was compacted before it was copied"), line))
		h.exits(1, line, "nothing was changed")
		return
	}
	h.run(line)
	h.kafka = h.client()
	if strings.HasSuffix(what, "copy") {
		h.wantTable(line, "copy", want.table)
		h.run("topic delete copy")
		return
	}
	h.wantTable(line, "table", want.table)
	committed, known := h.committed("billing")["orders"][0]
	orders, invoices, at := len(h.read("orders")), len(h.read("invoices")), int(committed.At)
	if orders != want.orders || invoices != want.billed || !known || at < 0 || at > invoices || at < invoices && !until {
		h.t.Fatalf("%s: got %d orders, %d invoices and the offset %+v, want %+v", line, orders, invoices, committed, want.state)
	}
	h.run("topic delete orders invoices table")
}

func (h *history) wantTable(line, topic string, want map[string]string) {
	got := map[string]string{}
	for _, r := range h.read(topic) {
		got[string(r.Key)] = string(r.Value)
	}
	maps.DeleteFunc(got, func(key, value string) bool { return value == "" || key == "last" })
	if !maps.Equal(got, want) {
		h.t.Fatalf("%s: the table has %v, want %v; its records are %s", line, got, want, cmp.Or(h.pairs(topic), "none"))
	}
}
