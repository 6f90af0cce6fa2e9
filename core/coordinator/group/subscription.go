package group

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// subscription is what a member of a consumer group says about itself.
type subscription struct {
	instance, rack       *string
	clientID, clientHost string
	topics               []string // sorted
	regex                string   // adds the topics whose whole name matches; "" for none
	principal            string   // whose ACLs limit regex; "" without regex or authorization
	rebalanceTimeout     time.Duration
	assignor             string // preferred assignor; "" for none
	// classic holds a classic member's join data; it is nil for other members.
	classic *classicJoin
}

// classicJoin is what a member of a consumer group sent in JoinGroup, if it speaks the classic protocol.
type classicJoin struct {
	sessionTimeout time.Duration
	protocols      []protocolMetadata
}

// key is equal for subscriptions to the same topics, and only for those. Each part is preceded by its
// length, because clients may send any characters.
func (s *subscription) key() string {
	host := ""
	if s.principal != "" {
		host = s.clientHost
	}
	var key []byte
	for _, parts := range [][]string{{s.regex, s.principal, host}, s.topics} {
		for _, part := range parts {
			key = append(binary.AppendUvarint(key, uint64(len(part))), part...)
		}
	}
	return string(key)
}

// size estimates the subscription's memory.
func (s *subscription) size() int {
	n := len(s.regex) + len(s.principal) + len(s.clientID)
	for _, t := range s.topics {
		n += len(t)
	}
	if s.classic != nil {
		for _, p := range s.classic.protocols {
			n += len(p.name) + len(p.metadata)
		}
	}
	return n
}

// compileTopics compiles a regular expression that must match whole topic names.
func compileTopics(regex string) (*regexp.Regexp, error) {
	_, syntaxErr := syntax.Parse(regex, syntax.Perl) // the added parentheses would balance "a)|(b"
	re, err := regexp.Compile(`\A(?:` + regex + `)\z`)
	if err := cmp.Or(syntaxErr, err); err != nil {
		return nil, protocol.Errorf(protocol.InvalidRegularExpression, "regular expression %q: %v", regex, err)
	}
	return re, nil
}

// resolver finds the topics that subscriptions match in one image, once per subscription.
type resolver struct {
	img    *metadata.Image
	found  map[string]*topicSizes
	policy *acl.Policy
	// hidden has, for each topic, a checksum of the subscriptions that may not see it.
	hidden map[metadata.UUID]uint64
}

func newResolver(img *metadata.Image, policy *acl.Policy) *resolver {
	return &resolver{img: img, policy: policy, hidden: map[metadata.UUID]uint64{}, found: map[string]*topicSizes{}}
}

func (r *resolver) topics(s *subscription) *topicSizes {
	key := s.key()
	if sizes, ok := r.found[key]; ok {
		return sizes
	}
	sizes := topicSizes{}
	for _, name := range s.topics {
		if t, ok := r.img.Topic(name); ok {
			sizes[t.ID] = int32(len(t.Partitions))
		}
	}
	if s.regex != "" {
		re, err := compileTopics(s.regex)
		if err == nil { // it was checked when the member sent it
			for t := range r.img.Topics() {
				if re.MatchString(t.Name) && r.admit(s, key, t) {
					sizes[t.ID] = int32(len(t.Partitions))
				}
			}
		}
	}
	r.found[key] = &sizes
	return &sizes
}

// admit reports whether a member may describe a topic, and if not, records the topic for the hash.
func (r *resolver) admit(s *subscription, key string, t *metadata.Topic) bool {
	client := acl.Client{Principal: s.principal, Host: s.clientHost}
	if r.policy.Decide(r.img.ACLs(), client, acl.Describe, acl.Resource{Type: acl.Topic, Name: t.Name}).Allowed {
		return true
	}
	h := fnv.New64a()
	h.Write([]byte(key))
	r.hidden[t.ID] += h.Sum64()
	return false
}

// hash changes when a matched topic is created, deleted or expanded, or becomes visible
// to other members.
func (r *resolver) hash() int64 {
	all := topicSizes{}
	for _, sizes := range r.found {
		maps.Copy(all, *sizes)
	}
	h := fnv.New64a()
	for _, id := range slices.SortedFunc(maps.Keys(all), func(a, b metadata.UUID) int { return slices.Compare(a[:], b[:]) }) {
		h.Write(id[:])
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(all[id])))
		if sum, ok := r.hidden[id]; ok {
			h.Write(binary.BigEndian.AppendUint64(nil, sum))
		}
	}
	return int64(h.Sum64())
}
