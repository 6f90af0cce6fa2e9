package reassignment

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
)

// electPreferred hands each partition to its preferred leader, unless that broker is down or drained.
func (r *run) electPreferred(ctx context.Context, s *snapshot) error {
	due := slices.DeleteFunc(sortedKeys(s.partitions), func(k key) bool {
		p := s.partitions[k]
		_, moving := s.moving[k]
		return !r.goal.covers(k) || moving || p.leader < 0 || p.leader == p.replicas[0] || !s.accepts(p.replicas[0])
	})
	behind := 0
	for keys := range slices.Chunk(due, maxBatch) {
		elected, notReady, err := r.cluster.elect(ctx, keys)
		if err != nil {
			return err
		}
		r.report.Elected, behind = r.report.Elected+elected, behind+notReady
		if elected > 0 {
			r.recent = topicsOf(keys)
		}
	}
	if behind > 0 {
		r.warnf("the preferred leader is not in sync for %s, or their backend cannot transfer leadership; run quorate topic elect to try again", humanize.Plural(behind, "partition"))
	}
	return nil
}

func (c *cluster) elect(ctx context.Context, keys []key) (elected, notReady int, err error) {
	req := kmsg.NewPtrElectLeadersRequest()
	for topic, numbers := range byTopic(keys) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: numbers})
	}
	err = c.ask(ctx, "elect the preferred leaders", func(ctx context.Context, controller kmsg.Requestor) error {
		resp, err := req.RequestWith(ctx, controller)
		if err != nil {
			return err
		}
		notReady, err = 0, kerr.ErrorForCode(resp.ErrorCode)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				switch why := clienterror.ExplainCode(p.ErrorCode, p.ErrorMessage); {
				case why == nil:
					elected++
				case errors.Is(why, kerr.PreferredLeaderNotAvailable):
					notReady++
				case !errors.Is(why, kerr.ElectionNotNeeded) && !errors.Is(why, kerr.UnknownTopicOrPartition):
					err = cmp.Or(err, why)
				}
			}
		}
		return err
	})
	return elected, notReady, err
}
