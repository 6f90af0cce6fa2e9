package mirrorverify

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"unicode"

	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// logOf reads a log with one character for each offset: a letter is a key, in upper case its tombstone, ? a record without
// a key, a dot a gap, and a leading - an offset before the start. Each read moves on to the next of the versions.
func logOf(pageSize int64, versions ...string) Reader {
	return func(_ context.Context, at int64) (mirrors.Page, error) {
		log := versions[0]
		if len(versions) > 1 {
			versions = versions[1:]
		}
		p := mirrors.Page{Start: int64(strings.Count(log, "-")), Stable: int64(len(log)), Next: at}
		for ; at >= p.Start && p.Next < min(at+pageSize, p.Stable); p.Next++ {
			if c := rune(log[p.Next]); c != '.' {
				p.Digests = append(p.Digests, mirrors.Digest{Offset: p.Next, Key: uint64(unicode.ToLower(c) - '?'), Record: uint64(c), Tombstone: unicode.IsUpper(c)})
			}
		}
		return p, nil
	}
}

func TestVerify(t *testing.T) {
	for _, tt := range []struct {
		name, source, here string
		compacts           bool
		equal, compacted   int64
		differences        []Difference
		note               string
	}{
		{name: "empty"},
		{name: "equal", source: "--ab..c.", here: "--ab..c.", equal: 3},
		{name: "changed", source: "abc", here: "abx", equal: 2, differences: []Difference{{2, Changed}}},
		{name: "one side", source: "a.Ba", here: ".a.a", equal: 1, differences: []Difference{{0, OnlyAtSource}, {1, OnlyHere}, {2, OnlyAtSource}}},
		{name: "behind", source: "abcd", here: "ab", equal: 2, note: "offsets 2 to 3 had not been copied yet"},
		{name: "truncated source", source: "ab", here: "abc", equal: 2, differences: []Difference{{2, PastSource}}},
		{name: "deleted here", source: "abc", here: "--c", equal: 1, note: "offsets 0 to 1 have been deleted here"},
		{name: "overtaken", source: "---", here: "a", note: "offsets 0 to 2 have been deleted at the source"},
		{name: "compacted", source: "..b?ab", here: "aa..ab", compacts: true, equal: 2, compacted: 4},
		{name: "expired tombstone", source: "..b", here: "aAb", compacts: true, equal: 1, compacted: 2},
		{name: "replaced later", source: ".bcca", here: "ab", compacts: true, equal: 1, compacted: 1, note: "offsets 2 to 4 had not been copied yet"},
		{name: "missed tombstone", source: "..b", here: "a.b", compacts: true, equal: 1, differences: []Difference{{0, OnlyHere}}},
		{name: "newest is lost", source: "aab", here: "a.b", compacts: true, equal: 2, differences: []Difference{{1, OnlyAtSource}}},
	} {
		for _, sizes := range [][2]int64{{1, 1}, {2, 3}, {100, 1}, {1, 100}} {
			got, err := Verify(t.Context(), logOf(sizes[0], tt.source), logOf(sizes[1], tt.here), tt.compacts)
			if err != nil || got.Equal != tt.equal || got.Compacted != tt.compacted || got.Different != int64(len(tt.differences)) ||
				!reflect.DeepEqual(got.Differences, tt.differences) || strings.Join(got.NotCompared, "; ") != tt.note {
				t.Errorf("%s, pages of %v: got %+v, %v, want %+v", tt.name, sizes, got, err, tt)
			}
		}
	}
}

func TestVerifyWhileTheSourceChanges(t *testing.T) {
	got, err := Verify(t.Context(), logOf(1, "abcd", "---d"), logOf(2, "abcd"), false)
	if err != nil || got.Equal != 2 || got.Different != 0 || !strings.HasPrefix(strings.Join(got.NotCompared, ""), "2 offsets were deleted") {
		t.Errorf("retention: got %+v, %v", got, err)
	}
	if got, err := Verify(t.Context(), logOf(1, "abc", "a.cb"), logOf(2, "abc"), true); err != nil || got.Compacted != 1 || got.Different != 0 {
		t.Errorf("compaction: got %+v, %v", got, err)
	}
	if got, err := Verify(t.Context(), logOf(1, "abc", "a"), logOf(2, "abc"), false); err == nil {
		t.Errorf("truncation: got %+v, want an error", got)
	}
	away := errors.New("away")
	if _, err := Verify(t.Context(), func(context.Context, int64) (mirrors.Page, error) { return mirrors.Page{}, away }, logOf(1, "a"), false); !errors.Is(err, away) {
		t.Errorf("got %v, want the source's error", err)
	}
}

func TestVerifyBoundsItsMemory(t *testing.T) {
	const end, size = maxUnexplained + 1024, 1024
	distinct := func(_ context.Context, at int64) (mirrors.Page, error) {
		p := mirrors.Page{Stable: end, Next: at + size}
		for ; at < p.Next; at++ {
			p.Digests = append(p.Digests, mirrors.Digest{Offset: at, Key: uint64(at + 1)})
		}
		return p, nil
	}
	got, err := Verify(t.Context(), distinct, logOf(end, strings.Repeat(".", end)), true)
	if err != nil || got.Different != maxUnexplained || len(got.Differences) != maxDifferences || got.Differences[0].Offset != 0 ||
		!strings.HasPrefix(strings.Join(got.NotCompared, ""), "1024 records are on one side only") {
		t.Errorf("got %+v, %v", got, err)
	}
}
