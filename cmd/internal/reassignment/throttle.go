package reassignment

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/settings"
)

// throttle manages the cluster's settings.ReassignmentRate during a run.
type throttle struct {
	cluster *cluster
	rate    int64 // the last rate that was set or seen; 0: none
}

// set changes the rate, or removes it for 0. s is the cluster as last seen.
func (t *throttle) set(ctx context.Context, s *status, rate int64) error {
	if t.rate = rate; rate == s.rate {
		return nil
	}
	what, value := "remove the throttle", (*string)(nil)
	if rate > 0 {
		what, value = "set the throttle", new(strconv.FormatInt(rate, 10))
	}
	if err := t.cluster.configure(ctx, what, settings.ReassignmentRate, value, false, ""); err != nil {
		return err
	}
	s.rate = rate
	return nil
}

// keep accepts a rate that an operator has changed, and restores one that another run has removed on finishing.
func (t *throttle) keep(ctx context.Context, s *status) error {
	if s.rate > 0 {
		t.rate = s.rate
	}
	return t.set(ctx, s, t.rate)
}

func readRate(ctx context.Context, broker kmsg.Requestor) (int64, error) {
	described, err := kafka.DescribeSettings(ctx, broker, kmsg.ConfigResourceTypeBroker, "")
	if value := described[settings.ReassignmentRate].Value; err == nil && value != nil {
		return strconv.ParseInt(*value, 10, 64)
	}
	return 0, err
}

// configure sets a setting of the named brokers, or unsets it for nil. The empty name stands for all brokers.
func (c *cluster) configure(ctx context.Context, what, setting string, value *string, validateOnly bool, brokers ...string) error {
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: setting, Value: value}
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	for _, name := range brokers {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change},
		})
	}
	return c.ask(ctx, what, func(ctx context.Context, controller kmsg.Requestor) error {
		resp, err := req.RequestWith(ctx, controller)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			if err := clienterror.ExplainCode(r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
		}
		return nil
	})
}
