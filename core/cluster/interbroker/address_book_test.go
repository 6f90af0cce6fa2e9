package interbroker

import (
	"slices"
	"testing"
)

func TestAddressBook(t *testing.T) {
	for _, tt := range []struct {
		name    string
		sources []map[int32]string
		want    []string
	}{
		{"no source", nil, nil},
		{"an unknown broker", []map[int32]string{nil, {2: "a:1"}}, nil},
		{"the order of the sources", []map[int32]string{{1: "c:1"}, {1: "a:1"}, {1: "b:1"}}, []string{"c:1", "a:1", "b:1"}},
		{"only the last source knows it", []map[int32]string{{2: "a:1"}, {1: ""}, {1: "b:1"}}, []string{"b:1"}},
		{"a duplicate keeps its first place", []map[int32]string{{1: "a:1"}, {1: "b:1"}, {1: "a:1"}}, []string{"a:1", "b:1"}},
		{"another port is another address", []map[int32]string{{1: "a:1"}, {1: "a:2"}}, []string{"a:1", "a:2"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var book AddressBook
			for _, addresses := range tt.sources {
				book = append(book, AddressesIn(addresses))
			}
			if got := book.Resolve(1); !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAddressBookFollowsItsSources(t *testing.T) {
	discovered := map[int32]string{}
	book := AddressBook{AddressesIn(discovered)}
	for _, address := range []string{"old:1", "new:1"} {
		discovered[1] = address
		if got := book.Resolve(1); !slices.Equal(got, []string{address}) {
			t.Errorf("got %q, want only %q", got, address)
		}
	}
}
