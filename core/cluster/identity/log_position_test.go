package identity

import "testing"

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
