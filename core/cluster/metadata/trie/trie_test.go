package trie

import (
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"
)

type number int

func (n number) Hash() uint64 { return Hasher(0).Add(uint64(n)).Sum() }

// clumsy keys collide in threes, and the rest differ only in the last level.
type clumsy int

func (c clumsy) Hash() uint64 { return uint64(c/3) << 60 }

func TestMapAgreesWithBuiltIn(t *testing.T) {
	t.Run("distinct hashes", func(t *testing.T) { compareWithBuiltIn[number](t, 300) })
	t.Run("colliding hashes", func(t *testing.T) { compareWithBuiltIn[clumsy](t, 12) })
}

func compareWithBuiltIn[K interface {
	Key
	~int
}](t *testing.T, keys int,
) {
	random := rand.New(rand.NewPCG(1, 2))
	versions, models := []Map[K, int]{{}}, []map[K]int{{}}
	for step := 1; step < 2000; step++ {
		m, model, key := versions[step-1], maps.Clone(models[step-1]), K(random.IntN(keys))
		switch kind := random.IntN(20); {
		case kind == 0:
			several := map[K]int{}
			for range 8 {
				several[K(random.IntN(keys))] = step
			}
			m = WithAll(m, maps.All(several))
			maps.Copy(model, several)
		case kind < 8:
			m, model[key] = With(m, key, step), step
		default:
			m = Without(m, key)
			delete(model, key)
		}
		versions, models = append(versions, m), append(models, model)

		earlier := random.IntN(step)
		for _, at := range []int{earlier, step - 1, step} {
			if got := maps.Collect(All(versions[at])); !maps.Equal(got, models[at]) || Len(versions[at]) != len(got) {
				t.Fatalf("step %d: version %d has %d keys, %v; want %v", step, at, Len(versions[at]), got, models[at])
			}
		}
		reported := map[K]int{}
		for key := range Changed(m, versions[earlier]) {
			reported[key]++
		}
		for key := range K(keys) {
			if got, ok := Get(m, key); got != model[key] || ok != (got != 0) {
				t.Fatalf("step %d: key %d has %d, %v; want %d", step, key, got, ok, model[key])
			}
			if n := reported[key]; n > 1 || n == 0 && model[key] != models[earlier][key] {
				t.Fatalf("step %d: key %d is reported %d times as changed since step %d", step, key, n, earlier)
			}
		}
	}
}

func upTo(n number) (m Map[number, int]) {
	for key := range n {
		m = With(m, key, 0)
	}
	return m
}

func TestChangedSkipsSharedNodes(t *testing.T) {
	old := upTo(10_000)
	got := slices.Sorted(Changed(With(Without(With(old, 7, 1), 8), 10_000, 1), old))
	if want := []number{7, 8, 10_000}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestShapeDependsOnlyOnKeys(t *testing.T) {
	shrunk := upTo(1000)
	for key := number(20); key < 1000; key++ {
		shrunk = Without(shrunk, key)
	}
	if !reflect.DeepEqual(shrunk, upTo(20)) {
		t.Error("removed keys have left nodes behind")
	}
}

func TestSameHash(t *testing.T) {
	m := With(With(With(Map[clumsy, int]{}, 2, 0), 3, 0), 5, 0)
	if got := slices.Sorted(maps.Keys(maps.Collect(SameHash(m, 4)))); !slices.Equal(got, []clumsy{3, 5}) {
		t.Errorf("got %v, want [3 5]", got)
	}
}

func TestIterationStopsEarly(t *testing.T) {
	m, seen := upTo(100), 0
	for range Values(m) {
		seen++
		break
	}
	for range Changed(m, Map[number, int]{}) {
		seen++
		break
	}
	if seen != 2 {
		t.Errorf("got %d entries, want 2", seen)
	}
}

// A method would be compiled again by every package that uses the metadata; see the package comment.
func TestGenericTypesHaveNoMethods(t *testing.T) {
	source, err := os.ReadFile("trie.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, method := range regexp.MustCompile(`(?m)^func \(.*`).FindAll(source, -1) {
		t.Errorf("make this a function: %s", method)
	}
}
