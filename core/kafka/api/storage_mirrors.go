package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

func (a *storageAPI) mirrorCalls() []storageCall {
	return []storageCall{
		onStorage(mirrors.Describe, a.describeMirrors),
		onStorage(mirrors.ReadSource, a.readSource),
		mirrorCommand(a, mirrors.Create, a.mirrors.Create),
		mirrorCommand(a, mirrors.Uncopied, a.mirrors.Uncopied),
		mirrorCommand(a, mirrors.Pause, a.mirrors.Pause),
		mirrorCommand(a, mirrors.Resume, a.mirrors.Resume),
		mirrorCommand(a, mirrors.Promote, a.mirrors.Promote),
		mirrorCommand(a, mirrors.Delete, a.mirrors.Delete),
	}
}

// mirrorCommand is for administrators only, because a mirror reads the source with the brokers' login.
func mirrorCommand[Req, Resp any](a *storageAPI, call adminrpc.Call[Req, Resp], f func(context.Context, Req) (Resp, error)) storageCall {
	return onStorage(call, func(ctx context.Context, c access, req Req) (resp Resp, err error) {
		if err := c.require(acl.Alter, acl.TheCluster); err != nil {
			return resp, err
		}
		defer waitedSince(ctx, time.Now())
		if resp, err = f(ctx, req); err == nil {
			args, _ := json.Marshal(req) // it was decoded from JSON
			a.log.Info("mirror command", "command", string(call), "principal", c.client.Principal, "arguments", fmt.Sprintf("%.2000s", args))
		}
		return resp, err
	})
}

// waitedSince keeps the time spent on other machines out of the request quota.
func waitedSince(ctx context.Context, began time.Time) { noteWait(ctx, time.Since(began)) }

func (a *storageAPI) readSource(ctx context.Context, c access, at mirrors.Cursor) (mirrors.Page, error) {
	if err := cmp.Or(c.require(acl.Alter, acl.TheCluster), c.require(acl.Read, topicNamed(at.Topic))); err != nil {
		return mirrors.Page{}, err
	}
	defer waitedSince(ctx, time.Now())
	return a.mirrors.ReadSource(ctx, at)
}

func (a *storageAPI) describeMirrors(ctx context.Context, c access, q mirrors.Query) ([]mirrors.Status, error) {
	defer waitedSince(ctx, time.Now())
	all, err := a.mirrors.Describe(ctx, q)
	for i := range all {
		s := &all[i]
		s.Topics = slices.DeleteFunc(s.Topics, func(t mirrors.Topic) bool { return c.hides(t.Name) })
		s.Promoted = slices.DeleteFunc(s.Promoted, c.hides)
		s.Skipped = slices.DeleteFunc(s.Skipped, func(t mirrors.Skipped) bool { return c.hides(t.Name) })
		s.Tails = slices.DeleteFunc(s.Tails, func(t mirrors.Tail) bool { return c.hides(t.Topic) })
		s.Groups = slices.DeleteFunc(s.Groups, func(g mirrors.Group) bool { return !c.may(acl.Describe, groupNamed(g.Name)) })
		if !c.may(acl.Alter, acl.TheCluster) {
			withoutFreeText(s)
		}
	}
	return all, err
}

// withoutFreeText removes the parts of a status that may name any topic.
func withoutFreeText(s *mirrors.Status) {
	s.TopicPatterns, s.Exclude, s.GroupPatterns = nil, nil, nil
	for i, g := range s.Groups {
		s.Groups[i] = mirrors.Group{Name: g.Name, State: g.State, Active: g.Active}
		if len(g.Caveats()) > 0 {
			s.Groups[i].Notes = []string{"its settings need attention; the details need the Alter permission on the cluster"}
		}
	}
	if len(s.NotCompared) > 0 {
		s.NotCompared = []string{"the details need the Alter permission on the cluster"}
	}
	if len(s.Problems) > 0 {
		s.Problems = []string{"not everything could be copied; the details need the Alter permission on the cluster"}
	}
}

// withoutMirrored leaves out the topics that a mirror is going to create. An ordinary topic would hide their records.
func (c *topicCreator) withoutMirrored(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic) []kmsg.CreateTopicsRequestTopic {
	for _, m := range c.images.Current().Mirrors() {
		names := make([]string, len(topics))
		for i, t := range topics {
			names[i] = t.Topic
		}
		reserved, err := c.mirrors.Reserved(ctx, m, names)
		if err != nil {
			if log, ok := c.quiet.Allow(c.log, "mirror "+m.Source); ok {
				log.Warn("cannot auto-create topics that a mirror's source may have; create them explicitly", "source", m.Source, "error", err)
			}
		}
		topics = slices.DeleteFunc(topics, func(t kmsg.CreateTopicsRequestTopic) bool { return reserved[t.Topic] })
	}
	return topics
}

// EnsureOffsetsTopic creates the topic of groups' offsets if it is missing. It logs a failure.
func (a *API) EnsureOffsetsTopic(ctx context.Context) {
	a.creator.ensureInternal(ctx, group.OffsetsTopic)
}
