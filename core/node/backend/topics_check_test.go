package backend

import (
	"strings"
	"testing"
)

func TestAdviceRestoresARemovedBackend(t *testing.T) {
	for lines, want := range map[bool]string{
		false: "set consensus/backends/mine/external/path to /mine, and consensus/backends/mine/external/sha256 to abc",
		true:  "/path to /mine, consensus/backends/mine/external/lines to true, and consensus/backends/mine/external/sha256 to abc",
	} {
		c := candidate{removed: true, hasTopics: true}
		c.offer.Backend = "mine"
		c.External = executable{Path: "/mine", SHA256: "abc", Lines: lines}
		if got := c.whyTopicsLeave(); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
