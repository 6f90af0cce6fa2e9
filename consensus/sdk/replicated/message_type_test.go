package replicated

import (
	"encoding/json"
	"math/big"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

type (
	hiddenTerm struct{ term uint64 }
	plainTerm  struct{ Term uint64 }
	ownCoding  struct {
		time.Time
		hidden hiddenTerm
	}
	besideTime struct {
		time.Time
		Term uint64
	}
	travelling struct {
		plainTerm
		sync.Mutex
		_        int
		Local    hiddenTerm `json:"-"`
		At       time.Time
		OnlyTime struct{ time.Time }
		Own      map[netip.Addr]ownCoding
		Number   *big.Int
		Numbers  []big.Int
		Raw      json.RawMessage
		Anything any
		Entries  []Entry
		Members  consensus.Membership
		Proto    *consensuspb.Entry
		Next     []*travelling
	}
)

func (o ownCoding) MarshalJSON() ([]byte, error)  { return json.Marshal(o.hidden.term) }
func (o *ownCoding) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &o.hidden.term) }

func checked[M any]() error { return new(backend[M]).CheckMessage() }

func TestMessagesThatTravel(t *testing.T) {
	for _, err := range []error{checked[*travelling](), checked[ownCoding](), checked[string](), checked[struct{}](), checked[any]()} {
		if err != nil {
			t.Error(err)
		}
	}
}

func TestMessagesThatLoseFields(t *testing.T) {
	type shadowed struct {
		plainTerm
		Term uint64
	}
	type tagged struct {
		Term    uint64
		LogTerm uint64 `json:"Term,omitempty"`
	}
	type Endless struct{ *Endless }
	for want, err := range map[string]error{
		"replicated.hiddenTerm.term is not exported":     checked[hiddenTerm](),
		".Vote.term is not exported":                     checked[struct{ Vote *hiddenTerm }](),
		".Votes[][][].term is not exported":              checked[struct{ Votes map[int][][2]hiddenTerm }](),
		"}.hiddenTerm.term is not exported":              checked[struct{ hiddenTerm }](),
		".plainTerm is not exported":                     checked[struct{ *plainTerm }](),
		`shadowed.plainTerm.Term are both called "Term"`: checked[shadowed](),
		"tagged.LogTerm and replicated.tagged.Term":      checked[tagged](),
		".Term is left out by the encoding":              checked[besideTime](),
		"use *big.Int":                                   checked[struct{ N big.Int }](),
		".Why is an interface":                           checked[struct{ Why error }](),
		"embeds itself":                                  checked[Endless](),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
