package jsonlines

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
	"github.com/quorate/quorate/consensus/sdk/replicated"
)

const (
	// maxEvents is how many events one request carries. Those that an answer leaves are sent again.
	maxEvents = 32
	// maxRefills is how often one wake-up repeats advance because a send could not take all entries.
	maxRefills = 16
)

type stepRequest struct {
	header
	Log     uint64   `json:"log"`
	State   state    `json:"state"`
	Events  []event  `json:"events"`
	Stopped []uint64 `json:"stopped,omitzero"`
}

// event has the fields of all events. A nil pointer leaves a field out, and 0 is no valid peer.
type event struct {
	Event string `json:"event"`
	*beginning
	Peer    uint64         `json:"peer,omitzero"`
	Body    jsontext.Value `json:"body,omitzero"`
	Entries *int           `json:"entries,omitzero"`
	Extends *uint64        `json:"extends,omitzero"`
	Last    uint64         `json:"last,omitzero"`

	received []replicated.Entry
}

// beginning has the fields of the event start.
type beginning struct {
	ID            uint64 `json:"id"`
	ElectionTicks int    `json:"election_ticks"`
	Seed          uint32 `json:"seed"`
	Options       Values `json:"options"`
}

type stepAnswer struct {
	N     uint64     `json:"n"`
	Do    [][]action `json:"do"`
	Error *string    `json:"error"`
}

// logs numbers the replicas that share a child, and collects those that have stopped for its next request.
type logs struct {
	mu      sync.Mutex
	last    uint64
	stopped []uint64
}

func (l *logs) open() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	return l.last
}

func (l *logs) close(log uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = append(l.stopped, log)
}

func (l *logs) takeStopped() []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	stopped := l.stopped
	l.stopped = nil
	return stopped
}

func (p *Program) algorithmBackend() consensus.Backend {
	cfg := replicated.Config[jsontext.Value]{
		Name: p.hello.Name, Version: p.hello.Version, PeerProtocol: *p.hello.PeerProtocol, New: p.newAlgorithm,
		Options: func() *options.Set { return p.settings(new(Values)) },
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(p.hello.Capabilities))) {
		cfg.Capabilities = append(cfg.Capabilities, capabilities[name])
	}
	return replicated.New(cfg)
}

// algorithm is one replica of one log, whose decisions the program makes. It collects the events of a wake-up, and
// sends them in Advance. To the replica, that is as if its messages had arrived a moment later.
type algorithm struct {
	*replicated.Replica[jsontext.Value]
	child    *child
	patience time.Duration
	logs     *logs
	log      uint64

	pending []event // not answered yet
	sent    []event // the results of the sends since the last advance; they need no request of their own
	told    state   // what the program knows
	match   map[uint64]uint64
}

func (p *Program) newAlgorithm(r *replicated.Replica[jsontext.Value]) replicated.Algorithm[jsontext.Value] {
	start := &beginning{ID: r.ID, ElectionTicks: r.ElectionTicks, Seed: r.Rand.Uint32()}
	p.settings(&start.Options).Read(r.Options) // the backend has validated them
	return &algorithm{
		Replica: r, child: p.first, patience: cmp.Or(p.cfg.Patience, algorithmPatience), logs: &p.logs, log: p.logs.open(),
		pending: []event{{Event: "start", beginning: start}}, match: map[uint64]uint64{},
	}
}

func (a *algorithm) Receive(from uint64, body jsontext.Value, entries []replicated.Entry) {
	a.pending = append(a.pending, event{Event: "receive", Peer: from, Body: body, Entries: new(len(entries)), received: entries})
}

func (a *algorithm) Tick() { a.pending = append(a.pending, event{Event: "tick"}) }

func (a *algorithm) Gone(peer uint64) {
	a.pending = append(a.pending, event{Event: "gone", Peer: peer})
}

func (a *algorithm) Match(peer uint64) uint64 { return a.match[peer] }

func (a *algorithm) Close() { a.logs.close(a.log) }

func (a *algorithm) Advance() {
	if len(a.pending) == 0 && a.changes(new(a.told)).equal(a.told.numbers) {
		return
	}
	for range 1 + maxRefills {
		a.pending = slices.Concat(a.sent, a.pending, []event{{Event: "advance"}})
		a.sent = nil
		for len(a.pending) > 0 {
			a.step()
		}
		last, _ := a.Log.Last()
		if !slices.ContainsFunc(a.sent, func(e event) bool { return e.Last < last }) {
			break
		}
	}
	a.pending = nil // releases the entries
}

// step sends the pending events with the present state, and performs the answer.
func (a *algorithm) step() {
	events := a.pending[:min(len(a.pending), maxEvents)]
	for i := range events {
		events[i].Extends = a.extended(events[i].received)
	}
	request := stepRequest{Request: "step", Log: a.log, State: a.changes(&a.told), Events: events, Stopped: a.logs.takeStopped()}
	line, err := a.child.call(context.Background(), &request, a.patience)
	if err != nil {
		panic(&replicated.Failure{Problem: err.Error(), Lost: true})
	}
	var answer stepAnswer
	if err := answer.read(line, len(events)); err != nil {
		a.refuse(line, err)
	}
	if answer.Error != nil {
		panic(&replicated.Failure{Problem: a.child.name + " reports an error", Detail: a.child.endOfError(*answer.Error)})
	}
	for i, actions := range answer.Do {
		outdated := false
		for _, act := range actions {
			outdated = a.perform(act, &events[i], line) || outdated
		}
		if outdated && i+1 < len(answer.Do) {
			a.refuse(line, fmt.Errorf(`/do/%d changes the log with "lead" or "append", so the answer must end there`, i))
		}
	}
	a.pending = a.pending[len(answer.Do):]
}

// endOfError shortens a program's error. It keeps the end, where a traceback names the exception.
func (c *child) endOfError(text string) string {
	const maxBytes = 8 << 10
	text = strings.TrimSpace(c.redact(text))
	return text[max(len(text)-maxBytes, 0):]
}

// extended returns the index before entries if they would, at the end of the log, change nothing of the state but
// last. The program can then continue with the next event, which saves followers a round trip for each message.
func (a *algorithm) extended(entries []replicated.Entry) *uint64 {
	_, term := a.Log.Last()
	special := func(e replicated.Entry) bool { return e.Term != term || replicated.ChangesMembers(e) }
	if len(entries) == 0 || slices.ContainsFunc(entries, special) {
		return nil
	}
	return new(entries[0].Index - 1)
}

func (a *algorithm) refuse(line []byte, what error) {
	panic(&replicated.Failure{Problem: a.child.mistake("step", line, what).Error()})
}

func (s *stepAnswer) read(line []byte, events int) error {
	if err := decode(line, s); err != nil {
		return err
	}
	switch {
	case (s.Error == nil) == (s.Do == nil):
		return errors.New(`it needs either "do" or "error"`)
	case s.Error == nil && (len(s.Do) < 1 || len(s.Do) > events):
		return fmt.Errorf(`"do" must have 1 to %d lists of actions, one for each event that was handled`, events)
	}
	for i, actions := range s.Do {
		for j, act := range actions {
			if err := act.check(); err != nil {
				return fmt.Errorf("/do/%d/%d%s: %w", i, j, act.source(), err)
			}
		}
	}
	return nil
}
