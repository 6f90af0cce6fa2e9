package cluster

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// mostChanges is how often one fault may change a leader: a successor may turn out to be affected too, and then
// leadership may be balanced.
const mostChanges = 3

// since returns the images from a position on.
func (a *auditor) since(index uint64) (images []*metadata.Image) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, at := range a.history[index:] {
		images = append(images, at.image)
	}
	return images
}

// checkLeaders judges the changes of leadership from a position of the metadata on.
func (p *patient) checkLeaders(from uint64) {
	images, most := p.auditor.since(from), mostChanges
	switch {
	case p.common():
		most = 0
	case p.beside.elects || p.is(erratic):
		most *= 2
	}
	var terms []uint64
	for n, img := range images {
		// The next backend of a switch passes its leadership around until it hears of the hand-over. No controller has those terms.
		if n > 0 && img.Switch.Step == metadata.HandedOver && images[n-1].Switch.Step == metadata.HandedOver {
			continue
		}
		// While a second node restarts, no majority works. The backend may then elect leaders that commit only their first entry.
		if n == 0 || img.Term == images[n-1].Term || img.Index > p.restartedAt.Load() {
			terms = append(terms, img.Term)
		}
	}
	relaunched := p.text == allStall.text && p.lasts == longOrdeal // a plugin whose sync hangs for that long is killed
	if terms = slices.Compact(terms); len(terms)-1 > most && p.text != noController.text && !relaunched {
		p.history.violate(leadersStay, anyPartition, "the metadata log went through the terms %v", terms)
	}
	noticed := p.noticedAt(images)
	for t := range images[0].Topics() {
		if strings.HasPrefix(t.Name, foundedPrefix) { // it may still be on its way to a loglet
			continue
		}
		for i := range int32(len(t.Partitions)) {
			if relaunched && t.Partitions[i].OnLoglet() {
				continue
			}
			var leaders, affected []int32
			for n, img := range images {
				now := img.Partition(t.ID, i)
				if now.Leader != metadata.NoLeader || p.common() {
					leaders = append(leaders, now.Leader)
				}
				if n >= noticed && now.Leader != metadata.NoLeader && (now.OnLoglet() || !p.is(ofLoglets)) {
					affected = append(affected, now.Leader)
				}
			}
			if leaders = slices.Compact(leaders); len(leaders)-1 > most || p.returns(slices.Compact(affected)) {
				p.history.violate(leadersStay, anyPartition, "while %v was ill, %s-%d had the leaders %v", p.ill, t.Name, i, leaders)
			}
		}
	}
}

// noticedAt returns the first image from which the ill node must not get a partition back. If a feature changes leaders
// itself, that is the last one before the node is sidelined: until then, the controller cannot know better.
func (p *patient) noticedAt(images []*metadata.Image) int {
	if !p.beside.elects {
		return 0
	}
	sidelined := slices.IndexFunc(images, func(img *metadata.Image) bool {
		b, ok := img.Broker(int32(p.ill.host))
		return ok && b.Sidelined != ""
	})
	return max(sidelined-1, 0)
}

// returns reports whether the ill node has lost a partition and got it back.
func (p *patient) returns(leaders []int32) bool {
	first := slices.Index(leaders, int32(p.ill.host))
	return first >= 0 && slices.Contains(leaders[first+1:], int32(p.ill.host)) && !p.is(ofLink|erratic) && !p.beside.restarts
}
