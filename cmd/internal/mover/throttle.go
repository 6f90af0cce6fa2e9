package mover

import (
	"context"
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/view/failure"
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
			if err := failure.ExplainCode(r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
		}
		return nil
	})
}

// rateFlag is a number of bytes per second: 500000, 50MB, 1.5 GiB/s, 20m.
type rateFlag struct {
	bytes int64
	given bool
}

// ratePattern matches a number, a prefix, and the i that makes the prefix binary.
var ratePattern = regexp.MustCompile(`^([0-9][0-9_]*\.?[0-9]*|\.[0-9]+) *(?:([kmgt])(i?))?b?(?:/s)?$`)

func (f *rateFlag) Set(text string) error {
	invalid := errors.New("not a number of bytes per second (examples: 500000, 50MB, 1.5GiB; 0: no limit)")
	match := ratePattern.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if match == nil {
		return invalid
	}
	bytes, err := strconv.ParseFloat(strings.ReplaceAll(match[1], "_", ""), 64)
	if base := 1000.0; match[2] != "" {
		if match[3] != "" {
			base = 1024
		}
		bytes *= math.Pow(base, float64(1+strings.Index("kmgt", match[2])))
	}
	if err != nil || bytes > 0 && bytes < 1 || bytes >= math.MaxInt64 {
		return invalid
	}
	f.bytes, f.given = int64(math.Round(bytes)), true
	return nil
}

func (f *rateFlag) String() string {
	if !f.given {
		return ""
	}
	return strconv.FormatInt(f.bytes, 10)
}

func (*rateFlag) Type() string { return "bytes" }
