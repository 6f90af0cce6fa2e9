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
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// promotion makes topics of one mirror writable.
type promotion struct {
	*overseer
	clock   *clustertime.Cluster
	img     *metadata.Image // when it began
	mirror  metadata.Mirror
	names   []string
	topics  []*metadata.Topic
	reports map[copier.ID]copier.Report // of those topics
	result  mirrors.Promoted
}

func (s *Service) promote(ctx context.Context, order mirrors.Promotion) (done outcome[mirrors.Promoted], err error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	p, err := s.newPromotion(order.Topics)
	if err != nil {
		return done, refusal(err)
	}
	if order.Force {
		p.askLeaders(ctx)
		if p.isTakeover() {
			p.result.Warnings = p.lastKnownRest()
		}
		p.result.Warnings = append(p.result.Warnings, p.lastKnownCaveats()...)
		err = p.commit(ctx, false)
	} else {
		err = p.checkAndCommit(ctx, order.All)
	}
	return outcome[mirrors.Promoted]{p.result, s.cfg.Images.Current().Index}, refusal(err)
}

func (s *Service) newPromotion(names []string) (*promotion, error) {
	p := &promotion{clock: s.cfg.Clock, img: s.cfg.Images.Current(), names: slices.Compact(slices.Sorted(slices.Values(names)))}
	for _, name := range p.names {
		t, how, err := findTopic(p.img, name)
		if err != nil {
			return nil, err
		}
		if len(p.topics) > 0 && how.Source != p.mirror.Source {
			return nil, fmt.Errorf("topics %s and %s have different sources; promote them separately", p.names[0], name)
		}
		p.topics = append(p.topics, t)
		p.mirror, _ = p.img.Mirror(how.Source)
	}
	if len(p.topics) == 0 {
		return nil, errors.New("name the topics to promote")
	}
	p.overseer, p.result.Source = s.overseer(p.mirror.Source), p.mirror.Source
	return p, nil
}

func (p *promotion) askLeaders(ctx context.Context) {
	all := p.Service.reports(ctx, p.img, p.name)
	p.reports = map[copier.ID]copier.Report{}
	for _, t := range p.topics {
		for n := range t.Partitions {
			id := copier.ID{Topic: t.ID, Partition: int32(n)}
			p.reports[id] = all[id]
		}
	}
}

// checkAndCommit promotes the topics if nothing is missing, and then looks whether the source has stayed still.
func (p *promotion) checkAndCommit(ctx context.Context, all bool) error {
	release, err := p.take(ctx)
	if err != nil {
		return unreadable(err)
	}
	defer release()
	before, err := p.readEnds(ctx)
	if err != nil {
		return unreadable(err)
	}
	if missing := p.awaitCopies(ctx, before); len(missing) > 0 {
		return notPromoted(missing)
	}
	if p.mirror.ACLs {
		before.copyRules(ctx)
	}
	before.copyTopics(ctx, before.selected(), false)
	p.result.Groups = before.copyOffsets(ctx, p.reports, true)
	if len(before.failures) > 0 {
		return notPromoted(before.failureTexts())
	}
	if err := p.checkRest(ctx, all); err != nil {
		return err
	}
	p.result.Warnings = append(p.result.Warnings, before.notes...)
	if p.isTakeover() {
		p.result.Warnings = append(p.result.Warnings, before.hiddenWarnings(ctx)...)
	}
	if moved := p.movedSince(ctx, before); len(moved) > 0 {
		return notPromoted(append(moved, "stop the producers at the source first"))
	}
	if err := p.commit(ctx, true); err != nil {
		return err
	}
	endWaits(p.cfg.Images.Current(), p.result.Groups)
	for _, g := range p.result.Groups {
		if g.Active {
			p.result.Warnings = append(p.result.Warnings, fmt.Sprintf("group %s still has members at the source; what they commit for these topics is no longer copied", g.Name))
		}
	}
	p.result.Late = shortened(p.movedSince(ctx, before))
	return nil
}

func (p *promotion) isTakeover() bool { return len(p.topics) == p.img.CountMirrorTopics(p.name) }

// lastKnownRest stands in for checkRest when the source is not asked.
func (p *promotion) lastKnownRest() []string {
	last := cmp.Or(p.findings.Load(), &findings{})
	if last.Refreshed.IsZero() && len(last.Skipped) == 0 {
		return []string{"this controller has not copied from the source, so it cannot tell whether matching topics are missing here"}
	}
	return shortened(uncopiedLines(last.Skipped))
}

// lastKnownCaveats names the groups that lacked something when the source was last read.
func (p *promotion) lastKnownCaveats() (lines []string) {
	for _, g := range cmp.Or(p.findings.Load(), &findings{}).Groups {
		if slices.Contains(p.names, g.WaitsFor) {
			g.WaitsFor = ""
		}
		for _, caveat := range g.Caveats() {
			lines = append(lines, fmt.Sprintf("group %s: %s", g.Name, caveat))
		}
	}
	return shortened(lines)
}

// checkRest looks for the matching topics that a takeover would leave behind. With all, they are an error.
func (p *promotion) checkRest(ctx context.Context, all bool) error {
	if !all && !p.isTakeover() {
		return nil
	}
	uncopied, err := p.Uncopied(ctx, mirrors.Query{Source: p.name})
	if err != nil {
		return unreadable(err)
	}
	rest := uncopiedLines(uncopied)
	for t := range p.cfg.Images.Current().MirrorTopics(p.name) {
		if _, named := slices.BinarySearch(p.names, t.Name); all && !named {
			rest = append(rest, fmt.Sprintf("topic %s is new, or you may not describe it", t.Name))
		}
	}
	if all && len(rest) > 0 {
		return notPromoted(rest)
	}
	p.result.Warnings = shortened(rest)
	return nil
}

// copied returns how far a topic is known to have been copied.
func (p *promotion) copied(t *metadata.Topic) metadata.PromotedEnds {
	how, _ := p.img.MirrorTopic(t.ID)
	copied := metadata.PromotedEnds{Topic: t.Name, SourceID: how.SourceID}
	for n := range t.Partitions {
		r := p.reports[copier.ID{Topic: t.ID, Partition: int32(n)}]
		if r.HasDiverged() {
			r.End = 0
		}
		copied.Ends = append(copied.Ends, max(0, r.End))
	}
	return copied
}

// commit has the controller promote the topics. If checked is set, their leaders must be those that have reported.
func (p *promotion) commit(ctx context.Context, checked bool) error {
	change := controller.MirrorChange{Source: p.name}
	for _, t := range p.topics {
		promoted := controller.PromotedTopic{ID: t.ID, Ends: p.copied(t).Ends, KeepRecords: p.retention(t, checked) == retentionLifted}
		for n := 0; checked && n < len(t.Partitions); n++ {
			promoted.LeaderEpochs = append(promoted.LeaderEpochs, p.reports[copier.ID{Topic: t.ID, Partition: int32(n)}].LeaderEpoch)
		}
		change.Promote = append(change.Promote, promoted)
		p.result.Topics = append(p.result.Topics, p.topicStatus(p.img, t, p.reports))
		p.result.Warnings = append(p.result.Warnings, writeDenials(p.img, p.name, t.Name)...)
	}
	p.result.Warnings = append(p.result.Warnings, p.retentionWarnings(checked)...)
	slices.Sort(p.result.Warnings)
	p.result.Warnings = slices.Compact(p.result.Warnings)
	out, err := p.cfg.Controller.ChangeMirror(ctx, change)
	if protocol.CodeOf(err) == protocol.RequestTimedOut {
		return protocol.Errorf(protocol.RequestTimedOut, "%s; 'quorate mirror status' shows whether the topics were promoted", text(err))
	}
	if err == nil {
		for _, t := range p.topics {
			p.ends.Store(t.ID, p.copied(t))
		}
		p.announce(ctx, p.name, out.Index)
	}
	return err
}

func notPromoted(reasons []string) error {
	return fmt.Errorf("nothing was promoted: %s", strings.Join(shortened(reasons), "; "))
}

func unreadable(err error) error {
	return notPromoted([]string{text(err), "if the source is lost, --force promotes without the records that have not been copied"})
}
