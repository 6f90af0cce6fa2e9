package restoreplan

import (
	"errors"
	"fmt"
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
}

// Newest returns the most recent metadata in the surveys, for a restore that was given no file.
func Newest(surveys []Survey) (*metadata.Image, error) {
	for _, s := range surveys {
		if s.Stopped {
			return nil, fmt.Errorf("%w: node %d has stopped the metadata log because its replicas differ, so you must choose one node's metadata.qa; see docs/operations/stopped-log.md", ErrNeedsFile, s.Node)
		}
	}
	img, err := presentOf(surveys)
	if err == nil && img == nil {
		return nil, fmt.Errorf("%w: no node that takes part has a readable metadata log or a copy of the metadata", ErrNeedsFile)
	}
	return img, err
}

// Source describes Present, or is nil if that is.
func (p *Plan) Source() *Source {
	at := newest(p.in.Surveys, func(s Survey) *Position { return s.Log })
	if at < 0 {
		return nil
	}
	best := p.in.Surveys[at]
	source := &Source{Node: best.Node, Index: p.Present.Index, Term: p.Present.Term, Copied: best.Copied}
	for _, s := range p.in.Surveys {
		// The indexes of another incarnation are unrelated.
		if s.Incarnation == best.Log.Incarnation && s.Applied > source.Index {
			source.Missing = max(source.Missing, s.Applied-source.Index)
		}
	}
	return source
}
