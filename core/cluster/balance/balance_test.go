package balance

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/test/slow"
)

type cluster struct {
	brokers    []Broker
	partitions []Partition
}

// inRacks returns a broker for each letter, which is its rack. Ids start at 1.
func inRacks(letters string) (brokers []Broker) {
	for n, rack := range letters {
		brokers = append(brokers, Broker{ID: int32(n + 1), Rack: string(rack), Accepts: true})
	}
	return brokers
}

func topic(name string, replicas ...[]int32) (partitions []Partition) {
	for n, r := range replicas {
		partitions = append(partitions, Partition{Topic: name, Number: int32(n), Replicas: r})
	}
	return partitions
}

// addTopic places a topic at random on the first brokers.
func (c *cluster) addTopic(random *rand.Rand, partitions, factor, brokers int) {
	name := fmt.Sprint("topic-", len(c.partitions))
	for n := range partitions {
		p := Partition{Topic: name, Number: int32(n)}
		for _, b := range random.Perm(brokers)[:factor] {
			p.Replicas = append(p.Replicas, c.brokers[b].ID)
		}
		c.partitions = append(c.partitions, p)
	}
}

// randomCluster has topics on some of its brokers. A factor of 0 gives each topic its own.
func randomCluster(random *rand.Rand, racks string, factor int) cluster {
	c := cluster{brokers: inRacks(racks)}
	for range 1 + random.IntN(8) {
		f := factor
		if f == 0 {
			f = 1 + random.IntN(min(4, len(racks)))
		}
		c.addTopic(random, 1+random.IntN(1+random.IntN(30)), f, f+random.IntN(len(racks)-f+1))
	}
	return c
}

// troubledCluster has uneven racks, brokers that accept nothing, and pinned partitions.
func troubledCluster(random *rand.Rand) cluster {
	racks, kinds := make([]byte, 1+random.IntN(10)), 1+random.IntN(4)
	for i := range racks {
		racks[i] = byte('a' + random.IntN(kinds))
	}
	c := randomCluster(random, string(racks), 0)
	for i := range c.brokers {
		c.brokers[i].Accepts = random.IntN(8) > 0
	}
	for i := range c.partitions {
		c.partitions[i].Pinned = random.IntN(20) == 0
	}
	return c
}

func eachSeed(t *testing.T, seeds uint64, f func(random *rand.Rand)) {
	t.Helper()
	for seed := range seeds {
		f(rand.New(rand.NewPCG(seed, 0)))
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func (c cluster) broker(id int32) Broker { return c.brokers[id-1] }

// after returns the cluster after the moves, and checks what holds for every plan.
func (c cluster) after(t *testing.T, moves []Move) cluster {
	t.Helper()
	next, at := cluster{c.brokers, slices.Clone(c.partitions)}, 0
	for _, m := range moves {
		at += slices.IndexFunc(c.partitions[at:], func(p Partition) bool { return p.Topic == m.Topic && p.Number == m.Partition })
		p := c.partitions[at]
		if p.Pinned || !slices.Equal(m.From, p.Replicas) || len(slices.Compact(slices.Sorted(slices.Values(m.To)))) != len(m.From) || len(m.To) != len(m.From) {
			t.Errorf("%+v is no move for %+v", m, p)
		}
		gains := m.Added()
		if m.To[0] != m.From[0] {
			gains = append(gains, m.To[0])
		}
		if len(gains) == 0 || slices.ContainsFunc(gains, func(id int32) bool { return !c.broker(id).Accepts }) {
			t.Errorf("%+v changes nothing, or favours a broker that accepts nothing", m)
		}
		next.partitions[at].Replicas = m.To
	}
	return next
}

// crowding counts the pairs of replicas that share a rack.
func (c cluster) crowding(replicas []int32) (pairs int) {
	for i, a := range replicas {
		for _, b := range replicas[:i] {
			if c.broker(a).Rack == c.broker(b).Rack {
				pairs++
			}
		}
	}
	return pairs
}

// counts returns the replicas or leaderships of each broker, by topic and under "" for all topics.
func (c cluster) counts(leaders bool) map[string][]int {
	counts := map[string][]int{}
	for _, p := range c.partitions {
		for _, name := range []string{"", p.Topic} {
			if counts[name] == nil {
				counts[name] = make([]int, len(c.brokers))
			}
			for i, id := range p.Replicas {
				if i == 0 || !leaders {
					counts[name][id-1]++
				}
			}
		}
	}
	return counts
}

func wantWithin(t *testing.T, what string, counts []int, most int) {
	t.Helper()
	if slices.Max(counts)-slices.Min(counts) > most {
		t.Errorf("%s: %v differ by more than %d", what, counts, most)
	}
}

func copies(moves []Move) (n int) {
	for _, m := range moves {
		n += len(m.Added())
	}
	return n
}

func TestRebalanceExamples(t *testing.T) {
	type ids = []int32
	for _, tt := range []struct {
		name, racks   string
		partitions    []Partition
		moves, copies int
	}{
		{"no partitions", "aaa", nil, 0, 0},
		{"no brokers", "", topic("t", ids{1}, ids{1}), 0, 0},
		{"balanced", "abc", topic("t", ids{1, 2}, ids{2, 3}, ids{3, 1}), 0, 0},
		{"only the leaders are uneven", "aaa", topic("t", ids{1, 2, 3}, ids{1, 2, 3}, ids{1, 2, 3}), 2, 0},
		{"a leadership passes through a third broker", "aaa", topic("t", ids{1, 2}, ids{1, 2}, ids{2, 3}, ids{3}, ids{1}, ids{2, 3}), 2, 0},
		{"a new broker", "aaaa", topic("t", ids{1}, ids{2}, ids{3}, ids{1}), 1, 1},
		{"even totals, uneven topics", "aa", append(topic("t", ids{1}, ids{1}), topic("u", ids{2}, ids{2})...), 2, 2},
		{"both replicas in one rack", "aabb", topic("t", ids{1, 2}), 1, 1},
		{"racks come before totals", "abb", topic("t", ids{1, 2}, ids{3, 1}, ids{2, 1}, ids{1, 3}), 0, 0},
		{"one broker has all partitions without followers", "aaa", slices.Concat(
			topic("t", ids{1}), topic("u", ids{1}), topic("v", ids{1}), topic("w", ids{1}),
			topic("w2", ids{2, 3}), topic("x2", ids{3, 2}), topic("y2", ids{3, 2}), topic("z2", ids{2, 3})), 2, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if moves := Rebalance(inRacks(tt.racks), tt.partitions); len(moves) != tt.moves || copies(moves) != tt.copies {
				t.Errorf("got %+v, want %d moves with %d copies", moves, tt.moves, tt.copies)
			}
		})
	}
}

//test:omit race
func TestRebalanceOfAnyCluster(t *testing.T) {
	slow.Test(t)
	eachSeed(t, 1500, func(random *rand.Rand) {
		c := troubledCluster(random)
		moves := Rebalance(c.brokers, c.partitions)
		next := c.after(t, moves)
		if diff := cmp.Diff(moves, Rebalance(c.brokers, c.partitions)); diff != "" {
			t.Errorf("the same cluster gets another plan:\n%s", diff)
		}
		if again := Rebalance(next.brokers, next.partitions); len(again) > 0 {
			t.Errorf("a second run moves %+v", again)
		}
		for n, p := range next.partitions {
			old := c.partitions[n].Replicas
			if c.crowding(p.Replicas) > c.crowding(old) {
				t.Errorf("%v is spread over racks worse than %v", p.Replicas, old)
			}
			for _, id := range old {
				if !c.broker(id).Accepts && !slices.Contains(p.Replicas, id) {
					t.Errorf("%v lost its replica on broker %d", old, id)
				}
			}
			c.wantBestRacks(t, p, func(id int32) bool { return c.broker(id).Accepts })
		}
	})
}

// wantBestRacks checks that moving one of the movable replicas would not spread a partition better.
func (c cluster) wantBestRacks(t *testing.T, p Partition, movable func(int32) bool) {
	t.Helper()
	for i, id := range p.Replicas {
		for _, b := range c.brokers {
			other := slices.Clone(p.Replicas)
			other[i] = b.ID
			if !p.Pinned && movable(id) && b.Accepts && !slices.Contains(p.Replicas, b.ID) && c.crowding(other) < c.crowding(p.Replicas) {
				t.Errorf("%v would be spread over racks better than %v", other, p.Replicas)
			}
		}
	}
}

func TestRebalanceEvensOutEqualRacks(t *testing.T) {
	layouts := []string{"aaa", "aaaa", "aaaaaaa", "abc", "abcd", "aabb", "aabbcc", "abcabcabc", "aaabbb"}
	eachSeed(t, 1500, func(random *rand.Rand) {
		c := randomCluster(random, layouts[random.IntN(len(layouts))], random.IntN(4))
		next := c.after(t, Rebalance(c.brokers, c.partitions))
		for name, counts := range next.counts(false) {
			wantWithin(t, "replicas of "+name, counts, 1)
		}
		leaders := next.counts(true)
		wantWithin(t, "all leaders", leaders[""], 1)
		for name, counts := range leaders {
			wantWithin(t, "leaders of "+name, counts, 2)
		}
	})
}

// A new broker needs its share, and hardly anything else moves.
func TestGrowingMovesLittle(t *testing.T) {
	needed, made := 0, 0
	eachSeed(t, 300, func(random *rand.Rand) {
		racks := [][2]string{{"aaa", "a"}, {"aaaaa", "aa"}, {"abc", "abc"}, {"abcabc", "abc"}}[random.IntN(4)]
		c := randomCluster(random, racks[0], 1+random.IntN(3))
		c = c.after(t, Rebalance(c.brokers, c.partitions))
		c.brokers = inRacks(racks[0] + racks[1])
		moves := Rebalance(c.brokers, c.partitions)
		for _, n := range c.after(t, moves).counts(false)[""][len(racks[0]):] {
			needed += n
		}
		made += copies(moves)
	})
	t.Logf("%d copies for %d replicas on new brokers", made, needed)
	if made > needed*103/100 {
		t.Error("more than 3% of the copies are between old brokers")
	}
}

func TestDrainOfAnyCluster(t *testing.T) {
	refusals := 0
	eachSeed(t, 1500, func(random *rand.Rand) {
		c := troubledCluster(random)
		drained := []int32{1 + random.Int32N(int32(len(c.brokers))), 1 + random.Int32N(int32(len(c.brokers)))}
		isDrained := func(id int32) bool { return slices.Contains(drained, id) }
		moves, err := Drain(c.brokers, c.partitions, drained)
		for _, id := range drained {
			c.brokers[id-1].Accepts = false
		}
		held, possible := 0, true
		for _, p := range c.partitions {
			staying := slices.DeleteFunc(slices.Clone(p.Replicas), isDrained)
			places := slices.DeleteFunc(slices.Clone(c.brokers), func(b Broker) bool { return !b.Accepts && !slices.Contains(staying, b.ID) })
			if !p.Pinned {
				held, possible = held+len(p.Replicas)-len(staying), possible && len(places) >= len(p.Replicas)
			}
		}
		if _, refused := errors.AsType[*TooFewBrokersError](err); refused == possible {
			t.Fatalf("got %v; enough brokers remain: %v", err, possible)
		} else if refused {
			refusals++
			return
		}
		if copies(moves) != held || slices.ContainsFunc(moves, func(m Move) bool { return len(m.Added()) == 0 }) {
			t.Errorf("got %+v for %d replicas", moves, held)
		}
		for n, p := range c.after(t, moves).partitions {
			if !p.Pinned && slices.ContainsFunc(p.Replicas, isDrained) {
				t.Errorf("%+v is still on one of %v", p, drained)
			}
			c.wantBestRacks(t, p, func(id int32) bool { return !slices.Contains(c.partitions[n].Replicas, id) })
		}
	})
	if refusals == 0 {
		t.Error("no drain was refused")
	}
}

func TestDrainKeepsTheBalance(t *testing.T) {
	c := cluster{brokers: inRacks("aaaaaaa")}
	random := rand.New(rand.NewPCG(1, 0))
	for range 5 {
		c.addTopic(random, 42, 3, 7)
	}
	c = c.after(t, Rebalance(c.brokers, c.partitions))
	moves, err := Drain(c.brokers, c.partitions, []int32{7})
	if err != nil {
		t.Fatal(err)
	}
	for _, leaders := range []bool{false, true} {
		wantWithin(t, fmt.Sprint("leaders: ", leaders), c.after(t, moves).counts(leaders)[""][:6], 1)
	}
}

// BenchmarkRebalance doubles a cluster of 100 000 partitions to 50 brokers.
func BenchmarkRebalance(b *testing.B) {
	racks := map[string]func(n int) string{
		"none":   func(int) string { return "" },
		"five":   func(n int) string { return fmt.Sprint(n % 5) },
		"uneven": func(n int) string { return fmt.Sprint(min(n%7, 2)) },
	}
	for _, name := range slices.Sorted(maps.Keys(racks)) {
		for _, size := range []int{1, 10, 100, 100_000} {
			b.Run(fmt.Sprintf("racks=%s/partitions-per-topic=%d", name, size), func(b *testing.B) {
				var c cluster
				for n := range 50 {
					c.brokers = append(c.brokers, Broker{ID: int32(n + 1), Rack: racks[name](n), Accepts: true})
				}
				random := rand.New(rand.NewPCG(1, 0))
				for len(c.partitions) < 100_000 {
					c.addTopic(random, size, 3, 25)
				}
				for b.Loop() {
					b.ReportMetric(float64(copies(Rebalance(c.brokers, c.partitions))), "copies")
				}
			})
		}
	}
}
