package conformance

import (
	"slices"
	"testing"
)

func TestSelection(t *testing.T) {
	for _, tt := range []struct {
		only, skip []string
		want       []int
	}{
		{[]string{"1"}, nil, []int{1}},
		{[]string{"6"}, nil, []int{6}},
		{[]string{"06 ", " 16", ""}, nil, []int{6, 16}},
		{[]string{"16 a"}, nil, []int{16}},
		{[]string{"6 a"}, nil, []int{6}},
		{[]string{"4 sizes"}, nil, []int{4}},
		{[]string{"16 and 256"}, nil, []int{4}},
		{[]string{"0", "56", "99"}, nil, nil},
		{[]string{"in flight", "16", "3", "33"}, []string{"16 ", "3"}, []int{4, 33}},
		{[]string{"11 a copy"}, nil, []int{11}},
	} {
		o := Options{Level: 4, Topics: TopicsChecked, OnlyAny: tt.only, SkipAny: tt.skip}
		var got []int
		for _, c := range Selected(o) {
			got = append(got, c.Number)
		}
		slices.Sort(got)
		if got = slices.Compact(got); !slices.Equal(got, tt.want) || !o.partial() {
			t.Errorf("only %q, skip %q: got %v, want a partial run of %v", tt.only, tt.skip, got, tt.want)
		}
	}
}

func TestACaseIsSelectedByItsString(t *testing.T) {
	for _, c := range append(Cases(), topicCases...) {
		if got := Selected(Options{Level: 4, Topics: TopicsChecked, Only: c.String()}); len(got) != 1 || got[0].Name != c.Name {
			t.Errorf("%q selects %v", c, got)
		}
	}
}
