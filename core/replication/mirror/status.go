package mirror

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// question and answer are the arguments and the result of reportsCall.
type (
	question struct {
		Source string
		Index  uint64 // that the broker's image should reach first
	}
	answer struct {
		Broker     int32
		Configured bool
		Reports    []copier.Report
	}
)

func (s *Service) localReports(ctx context.Context, q question) (answer, error) {
	s.catchUp(ctx, q.Index)
	return answer{s.cfg.BrokerID, s.overseers[q.Source] != nil, s.copier.Reports(q.Source)}, nil
}

func (s *Service) localFindings(_ context.Context, name string) (findings, error) {
	if _, err := s.overseer(name).connect(); err != nil {
		return findings{}, refusal(err)
	}
	return *cmp.Or(s.overseer(name).findings.Load(), &findings{}), nil
}

// askBrokers returns the answers of the running brokers that give one in time.
func (s *Service) askBrokers(ctx context.Context, img *metadata.Image, q question) []*answer {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	brokers := slices.DeleteFunc(slices.Collect(img.Brokers()), func(b *metadata.Broker) bool { return b.Fenced })
	answers := make([]*answer, len(brokers))
	var calls sync.WaitGroup
	for i, b := range brokers {
		calls.Go(func() {
			if a, err := on(ctx, s, b.ID, reportsCall, s.localReports, q); err == nil {
				answers[i] = &a
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(answers, func(a *answer) bool { return a == nil })
}

// announce gives all brokers a moment to apply a command, so that the operator's next step may go through any of them.
func (s *Service) announce(ctx context.Context, name string, index uint64) {
	s.askBrokers(ctx, s.cfg.Images.Current(), question{name, index})
}

// reports describes every partition that a mirror has in img.
func (s *Service) reports(ctx context.Context, img *metadata.Image, name string) map[copier.ID]copier.Report {
	all := map[copier.ID]copier.Report{}
	for t := range img.MirrorTopics(name) {
		for n := range t.Partitions {
			id := copier.ID{Topic: t.ID, Partition: int32(n)}
			all[id] = copier.Recorded(img, id)
		}
	}
	for _, a := range s.askBrokers(ctx, img, question{name, img.Index}) {
		for _, r := range a.Reports {
			if known, ok := all[r.ID]; ok && r.LeaderEpoch >= known.LeaderEpoch {
				all[r.ID] = r
			}
		}
	}
	return all
}

func errNoMirror(name string) error {
	return protocol.Errorf(protocol.InvalidRequest, "there is no mirror of %q; 'quorate mirror status' lists the mirrors", name)
}

// Describe answers mirrors.Describe.
func (s *Service) Describe(ctx context.Context, q mirrors.Query) ([]mirrors.Status, error) {
	img := s.cfg.Images.Current()
	wanted := slices.DeleteFunc(img.Mirrors(), func(m metadata.Mirror) bool { return q.Source != "" && m.Source != q.Source })
	if len(wanted) == 0 && q.Source != "" {
		return nil, errNoMirror(q.Source)
	}
	all := make([]mirrors.Status, len(wanted))
	var calls sync.WaitGroup
	for i, m := range wanted {
		calls.Go(func() { all[i] = s.status(ctx, img, m) })
	}
	calls.Wait()
	return all, nil
}

func (s *Service) status(ctx context.Context, img *metadata.Image, m metadata.Mirror) mirrors.Status {
	reports := s.reports(ctx, img, m.Source)
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	found, err := onController(ctx, s, findingsCall, s.localFindings, m.Source)
	if err != nil {
		found.Problems = []string{text(err)}
	}
	status := mirrors.Status{
		Source: m.Source, ClusterID: m.ClusterID, State: mirrors.Following,
		TopicPatterns: m.Topics, Exclude: m.Exclude, GroupPatterns: m.Groups, ACLs: m.ACLs, Throttle: m.BytesPerSecond,
		Promoted: img.MirrorMarks(m.Source, metadata.PromotedMark), Refreshed: found.Refreshed,
		Groups: slices.Clone(found.Groups), Problems: slices.Clone(found.Problems), Skipped: slices.Clone(found.Skipped),
		TakenOver: img.IsTakenOver(m.Source), Tails: slices.Clone(found.Tails), Compared: found.Compared, NotCompared: found.NotCompared,
	}
	if status.TakenOver {
		status.Groups = nil
	}
	endWaits(img, status.Groups)
	if m.Paused {
		status.State = mirrors.Paused
	}
	for t := range img.MirrorTopics(m.Source) {
		topic := s.topicStatus(img, t, reports)
		status.Topics = append(status.Topics, topic)
		status.Add(topic.Progress)
	}
	return status
}

func (s *Service) topicStatus(img *metadata.Image, t *metadata.Topic, reports map[copier.ID]copier.Report) mirrors.Topic {
	how, _ := img.MirrorTopic(t.ID)
	_, compacted := copier.TombstoneLife(how.Settings)
	topic := mirrors.Topic{Name: t.Name, Compacted: compacted || img.TopicConfig(t.Name, img.BrokerConfig(s.cfg.BrokerID, s.cfg.Static)).Compacts()}
	for n := range t.Partitions {
		p := reports[copier.ID{Topic: t.ID, Partition: int32(n)}].Partition
		topic.Partitions = append(topic.Partitions, p)
		topic.Add(p.Progress)
	}
	return topic
}

// endWaits notes which of the groups' dead-letter topics have been promoted since the source was read.
func endWaits(img *metadata.Image, groups []mirrors.Group) {
	for i, g := range groups {
		if t, exists := img.Topic(g.WaitsFor); exists && !img.IsMirrored(t.ID) {
			groups[i].WaitsFor = ""
		}
	}
}
