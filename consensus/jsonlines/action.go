package jsonlines

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus/sdk/replicated"
)

// maxBodyBytes limits an algorithm's message. Entries travel beside it.
const maxBodyBytes = 64 << 10

// action has the fields of all actions. Pointers tell a missing field from 0.
type action struct {
	Op    string         `json:"op"`
	Peer  *uint64        `json:"peer"`
	Term  *uint64        `json:"term"`
	Vote  *uint64        `json:"vote"`
	Index *uint64        `json:"index"`
	Round *uint64        `json:"round"`
	From  *uint64        `json:"from"`
	Body  jsontext.Value `json:"body"`
	Line  uint64         `json:"line"` // in the program's source; 0: not given
}

// operations lists the fields of each action.
var operations = map[string]struct{ required, optional []string }{
	"set_term":      {required: []string{"term", "vote"}},
	"follow":        {required: []string{"peer"}},
	"campaign":      {},
	"lead":          {},
	"send":          {required: []string{"peer", "body"}, optional: []string{"from"}},
	"send_snapshot": {required: []string{"peer"}},
	"append":        {},
	"commit":        {required: []string{"index"}},
	"confirm":       {required: []string{"round"}},
	"match":         {required: []string{"peer", "index"}},
}

func (act action) check() error {
	op, known := operations[act.Op]
	if !known {
		return fmt.Errorf(`"op" is %.40q, but must be one of %v`, act.Op, slices.Sorted(maps.Keys(operations)))
	}
	fields := []field{
		{"peer", act.Peer != nil},
		{"term", act.Term != nil},
		{"vote", act.Vote != nil},
		{"index", act.Index != nil},
		{"round", act.Round != nil},
		{"from", act.From != nil},
		{"body", isGiven(act.Body)},
	}
	if err := checkFields(fields, op.required, op.optional); err != nil {
		return fmt.Errorf("%q %w", act.Op, err)
	}
	if len(act.Body) > maxBodyBytes {
		return fmt.Errorf("the body has more than %d KiB", maxBodyBytes>>10)
	}
	return nil
}

// source continues a sentence with the action's place in the program, if that is known.
func (act action) source() string {
	if act.Line == 0 {
		return ""
	}
	return fmt.Sprintf(" in line %d", act.Line)
}

// perform carries out an action that answers e, and reports whether the program's state is outdated afterwards.
func (a *algorithm) perform(act action, e *event, answer []byte) (outdated bool) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case string: // the replica refuses to break a rule
			detail := fmt.Sprintf("%q%s of %s, for the event %q\nanswer: %s", act.Op, act.source(), a.child.name, e.Event, a.child.excerpt(answer))
			panic(&replicated.Failure{Problem: p, Detail: detail})
		default:
			panic(p)
		}
	}()
	switch act.Op {
	case "set_term":
		a.SetTerm(*act.Term, *act.Vote)
	case "follow":
		a.Follow(*act.Peer)
	case "campaign":
		a.Campaign()
	case "lead":
		clear(a.match)
		a.Lead()
		return true
	case "send":
		a.send(act)
	case "send_snapshot":
		a.SendSnapshot(*act.Peer)
	case "append":
		if e.Event != "receive" {
			a.refuse(answer, errors.New(`"append"`+act.source()+` can only answer the event "receive"`))
		}
		last, _ := a.Log.Last()
		extends := e.Extends != nil && *e.Extends == last
		a.Log.Append(e.received)
		return len(e.received) > 0 && !extends
	case "commit":
		a.Log.Commit(*act.Index)
	case "confirm":
		a.Confirm(*act.Round)
	case "match":
		if slices.Contains(a.Members.Peers(), *act.Peer) {
			a.match[*act.Peer] = *act.Index
		}
	}
	return false
}

func (a *algorithm) send(act action) {
	var entries []replicated.Entry
	if act.From != nil && *act.From > 0 {
		entries = a.Log.Entries(*act.From)
	}
	if len(entries) > 0 {
		a.sent = append(a.sent, event{Event: "sent", Peer: *act.Peer, Last: entries[len(entries)-1].Index})
	}
	a.Send(*act.Peer, act.Body, entries...)
}
