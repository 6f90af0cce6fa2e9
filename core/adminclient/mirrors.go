package adminclient

import (
	"strings"

	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// MirrorScope says in one line what the mirror copies.
func MirrorScope(s mirrors.Status) string {
	if s.TakenOver {
		return "taken over: nothing follows the source any more"
	}
	text := "topics " + strings.Join(s.TopicPatterns, ", ")
	if len(s.Exclude) > 0 {
		text += " except " + strings.Join(s.Exclude, ", ")
	}
	if len(s.GroupPatterns) > 0 {
		text += "; groups " + strings.Join(s.GroupPatterns, ", ")
	}
	if s.ACLs {
		text += "; ACLs and quotas"
	}
	if s.Throttle > 0 {
		text += "; at most " + humanize.Bytes(s.Throttle) + "/s"
	}
	return text
}
