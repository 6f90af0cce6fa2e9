package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func isInternal(t source.Topic) bool {
	return t.Internal || settings.IsInternalTopic(t.Name) || t.Name == "__remote_log_metadata"
}

// expects reports whether the operator has asked for a topic of the source, and has not promoted it.
func (v *visit) expects(img *metadata.Image, t source.Topic) bool {
	_, exists := img.Topic(t.Name)
	if !v.matches(t.Name) || exists && v.promoted(img, t.Name) {
		return false
	}
	return !isInternal(t) || slices.Contains(v.mirror.Topics, t.Name)
}

// obstacle returns what an operator must resolve before a topic that is not mirrored can be, or "".
func (v *visit) obstacle(img *metadata.Image, t source.Topic) string {
	switch _, taken := img.Topic(t.Name); {
	case isInternal(t):
		return "it is internal to its cluster; add it to the list in --exclude"
	case taken:
		return "a topic here has that name; add it to the list in --exclude, or save the records that only this cluster has and delete the topic here"
	case v.promoted(img, t.Name):
		return "it was promoted, and then deleted here; add it to the list in --exclude, or copy it again with 'quorate mirror create --topics'"
	}
	return ""
}

// uncopied returns the topics of the layout that should be here, and are missing wholly or in part.
func (v *visit) uncopied(img *metadata.Image) (all []mirrors.Skipped) {
	pending := "it has not been created here yet"
	if img.IsTakenOver(v.mirror.Source) {
		pending = "the mirror was taken over; copy it with 'quorate mirror create --topics', or end this check with 'quorate mirror delete'"
	}
	for _, name := range slices.Sorted(maps.Keys(v.layout.Topics)) {
		theirs, reason := v.layout.Topics[name], ""
		switch ours, how, _ := findTopic(img, name); {
		case how.Source == v.mirror.Source:
			if len(ours.Partitions) < len(theirs.Partitions) {
				reason = fmt.Sprintf("only %d of its %d partitions exist here", len(ours.Partitions), len(theirs.Partitions))
			}
		case !v.expects(img, theirs):
		case theirs.Unreadable:
			reason = "the login at the source may not read it"
		default:
			reason = cmp.Or(v.obstacle(img, theirs), pending)
		}
		if reason != "" {
			all = append(all, mirrors.Skipped{Kind: "topic", Name: name, Reason: reason})
		}
	}
	return all
}

// denied returns those of some names that the login may not describe, whether or not the source has such topics.
func (v *visit) denied(ctx context.Context, names []string) ([]string, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, shown := v.layout.Topics[name]
		return shown || !metadata.IsTopicName(name) || !v.matches(name)
	})
	if len(names) == 0 {
		return nil, nil
	}
	layout, err := v.client.Layout(ctx, names)
	return slices.DeleteFunc(names, func(name string) bool {
		_, denied := errors.AsType[*source.DeniedError](layout.Topics[name].Err)
		return !denied
	}), err
}

// addHidden adds the topics to the layout that the mirror names, and that the source hides from the login.
func (v *visit) addHidden(ctx context.Context) error {
	names, err := v.denied(ctx, v.mirror.Topics)
	for _, name := range names {
		v.layout.Topics[name] = source.Topic{Name: name, Unreadable: true}
	}
	return err
}

// hiddenWarnings tries an unused name for each wildcard, to find out whether the source may be hiding matching topics.
func (v *visit) hiddenWarnings(ctx context.Context) []string {
	var samples []string
	for _, pattern := range v.mirror.Topics {
		if strings.Contains(pattern, "*") {
			samples = append(samples, strings.NewReplacer("*", "quorate-mirror-check", `\.`, ".").Replace(pattern))
		}
	}
	switch denied, err := v.denied(ctx, samples); {
	case err != nil:
		return []string{"the source may hide matching topics: " + text(err)}
	case len(denied) > 0:
		return []string{"the login may not describe every name that --topics matches, so the source may hide topics, which are then left out unnoticed"}
	}
	return nil
}

func uncopiedLines(topics []mirrors.Skipped) (lines []string) {
	for _, t := range topics {
		lines = append(lines, fmt.Sprintf("topic %s is not copied: %s", t.Name, t.Reason))
	}
	return lines
}

// listed joins names, up to a limit.
func listed(names []string) string { return strings.Join(shortened(names), ", ") }

// Uncopied answers mirrors.Uncopied.
func (s *Service) Uncopied(ctx context.Context, q mirrors.Query) ([]mirrors.Skipped, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	mirror, exists := s.cfg.Images.Current().Mirror(q.Source)
	if !exists {
		return nil, errNoMirror(q.Source)
	}
	v, err := s.overseer(q.Source).visit(ctx, mirror, nil)
	if err == nil {
		err = v.addHidden(ctx)
	}
	if err != nil {
		return nil, refusal(err)
	}
	return v.uncopied(s.cfg.Images.Current()), nil
}

// Reserved returns those of some unused names under which a mirror is going to create topics. If the source does not answer,
// it returns all that match, and the error.
func (s *Service) Reserved(ctx context.Context, mirror metadata.Mirror, names []string) (map[string]bool, error) {
	o, img := s.overseer(mirror.Source), s.cfg.Images.Current()
	v, err := o.newVisit(mirror)
	if err != nil || img.IsTakenOver(mirror.Source) {
		return nil, err
	}
	reserved := map[string]bool{}
	for _, name := range names {
		if v.owns(img, name) && !v.promoted(img, name) {
			reserved[name] = true
		}
	}
	if len(reserved) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	select {
	case o.lookup <- struct{}{}:
		defer func() { <-o.lookup }()
	case <-ctx.Done():
		return reserved, ctx.Err()
	}
	if time.Since(o.lookupFailed) < source.DefaultRefresh { // each attempt may hold up a client's connection
		return reserved, errors.New("the source has just failed to answer")
	}
	v, err = o.visit(ctx, mirror, slices.Sorted(maps.Keys(reserved)))
	if err == nil {
		maps.DeleteFunc(reserved, func(name string, _ bool) bool { return v.layout.Topics[name].IsAbsent() })
	} else if !errors.Is(err, context.Canceled) {
		o.lookupFailed = time.Now()
	}
	return reserved, err
}
