package quota

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// Kind identifies the resource that a quota limits.
type Kind int8

// The kinds of quota.
const (
	Produce  Kind = iota // bytes of Produce requests per second
	Fetch                // bytes of Fetch responses per second
	Request              // request handling time, in percent of one core
	Mutation             // partitions created or deleted per second (KIP-599)
)

var keys = [...]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}

// String returns Kafka's name for the quota.
func (k Kind) String() string { return keys[k] }

// ParseKind is the inverse of String.
func ParseKind(key string) (Kind, error) {
	at := slices.Index(keys[:], key)
	if at < 0 {
		return 0, fmt.Errorf("unknown quota %.64q: use one of %s", key, strings.Join(keys[:], ", "))
	}
	return Kind(at), nil
}

// Check returns an error if the rate is invalid for this kind of quota.
func (k Kind) Check(rate float64) error {
	switch {
	case rate <= 0 || math.IsNaN(rate) || math.IsInf(rate, 0):
		return fmt.Errorf("%s is %v: it must be a number above 0", k, rate)
	case (k == Produce || k == Fetch) && rate != math.Trunc(rate):
		return fmt.Errorf("%s is %v: it must be a whole number", k, rate)
	}
	return nil
}

// Rates holds an entity's quotas, indexed by Kind. Zero means that none is set.
type Rates [len(keys)]float64

// Table maps entities to their quotas.
type Table map[Entity]Rates

// Entities returns the entities that have a quota, sorted.
func (t Table) Entities() []Entity {
	return slices.SortedFunc(maps.Keys(t), func(a, b Entity) int {
		return cmp.Or(a.User.compare(b.User), a.ClientID.compare(b.ClientID))
	})
}

// Effective returns the rates that apply to a client.
func (t Table) Effective(user, clientID string) (rates Rates) {
	for k := range rates {
		limit, _ := t.Limit(Kind(k), user, clientID)
		rates[k] = limit.Rate
	}
	return rates
}

// Limit is the quota that applies to a client.
type Limit struct {
	Kind Kind
	Rate float64
	// Shared names the clients that draw on the same allowance. It has no defaults: a default
	// gives each user or client id an allowance of its own.
	Shared Entity
}

// Limit returns the most specific quota of a kind for a client. The user takes
// precedence over the client id; for each, an exact name is tried first, then the
// default, then an entity without that part.
func (t Table) Limit(k Kind, user, clientID string) (Limit, bool) {
	if len(t) == 0 {
		return Limit{}, false
	}
	for _, u := range [...]Name{Named(user), Default, {}} {
		for _, c := range [...]Name{Named(clientID), Default, {}} {
			if rate := t[Entity{u, c}][k]; rate > 0 {
				return Limit{Kind: k, Rate: rate, Shared: Entity{u.resolve(user), c.resolve(clientID)}}, true
			}
		}
	}
	return Limit{}, false
}
