package peers

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

func TestAddressBook(t *testing.T) {
	type group struct {
		members, hints []consensus.Member
		removed        []uint64
	}
	tests := []struct {
		name     string
		groups   []group
		visitors map[uint64]string
		want     map[uint64][]string
	}{
		{"empty", nil, nil, map[uint64][]string{}},
		{
			"members except self",
			[]group{{members: []consensus.Member{member(1, "a"), member(2, "b")}}},
			nil,
			map[uint64][]string{2: {"b"}},
		},
		{
			"hints and hellos follow the configuration",
			[]group{{members: []consensus.Member{member(2, "b")}, hints: []consensus.Member{member(2, "host")}}},
			map[uint64]string{2: "self"},
			map[uint64][]string{2: {"b", "host", "self"}},
		},
		{
			"hints for non-members are ignored",
			[]group{{members: []consensus.Member{member(2, "b")}, hints: []consensus.Member{member(3, "c")}}},
			nil,
			map[uint64][]string{2: {"b"}},
		},
		{
			"joining a group",
			[]group{{hints: []consensus.Member{member(3, "c")}}},
			map[uint64]string{4: "d"},
			map[uint64][]string{3: {"c"}, 4: {"d"}},
		},
		{
			"an unknown replica may be the leader",
			[]group{{members: []consensus.Member{member(2, "b")}}},
			map[uint64]string{4: "d"},
			map[uint64][]string{2: {"b"}, 4: {"d"}},
		},
		{
			"nothing for a removed replica",
			[]group{{members: []consensus.Member{member(2, "b")}, removed: []uint64{4}}},
			map[uint64]string{4: "d"},
			map[uint64][]string{2: {"b"}},
		},
		{
			"a removed replica that is in another group",
			[]group{{members: []consensus.Member{member(2, "b")}, removed: []uint64{4}}, {members: []consensus.Member{member(4, "d")}}},
			nil,
			map[uint64][]string{2: {"b"}, 4: {"d"}},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := newAddressBook()
			for i, g := range tt.groups {
				b.groups[consensus.GroupID(i)] = groupAddresses{Membership{Members: g.members, Removed: g.removed}, g.hints}
			}
			for id, address := range tt.visitors {
				b.visitors[id] = visitor{address: address}
			}
			if got := b.candidates(1); !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

func TestVisitorHostDefaultsToRemoteAddress(t *testing.T) {
	for announced, want := range map[string]string{
		"[::]:9193": "127.0.0.1:9193", "0.0.0.0:9193": "127.0.0.1:9193", ":9193": "127.0.0.1:9193",
		"b2:9193": "b2:9193", "b2:0": "", "nonsense": "", "": "",
	} {
		if got := replyAddress(announced, "127.0.0.1:40000"); got != want {
			t.Errorf("%q: got address %q, want %q", announced, got, want)
		}
	}
}

func TestVisitorIsForgottenWithItsConnection(t *testing.T) {
	tr := listen(t, 1)
	conn, err := connect(t, tr, hello{messageConn, 2, 1, "test", listen(t, 2).Address()})
	if err != nil {
		t.Fatal(err)
	}
	must.Eventually(t, "the visitor to have a sender", func() bool { return tr.directory.peer(2) != nil })
	conn.Close()
	must.Eventually(t, "the visitor to be forgotten", func() bool { return tr.directory.peer(2) == nil })
}
