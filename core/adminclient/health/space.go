package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// SpaceRule warns of a disk that is low on space, and fails for one that is full.
const SpaceRule = "disk-space"

func diskSpace(f Facts) (problems []string) {
	for _, r := range f.Storage {
		if r.Space.Low() {
			problems = append(problems, describeLowSpace(r.Space, r.Broker))
		}
	}
	return problems
}

// withFullDisks puts the full disks before the other causes. They explain why their nodes are sidelined.
func withFullDisks(all []diagnosis.Cause, reports []adminrpc.Report) []diagnosis.Cause {
	var full []diagnosis.Cause
	for _, r := range reports {
		if !r.Space.Full {
			continue
		}
		full = append(full, diagnosis.Cause{
			Kind: diagnosis.Full, Node: r.Broker, Dir: r.Space.Dir, Text: fmt.Sprintf("the disk of node %d is full", r.Broker),
			Advice: strings.Join(remedies(r), "; or ") + "; writes then resume without a restart",
		})
		all = slices.DeleteFunc(all, func(c diagnosis.Cause) bool { return c.Kind == diagnosis.Sidelined && c.Node == r.Broker })
	}
	return append(full, all...)
}

// topicRemedies holds the advice for each kind of topic, in the order in which it is given. Internal topics have none.
var topicRemedies = []struct {
	cleanup adminrpc.Cleanup
	format  string
}{
	{"", "trim, delete or shorten the retention of %s"},
	{adminrpc.Tiered, "lower local.retention.ms or local.retention.bytes of %s"},
	{adminrpc.TrimsOnly, "trim or delete %s"},
	{adminrpc.Mirrored, "delete records of %s at the mirror's source"},
	{adminrpc.CompactedLate, "lower min.compaction.lag.ms of %s"},
	{adminrpc.CompactionStuck, "delete %s, whose compaction cannot continue"},
	{adminrpc.Compacted, "delete %s, where compaction already removes what it can"},
}

// remedies lists what would free space on a full broker.
func remedies(r adminrpc.Report) (steps []string) {
	s := r.Space
	if s.CommitLog {
		return []string{"remove other programs' files from the disk of " + s.Dir, "grow that volume"}
	}
	if r.Aside.Bytes > (s.Resume-s.Free)/10 { // less would not help
		steps = append(steps, fmt.Sprintf("check and remove the %s that it has set aside (quorate aside list)", humanize.Bytes(r.Aside.Bytes)))
	}
	if len(s.Largest) == 0 && s.Records > 0 { // the client may not see them
		steps = append(steps, "delete a topic")
	}
	for _, remedy := range topicRemedies {
		var topics []string
		for _, t := range s.Largest {
			if t.Cleanup == remedy.cleanup {
				topics = append(topics, t.Topic)
			}
		}
		if len(topics) > 0 {
			steps = append(steps, fmt.Sprintf(remedy.format, strings.Join(topics, ", ")))
		}
	}
	return append(steps, growth(s))
}

// growth advises more space, and says how much compaction is waiting for.
func growth(s adminrpc.Space) string {
	var waiting []string
	var lacks int64
	for _, t := range s.Largest {
		if t.CompactionLacks > 0 {
			waiting, lacks = append(waiting, t.Topic), max(lacks, t.CompactionLacks)
		}
	}
	var amount, purpose string
	if lacks > 0 {
		// The default floor, the commit log and the file system's own data grow too, and take less than half of what is added.
		const mebibyte = 1 << 20
		amount = fmt.Sprintf(" by %d MiB or more", (2*lacks+mebibyte-1)/mebibyte)
		purpose = ", so that compaction can rewrite a large segment of " + strings.Join(waiting, ", ")
	}
	if s.Limit > 0 {
		return "raise disk.max.bytes" + amount + " if the volume has room (quorate broker config set)" + purpose
	}
	return "grow the volume" + amount + purpose
}

// describeLowSpace describes a broker that is running out of disk space.
func describeLowSpace(s adminrpc.Space, broker int32) string {
	if s.Limit > 0 {
		s.Dir += ", which disk.max.bytes limits to " + humanize.Bytes(s.Limit) + ","
	}
	text := fmt.Sprintf("broker %d has %s free in %s", broker, humanize.Bytes(s.Free), strings.TrimSuffix(s.Dir, ","))
	switch floor := humanize.Bytes(s.Floor) + " (disk.min.free.bytes)"; {
	case s.Full:
		text = fmt.Sprintf("the disk of broker %d is full: %s has %s free, and the floor is %s; it refuses records until %s more are free",
			broker, s.Dir, humanize.Bytes(s.Free), floor, humanize.Bytes(s.Resume-s.Free))
	case s.Floor == 0:
		text += ", and stops when that is used up, because disk.min.free.bytes is 0"
	default:
		text += ", and refuses records below " + floor
	}
	var topics []string
	for _, t := range s.Largest {
		topics = append(topics, fmt.Sprintf("%s (%s)", t.Topic, humanize.Bytes(t.Bytes)))
	}
	if len(topics) > 0 {
		text += "; its largest topics: " + strings.Join(topics, ", ")
	}
	return text
}
