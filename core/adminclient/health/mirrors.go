package health

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// maxMirrorWait is how long a mirrored partition may wait. A leader on either side is replaced sooner.
const maxMirrorWait = time.Minute

// askMirrors returns an error only if the cluster is known to have mirrors, and the client may describe them.
func askMirrors(ctx context.Context, broker kmsg.Requestor, topics map[string]logletstatus.Topic) ([]mirrors.Status, error) {
	ctx, cancel := patiently(ctx, leaderWait)
	defer cancel()
	all, err := mirrors.Describe.Do(ctx, broker, mirrors.Query{})
	for _, t := range topics {
		if t.Mirror != "" && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return all, err
		}
	}
	return all, nil
}

// mirrorsFollowing only warns, so that trouble at a source does not hold up a rolling restart here.
func mirrorsFollowing(f Facts) (problems []string) {
	if f.MirrorsError != nil {
		return []string{"the state of the mirrors is not known: " + f.MirrorsError.Error()}
	}
	for _, m := range f.Mirrors {
		lines := m.Obstacles(func(p mirrors.Partition) bool {
			return p.State == mirrors.Stopped || p.State == mirrors.Waiting && p.WaitingSeconds >= maxMirrorWait.Seconds()
		})
		for _, line := range append(lines, m.Problems...) {
			problems = append(problems, "mirror "+m.Source+": "+line)
		}
	}
	return problems
}
