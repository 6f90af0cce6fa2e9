package mirror

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// findTails looks for records at the source that the promoted topics lack. doubts says where it cannot tell.
func (v *visit) findTails(ctx context.Context, img *metadata.Image) (all []mirrors.Tail, doubts []string) {
	recorded := map[string]metadata.PromotedEnds{}
	for _, mark := range img.MirrorMarks(v.mirror.Source, metadata.EndsMark) {
		copied, err := metadata.ParseEndsMark(mark)
		if !v.fail(err) {
			recorded[copied.Topic] = copied
		}
	}
	var topics []*metadata.Topic
	var partitions []source.Partition
	for _, name := range img.MirrorMarks(v.mirror.Source, metadata.PromotedMark) {
		ours, exists := img.Topic(name)
		if theirs := v.layout.Topics[name].Partitions; exists && len(theirs) > 0 && v.matches(name) {
			topics, partitions = append(topics, ours), append(partitions, theirs...)
		}
	}
	ends := v.client.Offsets(ctx, partitions, source.End)
	for _, ours := range topics {
		now, err := endsOf(v.layout.Topics[ours.Name], ends)
		if v.fail(err) {
			doubts = append(doubts, text(err))
			continue
		}
		copied, known := recorded[ours.Name]
		if !known {
			first, _ := v.overseer(v.mirror.Source).ends.LoadOrStore(ours.ID, now)
			copied, _ = first.(metadata.PromotedEnds)
			doubts = append(doubts, fmt.Sprintf("topic %s was promoted by an earlier release, so writes from before this controller started may not be listed", ours.Name))
		}
		if hasShrunk(copied, now) {
			doubts = append(doubts, fmt.Sprintf("topic %s ends earlier at the source than it was copied, so any of its records there may differ", ours.Name))
		}
		all = append(all, tailsOf(copied, now)...)
	}
	return all, shortened(doubts)
}

func hasShrunk(copied, now metadata.PromotedEnds) bool {
	for n := range min(len(copied.Ends), len(now.Ends)) {
		if now.Ends[n] < copied.Ends[n] {
			return true
		}
	}
	return false
}

func endsOf(t source.Topic, ends map[source.Key]source.Offset) (metadata.PromotedEnds, error) {
	now := metadata.PromotedEnds{Topic: t.Name, SourceID: t.ID}
	for _, p := range t.Partitions {
		if err := ends[p.Key].Err; err != nil {
			return now, fmt.Errorf("check the promoted topic %s for later writes: %w", t.Name, err)
		}
		now.Ends = append(now.Ends, ends[p.Key].Offset)
	}
	return now, nil
}

// tailsOf compares a topic's ends at the source with the copied ones. Nothing was copied from a later topic or partition.
func tailsOf(copied, now metadata.PromotedEnds) (tails []mirrors.Tail) {
	same := copied.SourceID == now.SourceID || copied.SourceID == metadata.UUID{}
	for n, end := range now.Ends {
		tail := mirrors.Tail{Topic: now.Topic, Partition: int32(n), To: end}
		if same && n < len(copied.Ends) {
			tail.From = copied.Ends[n]
		}
		if tail.From < tail.To {
			tails = append(tails, tail)
		}
	}
	return tails
}

// tailWarnings returns at most one line.
func tailWarnings(tails []mirrors.Tail) []string {
	if len(tails) == 0 {
		return nil
	}
	ranges := make([]string, len(tails))
	for i, t := range tails {
		ranges[i] = fmt.Sprintf("%s-%d from offset %d to %d", t.Topic, t.Partition, t.From, t.To-1)
	}
	return []string{"promoted topics have records at the source that were not copied: " + listed(ranges) +
		"; stop the producers there, and save the records with 'quorate consume'; --exclude or 'quorate mirror delete' then ends this check"}
}
