package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
)

// storedGenerations is the value of generationsKey.
type storedGenerations struct {
	Current  *storedGeneration `json:"current"`
	Next     *storedGeneration `json:"next,omitempty"`
	Previous *storedGeneration `json:"previous,omitempty"`
	Highest  uint64            `json:"highest"`
	First    string            `json:"first"`
	Retired  string            `json:"retired,omitempty"`
	Unused   []string          `json:"unused,omitempty"`
}

type storedGeneration struct {
	Number  uint64         `json:"number"`
	Backend string         `json:"backend"`
	Members []storedMember `json:"members,omitempty"`
}

// storedMember has the fields of consensus.Member.
type storedMember struct {
	ReplicaID uint64               `json:"replica"`
	BrokerID  int32                `json:"node"`
	Address   string               `json:"address"`
	Role      consensus.MemberRole `json:"role"`
}

func storeGeneration(g *backendswitch.Generation) *storedGeneration {
	if g == nil {
		return nil
	}
	s := &storedGeneration{Number: g.Number, Backend: g.Backend}
	for _, m := range g.Members {
		s.Members = append(s.Members, storedMember(m))
	}
	return s
}

func (s *storedGeneration) load() *backendswitch.Generation {
	if s == nil {
		return nil
	}
	g := &backendswitch.Generation{Number: s.Number, Backend: s.Backend}
	for _, m := range s.Members {
		g.Members = append(g.Members, consensus.Member(m))
	}
	return g
}

// properties returns g as lines of metaFile.
func (g Generations) properties() (string, error) {
	lines := backendKey + "=" + g.Current.Backend + "\n"
	if err := g.checkNames(); err != nil || g.plain() {
		return lines, err
	}
	value, err := json.Marshal(storedGenerations{
		Current: storeGeneration(&g.Current), Next: storeGeneration(g.Next), Previous: storeGeneration(g.Previous),
		Highest: g.Highest, First: g.First, Retired: g.retired, Unused: g.unused,
	})
	return lines + generationsKey + "=" + string(value) + "\n", err
}

func decodeGenerations(value string) (Generations, error) {
	var s storedGenerations
	if err := json.Unmarshal([]byte(value), &s); err != nil {
		return Generations{}, err
	}
	if s.Current == nil {
		return Generations{}, errors.New("there is no current generation")
	}
	g := Generations{
		Current: *s.Current.load(), Next: s.Next.load(), Previous: s.Previous.load(), Highest: s.Highest,
		First: s.First, retired: s.Retired, unused: s.Unused,
	}
	return g, g.checkNames()
}

// logNamePattern matches names that stay inside consensus/ and on one line.
var logNamePattern = regexp.MustCompile(`^[\w-][\w+@.-]*$`)

// checkNames guards the paths that are built from g. A backend's name may come from another node.
func (g Generations) checkNames() error {
	names := slices.Clone(g.unused)
	if g.retired != "" {
		names = append(names, g.retired)
	}
	for _, one := range g.All() {
		names = append(names, one.Backend)
	}
	for _, name := range names {
		if !logNamePattern.MatchString(name) {
			return fmt.Errorf("%q is not the name of a backend", name)
		}
	}
	return nil
}
