package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const maxPatterns = 1000

func (s *Service) create(ctx context.Context, order mirrors.Order) (done outcome[mirrors.Plan], err error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	done.Result, err = s.overseer(order.Source).create(ctx, order)
	done.Index = s.cfg.Images.Current().Index
	return done, refusal(err)
}

func (o *overseer) create(ctx context.Context, order mirrors.Order) (plan mirrors.Plan, err error) {
	release, err := o.take(ctx)
	if err != nil {
		return plan, err
	}
	defer release()
	img := o.cfg.Images.Current()
	reopen := img.IsTakenOver(o.name) && len(order.Topics) > 0
	if img.IsTakenOver(o.name) && len(order.Topics)+len(order.Exclude) == 0 {
		return plan, controller.ErrTakenOver(o.name)
	}
	mirror, err := ordered(img, order)
	if err != nil {
		return plan, err
	}
	v, err := o.visit(ctx, mirror, nil)
	if err != nil {
		return plan, err
	}
	if err := v.checkBrokers(ctx); err != nil {
		return plan, err
	}
	if v.recopy, err = toRecopy(img, order); err != nil {
		return plan, err
	}
	if plan, err = v.plan(ctx); err != nil || order.DryRun || len(plan.Missing) > 0 {
		return plan, err
	}
	if reopen && len(plan.Topics) == 0 {
		return plan, fmt.Errorf("nothing was changed: mirror %s was taken over, and the source has no matching topic that is missing here; promoted topics, such as %s, must first be deleted here, with all their records",
			o.name, img.MirrorMarks(o.name, metadata.PromotedMark)[0])
	}
	if _, err := o.cfg.Controller.ChangeMirror(ctx, controller.MirrorChange{Source: o.name, Put: &v.mirror, Reopen: reopen, Recopy: v.recopy}); err != nil {
		return plan, err
	}
	plan.Created = true
	if img.IsTakenOver(o.name) && !reopen {
		plan.Topics, plan.Groups, plan.ACLs, plan.Quotas = nil, nil, 0, 0
	}
	if !mirror.Paused || reopen {
		v.skipped, v.failures, v.notes = nil, nil, nil
		found := v.copyAll(ctx)
		o.publish(&found)
		plan.Skipped = append(slices.DeleteFunc(plan.Skipped, func(s mirrors.Skipped) bool { return s.Kind == "topic" }), found.Skipped...)
		plan.Warnings = append(slices.DeleteFunc(plan.Warnings, func(w string) bool { return slices.Contains(found.Problems, w) }), found.Problems...)
	}
	o.announce(ctx, o.name, o.cfg.Images.Current().Index)
	return plan, nil
}

// toRecopy returns the promoted topics that have been deleted here, and that an order asks for again.
func toRecopy(img *metadata.Image, order mirrors.Order) ([]string, error) {
	asked, err := mirrors.ParsePatterns(order.Topics)
	return slices.DeleteFunc(img.MirrorMarks(order.Source, metadata.PromotedMark), func(name string) bool {
		_, exists := img.Topic(name)
		return exists || !asked.Match(name)
	}), err
}

// ordered returns the mirror as it is after an order.
func ordered(img *metadata.Image, order mirrors.Order) (metadata.Mirror, error) {
	m, exists := img.Mirror(order.Source)
	if !exists {
		m = metadata.Mirror{Source: order.Source, Groups: []string{"*"}}
	}
	m.Topics = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Topics, order.Topics))))
	if order.Exclude != nil {
		m.Exclude = order.Exclude
	}
	if order.Groups != nil {
		m.Groups = order.Groups
	}
	m.ACLs, m.BytesPerSecond = *cmp.Or(order.ACLs, &m.ACLs), *cmp.Or(order.BytesPerSecond, &m.BytesPerSecond)
	m.ReplicationFactor = int32(*cmp.Or(order.ReplicationFactor, new(int16(m.ReplicationFactor))))
	switch brokers := len(slices.Collect(img.Brokers())); {
	case len(m.Topics) == 0:
		return m, errors.New("a new mirror needs --topics, such as 'orders-*' or '*'")
	case len(m.Topics)+len(m.Exclude)+len(m.Groups) > maxPatterns:
		return m, fmt.Errorf("a mirror may have %d patterns; use wildcards", maxPatterns)
	case m.BytesPerSecond < 0:
		return m, errors.New("the throttle must not be negative")
	case m.ReplicationFactor < 0 || int(m.ReplicationFactor) > brokers:
		return m, fmt.Errorf("the replication factor must be between 1 and the number of brokers, %d", brokers)
	}
	return m, nil
}

// endedExclusions warns those who expect --exclude to add to the list.
func endedExclusions(m metadata.Mirror, order mirrors.Order) []string {
	ended := slices.DeleteFunc(slices.Clone(m.Exclude), func(pattern string) bool { return slices.Contains(order.Exclude, pattern) })
	if order.Exclude == nil || len(ended) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("--exclude replaces the earlier list, so these are no longer excluded: %s; to keep them out, run \"quorate mirror create %s --exclude '%s'\", and then delete their copies here",
		listed(ended), m.Source, strings.Join(slices.Concat(ended, order.Exclude), ","))}
}

// checkBrokers fails if the source is this cluster, or if a running broker does not know it.
func (v *visit) checkBrokers(ctx context.Context) error {
	img := v.cfg.Images.Current()
	for _, theirs := range v.layout.Topics { // cluster ids come from config files, and may be equal by accident
		if _, same := img.TopicByID(theirs.ID); same {
			return fmt.Errorf("source %s is this cluster; check mirror/sources/%[1]s/bootstrap", v.mirror.Source)
		}
	}
	for _, a := range v.askBrokers(ctx, img, question{Source: v.mirror.Source}) {
		if !a.Configured {
			return fmt.Errorf("broker %d has no source %q: add mirror/sources/%[2]s to every node's config file, and restart them one by one", a.Broker, v.mirror.Source)
		}
	}
	return nil
}
