package mirrors

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// TimeLeft formats SecondsLeft. It is empty if there is no estimate, or nothing to wait for.
func (p Progress) TimeLeft() string {
	const longest = 10_000 * time.Hour
	if p.Lag <= 0 || p.SecondsLeft < 0 || p.SecondsLeft > longest.Seconds() {
		return ""
	}
	return (time.Duration(math.Ceil(p.SecondsLeft)) * time.Second).String()
}

// Obstacle says what holds the partition back, if anything does.
func (p Partition) Obstacle() string {
	switch {
	case p.Reason != "":
		return fmt.Sprintf("%s: %s", p.State, p.Reason)
	case p.State == Waiting || p.State == Stopped:
		return string(p.State)
	case p.Throttled:
		return "throttled by a quota at the source; raise that of the mirror's login to copy faster"
	case p.State == Following && p.SourceStable != Unknown && p.SourceStable < p.SourceEnd:
		return "a transaction is open at the source; the records after its start are copied when it ends"
	}
	return ""
}

// Obstacles returns one line for each distinct obstacle of the partitions that pass the filter, stopped ones first.
func (s Status) Obstacles(filter func(Partition) bool) (lines []string) {
	for _, state := range []State{Stopped, Waiting, Following} {
		var order []string
		first, count := map[string]string{}, map[string]int{}
		for _, t := range s.Topics {
			for _, p := range t.Partitions {
				if p.State != state || filter != nil && !filter(p) {
					continue
				}
				why := p.Obstacle()
				count[why]++
				if count[why] == 1 && why != "" {
					order, first[why] = append(order, why), fmt.Sprintf("%s-%d", t.Name, p.Partition)
				}
			}
		}
		for _, why := range order {
			if count[why] > 1 {
				first[why] += fmt.Sprintf(" and %d more", count[why]-1)
			}
			lines = append(lines, first[why]+": "+why)
		}
	}
	return lines
}

// Advice says what the group's state means for moving its consumers.
func (g Group) Advice() string {
	caveats := g.Caveats()
	if len(caveats) == 0 {
		return g.stateInWords()
	}
	separator := "; "
	if g.stateInWords() == readyToMove {
		separator = ", but "
	}
	return g.stateInWords() + separator + strings.Join(caveats, "; ")
}

// Caveats lists the ways in which the group would work differently here than at the source.
func (g Group) Caveats() (all []string) {
	if g.WaitsFor != "" {
		all = append(all, "its dead letters wait until you promote "+g.WaitsFor)
	}
	for _, s := range g.LeftOut {
		all = append(all, fmt.Sprintf("%s is not copied (%s)", s.Name, s.Reason))
	}
	return append(all, g.Notes...)
}

const readyToMove = "ready to move"

func (g Group) stateInWords() string {
	switch {
	case g.Reason != "":
		return g.Reason
	case g.State == Moved && g.Active:
		return "has moved, but also has members at the source"
	case g.State == Moved:
		return "consumes here"
	case g.Active:
		return "has members at the source"
	case g.State == Copied:
		return readyToMove
	case g.State == Behind:
		return "waits for records to be copied"
	}
	return ""
}
