package mirror

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func TestPromoteNeverWidensItsArguments(t *testing.T) {
	known := []mirrors.Status{
		{Source: "old", Topics: []mirrors.Topic{{Name: "a"}, {Name: "b"}}, Promoted: []string{"c"}},
		{Source: "both", Topics: []mirrors.Topic{{Name: "both"}, {Name: "d"}}},
	}
	for line, want := range map[string]string{
		"a a": "[a]", "old b": "[b]", "old --all": "[a b]", "both": "[both]", "both --all": "[both d]",
		"old": "add --all", "a --all": "takes only", "old a --all": "takes only", "c": "has been promoted", "old d": "has no topic", "x": "there is no",
	} {
		args, all := strings.CutSuffix(line, "--all")
		if got := fmt.Sprint(topicsToPromote(known, strings.Fields(args), all)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
