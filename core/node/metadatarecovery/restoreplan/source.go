package restoreplan

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// ErrNeedsFile is wrapped by the error that is returned when the nodes' own metadata cannot stand in for a file.
var ErrNeedsFile = errors.New("this restore needs --file")

// Source says where the newest metadata on the nodes' disks was found.
type Source struct {
	Node  int32  `json:"node"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// Copied is when the node wrote it to its copy. It is zero if the metadata comes from the node's log.
	Copied time.Time `json:"copied,omitzero"`
	// Missing is the number of later entries that some node is known to have applied.
	Missing uint64 `json:"missing_entries"`
	// Complete reports that it has every acknowledged change, because all members have stopped cleanly and applied no more.
	Complete bool `json:"complete"`
	// Reason says why its history was preferred. It is empty if the nodes have only one.
	Reason string `json:"reason,omitempty"`
}

// Comparison is what the nodes learn from each other before they change anything.
type Comparison struct {
	surveys []Survey
	kept    history
	chosen  preference
}

// Compare chooses the history of the metadata. chosen is [Input.History].
func Compare(surveys []Survey, chosen []int32) (*Comparison, error) {
	kept, err := chooseHistory(surveys, chosen)
	return &Comparison{surveys: surveys, kept: kept, chosen: chosen}, err
}

// Newest returns the most recent metadata of the history that is kept, for a restore that was given no file.
func (c *Comparison) Newest() (*metadata.Image, error) {
	for _, s := range c.surveys {
		if s.Stopped {
			return nil, fmt.Errorf("%w: node %d has stopped the metadata log because its replicas differ, so you must choose one node's metadata.qa; see docs/operations/repair.md", ErrNeedsFile, s.Node)
		}
	}
	if c.kept.image == nil {
		return nil, fmt.Errorf("%w: no node that takes part has a readable metadata log or a copy of the metadata", ErrNeedsFile)
	}
	return c.kept.image, nil
}

// Source describes Present, or is nil if that is.
func (p *Plan) Source() *Source {
	if p.Present == nil {
		return nil
	}
	kept := p.history
	source := &Source{Node: kept.Node, Index: p.Present.Index, Term: p.Present.Term, Copied: kept.Copied, Reason: kept.reason}
	for _, s := range p.in.Surveys {
		// The indexes of another history are unrelated.
		if s.Incarnation == kept.Log.Incarnation && !kept.excludes(s) && s.Applied > source.Index {
			source.Missing = max(source.Missing, s.Applied-source.Index)
		}
	}
	unsure := slices.ContainsFunc(p.in.Surveys, func(s Survey) bool { return !s.Observer && !s.Clean })
	source.Complete = source.Missing == 0 && !unsure && len(p.in.Surveys) == len(p.brokers)
	return source
}
