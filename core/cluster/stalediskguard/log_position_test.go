package stalediskguard

import (
	"syscall"
	"testing"
)

type fixedPosition uint64

func (s fixedPosition) Read() uint64     { return uint64(s) }
func (fixedPosition) Write(uint64) error { return nil }

func TestOlderLogShowsByItsPosition(t *testing.T) {
	three := members{{Replica: 1, Voter: true}, {Replica: 2, Voter: true}, {Replica: 3, Voter: true}}
	for name, tt := range map[string]struct {
		found   fixedPosition
		members members
		older   bool
	}{
		"an older copy":                 {9, three, true},
		"a restart":                     {10, three, false},
		"a crash between the two files": {11, three, false},
		"an earlier release's log":      {0, three, false},
		"the only voter":                {9, three[:1], false},
	} {
		s := &state{Replica: 1, StoredBy: "raft", LogPosition: 10, Members: tt.members}
		if err := olderLog(s, "data", tt.found); (err != nil) != tt.older {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// storedPosition is a LogPosition whose writes fail with err, if that is set.
type storedPosition struct {
	at  uint64
	err error
}

func (p *storedPosition) Read() uint64 { return p.at }

func (p *storedPosition) Write(at uint64) error {
	if p.err == nil {
		p.at = at
	}
	return p.err
}

// A position that only the identity file had would cost a good log at the next start.
func TestIdentityFileIsNeverAheadOfTheLogPosition(t *testing.T) {
	for name, tt := range map[string]struct {
		err  error
		want uint64
	}{
		"written":     {nil, 20},
		"a full disk": {syscall.ENOSPC, 10},
	} {
		stored := &storedPosition{10, tt.err}
		k := &Keeper{handler: handlerOf(helloOf(1)), logPosition: stored}
		k.handler.file.update(func(s *state) { s.StoredBy, s.LogPosition, s.Position.Index = "raft", 10, 20 })
		k.saveLogPosition()
		if got := k.handler.file.get().LogPosition; got != tt.want || stored.at != tt.want {
			t.Errorf("%s: the file has position %d and the log %d, want %d", name, got, stored.at, tt.want)
		}
	}
}
