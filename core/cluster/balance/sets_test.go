package balance

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/test/slow"
)

// equalRacks are layouts in which every broker can be in the same number of sets.
var equalRacks = []string{"aaa", "aaaa", "aaaaaaa", "abc", "abcd", "aabb", "aabbcc", "abcabcabc", "aaabbb", strings.Repeat("abc", 10)}

// groups returns the number of distinct sets of grouped partitions that each broker is in.
func (c cluster) groups() []int {
	counts, seen := make([]int, len(c.brokers)), map[string]bool{}
	for _, p := range c.partitions {
		if key := SetKey(p.Replicas); p.Grouped && !seen[key] {
			seen[key] = true
			for _, id := range p.Replicas {
				counts[id-1]++
			}
		}
	}
	return counts
}

// group marks the topics as grouped for which chosen returns true.
func (c cluster) group(chosen func() bool) {
	grouped := false
	for i, p := range c.partitions {
		if p.Number == 0 {
			grouped = chosen()
		}
		c.partitions[i].Grouped = grouped
	}
}

// onSets returns a cluster with one topic that is placed as the controller does it.
func onSets(racks string, partitions int) cluster {
	c := cluster{brokers: inRacks(racks)}
	sets := Sets(c.brokers, 3, nil)
	for n := range partitions {
		c.partitions = append(c.partitions, Partition{Topic: "t", Number: int32(n), Replicas: sets[n%len(sets)], Grouped: true})
	}
	return c
}

func TestSets(t *testing.T) {
	for _, racks := range equalRacks {
		t.Run(racks, func(t *testing.T) {
			c := onSets(racks, len(racks))
			if groups := c.groups(); slices.Min(groups) != 3 || slices.Max(groups) != 3 {
				t.Errorf("the brokers are in %v sets, want 3 each", groups)
			}
			wantWithin(t, "leaders", c.counts(true)[""], 0)
			for _, p := range c.partitions {
				c.wantBestRacks(t, p, func(int32) bool { return true })
			}
			if moves := Rebalance(c.brokers, c.partitions); len(moves) > 0 {
				t.Errorf("a rebalance moves %+v", moves)
			}
		})
	}
	if sets := Sets(inRacks("aa"), 3, nil); sets != nil {
		t.Errorf("got %v on two brokers", sets)
	}
}

// Topics of one partition that are created one after another end up on no more sets than one large topic.
func TestSetsKeepThoseInUse(t *testing.T) {
	eachSeed(t, 100, func(random *rand.Rand) {
		c := cluster{brokers: inRacks(equalRacks[random.IntN(len(equalRacks)-1)])}
		var inUse []Set
		for range 30 {
			sets := Sets(c.brokers, 3, inUse)
			chosen := sets[random.IntN(len(sets))]
			inUse, c.partitions = append(inUse, Set{chosen, 1}), append(c.partitions, Partition{Replicas: chosen, Grouped: true})
		}
		if groups := c.groups(); slices.Max(groups) > 3 {
			t.Errorf("the brokers are in %v sets", groups)
		}
	})
}

func TestRebalanceGathersScatteredPartitions(t *testing.T) {
	eachSeed(t, 100, func(random *rand.Rand) {
		c := cluster{brokers: inRacks(equalRacks[random.IntN(len(equalRacks))])}
		for range 3 {
			c.addTopic(random, 2*len(c.brokers), 3, 3+random.IntN(len(c.brokers)-2))
		}
		c.group(func() bool { return true })
		next := c.after(t, Rebalance(c.brokers, c.partitions))
		if groups := next.groups(); slices.Max(groups) != 3 {
			t.Errorf("the brokers are in %v sets, want 3 each", groups)
		}
		for _, leaders := range []bool{false, true} {
			for name, counts := range next.counts(leaders) {
				wantWithin(t, fmt.Sprintf("%q, leaders: %v", name, leaders), counts, 0)
			}
		}
	})
}

//test:omit race
func TestRebalanceOfAnyClusterWithGroups(t *testing.T) {
	slow.Test(t)
	eachSeed(t, 700, func(random *rand.Rand) {
		c := troubledCluster(random)
		c.group(func() bool { return random.IntN(3) > 0 })
		moves := Rebalance(c.brokers, c.partitions)
		next := c.after(t, moves)
		if diff := cmp.Diff(moves, Rebalance(c.brokers, c.partitions)); diff != "" {
			t.Errorf("the same cluster gets another plan:\n%s", diff)
		}
		if again := Rebalance(next.brokers, next.partitions); len(again) > 0 {
			t.Errorf("a second run moves %+v", again)
		}
		for n, p := range next.partitions {
			if allIn(accepting(c.brokers), c.partitions[n].Replicas) {
				c.wantBestRacks(t, p, func(id int32) bool { return id != p.Replicas[0] })
			} else if p.Grouped && !slices.Equal(p.Replicas, c.partitions[n].Replicas) {
				t.Errorf("%+v was moved although one of its brokers accepts nothing", c.partitions[n])
			}
		}
	})
}

func TestGrowingKeepsFewSets(t *testing.T) {
	c := onSets("aaaaaa", 420)
	c.brokers = inRacks("aaaaaaa")
	moves := Rebalance(c.brokers, c.partitions)
	next := c.after(t, moves)
	wantWithin(t, "replicas", next.counts(false)[""], 0)
	if groups := next.groups(); slices.Max(groups) != 3 {
		t.Errorf("the brokers are in %v sets, want 3 each", groups)
	}
	if needed := 420 * 3 / 7; copies(moves) > 2*needed {
		t.Errorf("%d copies for %d replicas on the new broker", copies(moves), needed)
	}
}

func TestDrainMovesSetsAsAWhole(t *testing.T) {
	c := onSets("abcabcabc", 90)
	moves, err := Drain(c.brokers, c.partitions, []int32{4})
	if err != nil {
		t.Fatal(err)
	}
	next := c.after(t, moves)
	if groups := next.groups(); groups[3] != 0 || slices.Max(groups) > 5 {
		t.Errorf("the brokers are in %v sets", groups)
	}
	if copies(moves) != 30 {
		t.Errorf("%d copies for 30 replicas", copies(moves))
	}

	c = onSets("aaa", 3)
	_, err = Drain(c.brokers, c.partitions, []int32{1})
	if few, ok := errors.AsType[*TooFewBrokersError](err); !ok || few.Partition.Topic != "t" || few.Remaining != 2 {
		t.Errorf("got %v, want a refusal that names a partition of t", err)
	}
}
