//go:build integration

package compat

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var (
	walkSeed  = flag.Uint64("seed", 1, "the first seed of TestRandomWalk")
	walkSeeds = flag.Uint64("seeds", 24, "how many seeds TestRandomWalk tries")
	walkSteps = flag.Int("steps", 200, "how many operations TestRandomWalk makes with each seed")
)

// TestRandomWalk sends the same random operations on topics, groups and share groups to Apache Kafka and to Quorate, and
// compares every answer. A seed stops at its first difference. The operations avoid those that DIFFERENCES.md lists.
// Seed 62395505 trims inside a batch that a share group then reads.
//
//test:long
//test:long -seed=62395505 -seeds=1
//test:stress -seed=${SEED}
func TestRandomWalk(t *testing.T) {
	need(t, "java", installJava)
	settings := map[string]any{
		"group.initial.rebalance.delay.ms":      0,
		"group.consumer.session.timeout.ms":     600_000, // members send no heartbeats between their operations
		"group.consumer.max.session.timeout.ms": 600_000,
		"group.share.session.timeout.ms":        600_000,
		"group.share.max.session.timeout.ms":    600_000,
	}
	maps.Copy(settings, shareSettings)
	quorate := target{name: "quorate", brokers: startShareCluster(t, lab.Options{Backend: "solo", Nodes: 1, Kafka: maps.Clone(settings)}).Bootstrap()}
	settings["group.share.assignment.interval.ms"], settings["group.consumer.assignment.interval.ms"] = 0, 0
	kafka := target{name: "kafka", brokers: []string{startKafka(t, settings)}}

	var all sync.WaitGroup
	defer all.Wait()
	running := make(chan struct{}, 8)
	for seed := *walkSeed; seed < *walkSeed+*walkSeeds; seed++ {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { newWalk(t, seed, kafka, quorate).run() })
		})
	}
}

// walk is the sequence of one seed. Kafka applies many changes after it has answered, so each operation waits for its effects.
type walk struct {
	*rand.Rand
	t       *testing.T
	prefix  string   // of its topics and groups
	sides   [2]*side // Kafka, then Quorate
	history []string

	partitions map[string]int32 // by topic; 0 if it does not exist
}

// side is a walk's state on one of the brokers.
type side struct {
	*probe
	groups   map[string]*groupProbe
	topicIDs map[string][16]byte // a deleted topic keeps its last one
}

var (
	walkTopics = []string{"t", "u"}
	walkGroups = []string{"g", "h", "r", "s"} // the last two are usually share groups
)

func newWalk(t *testing.T, seed uint64, kafka, quorate target) *walk {
	w := &walk{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, prefix: fmt.Sprintf("walk%d-", seed), partitions: map[string]int32{}}
	for i, on := range []target{kafka, quorate} {
		base := newScene(t, on, nil, w.prefix)
		base.ctx = within(t, time.Minute+time.Duration(*walkSteps)*time.Second) //nolint:fatcontext // each side gets its own
		s := &side{probe: base.probe("a"), groups: map[string]*groupProbe{}, topicIDs: map[string][16]byte{}}
		for _, name := range walkGroups {
			own := *base
			own.name += name
			s.groups[own.name] = &groupProbe{probe: own.probe("a"), generation: -1}
		}
		for _, name := range walkTopics {
			s.topicIDs[w.prefix+name] = unknownID
		}
		w.sides[i] = s
	}
	return w
}

func (w *walk) run() {
	defer func() {
		if w.t.Failed() || testing.Verbose() {
			w.t.Log("\n" + strings.Join(w.history, "\n"))
		}
	}()
	for range *walkSteps {
		oneOf(w,
			w.changeTopic, w.changeTopic, w.changeTopic, w.produce, w.produce, w.produce, w.trim,
			w.commit, w.commit, w.commitInTransaction, w.fetchOffsets, w.fetchOffsets, w.deleteOffset,
			w.joinOrLeave, w.joinOrLeave, w.listGroups, w.deleteGroup,
			w.readShare, w.readShare, w.readShare, w.readShare, w.changeShareGroup, w.changeShareGroup,
		)()
		w.dropUnusedGroups()
	}
}

func oneOf[T any](w *walk, choices ...T) T { return choices[w.IntN(len(choices))] }

func (w *walk) topic() string { return w.prefix + oneOf(w, walkTopics...) }

// partition returns a partition that usually exists.
func (w *walk) partition() (topic string, partition int32) {
	if topic = w.topic(); w.partitions[topic] == 0 || w.IntN(10) == 0 {
		return topic, w.partitions[topic]
	}
	return topic, w.Int32N(w.partitions[topic])
}

// group returns a group that is usually of the wanted kind.
func (w *walk) group(share bool) string {
	if share == (w.IntN(20) > 0) {
		return w.prefix + oneOf(w, walkGroups[2:]...)
	}
	return w.prefix + oneOf(w, walkGroups[:2]...)
}

// both makes an operation on both brokers, and returns the result, which must be the same.
func (w *walk) both(step string, op func(*side) string) string {
	w.t.Helper()
	w.history = append(w.history, strings.ReplaceAll(step, w.prefix, ""))
	line := &w.history[len(w.history)-1]
	kafka, quorate := op(w.sides[0]), op(w.sides[1])
	if kafka != quorate {
		w.t.Fatalf("%s: Kafka answers %q, Quorate %q", *line, kafka, quorate)
	}
	*line += ": " + kafka
	return quorate
}

// until polls a condition.
func (w *probe) until(what string, holds func() bool) {
	w.t.Helper()
	must.NoError(w.t, lab.Await(w.ctx, what+" on "+w.target.name, func(context.Context) (bool, string) { return holds(), "nothing" }))
}

// dropUnusedGroups deletes the groups with neither members nor progress, which Quorate removes sooner than Kafka.
func (w *walk) dropUnusedGroups() {
	for name := range w.sides[0].groups {
		if w.sides[1].groups[name].unused() && w.sides[0].groups[name].unused() {
			for _, s := range w.sides {
				s.groups[name].delete()
			}
		}
	}
}

func (w *walk) listGroups() {
	w.both("list the groups", func(s *side) string {
		listed := map[string]string{}
		for _, g := range ask[*kmsg.ListGroupsResponse](s.probe, &kmsg.ListGroupsRequest{Version: 5}).Groups {
			if name, own := strings.CutPrefix(g.Group, w.prefix); own {
				listed[name] = g.GroupType + "/" + g.ProtocolType + "/" + g.GroupState
			}
		}
		return fmt.Sprint(listed)
	})
}
