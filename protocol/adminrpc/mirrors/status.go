package mirrors

import "time"

// Query selects what Describe returns.
type Query struct {
	Source string `json:"source"` // empty for all mirrors
}

// State is what a partition is doing. A topic or a mirror has the worst State of its partitions.
type State string

// The states, from best to worst.
const (
	Following State = "following"
	Paused    State = "paused"
	Waiting   State = "waiting" // for the source, a leader or replicas; it continues by itself
	Stopped   State = "stopped" // until an operator acts
)

// Worse returns the worse of two states.
func (s State) Worse(other State) State {
	for _, worst := range []State{Stopped, Waiting, Paused} {
		if s == worst || other == worst {
			return worst
		}
	}
	return Following
}

// Unknown stands for an offset, a lag or a time that is not known.
const Unknown = -1

// Progress says how far a partition, a topic or a mirror is behind its source.
type Progress struct {
	State State `json:"state"`
	// Lag is in offsets, as of the last contact. It is Unknown if that of any partition is.
	Lag int64 `json:"lag"`
	// SecondsLeft estimates when Lag will be 0. It is Unknown unless the lag is shrinking.
	SecondsLeft    float64 `json:"seconds_left"`
	BytesPerSecond float64 `json:"bytes_per_second"`
}

// Add includes a part in a sum.
func (p *Progress) Add(part Progress) {
	p.State, p.BytesPerSecond = p.State.Worse(part.State), p.BytesPerSecond+part.BytesPerSecond
	if p.Lag == Unknown || part.Lag == Unknown {
		p.Lag = Unknown
	} else {
		p.Lag += part.Lag
	}
	if p.SecondsLeft == Unknown || part.SecondsLeft == Unknown {
		p.SecondsLeft = Unknown
	} else {
		p.SecondsLeft = max(p.SecondsLeft, part.SecondsLeft)
	}
}

// Status describes a mirror. Topics and groups that the client may not describe are left out.
type Status struct {
	Source    string `json:"source"`
	ClusterID string `json:"cluster_id"`
	Progress
	TopicPatterns []string `json:"topic_patterns"`
	Exclude       []string `json:"exclude"`
	GroupPatterns []string `json:"group_patterns"`
	ACLs          bool     `json:"acls"`
	Throttle      int64    `json:"throttle"` // bytes per second; 0 for none

	Topics   []Topic  `json:"topics"`
	Promoted []string `json:"promoted"`
	Groups   []Group  `json:"groups"`
	// Refreshed is when topics, settings and offsets were last read from the source. Problems lists what failed in the
	// last attempt, and Skipped the matching topics that are not mirrored.
	Refreshed time.Time `json:"refreshed,omitzero"`
	Problems  []string  `json:"problems"`
	Skipped   []Skipped `json:"skipped"`

	// TakenOver is set once the last topic is promoted. The State is then Paused, and the source is only watched for Tails.
	TakenOver bool   `json:"taken_over"`
	Tails     []Tail `json:"tails"`
	// Compared is when Tails were last looked for. NotCompared says why the list may be incomplete.
	Compared    time.Time `json:"compared,omitzero"`
	NotCompared []string  `json:"not_compared"`
}

// Tail is the offsets of a promoted partition that the source has beyond the copied ones.
type Tail struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"` // exclusive
}

// Topic is a mirrored topic.
type Topic struct {
	Name string `json:"name"`
	Progress
	Compacted  bool        `json:"compacted"`
	Partitions []Partition `json:"partitions"`
}

// Partition is a mirrored partition.
type Partition struct {
	Partition int32 `json:"partition"`
	Leader    int32 `json:"leader"`
	Progress
	Reason string `json:"reason,omitempty"` // for Waiting and Stopped, with the remedy
	// WaitingSeconds is how long it has been Waiting, if its leader knows.
	WaitingSeconds float64 `json:"waiting_seconds,omitempty"`
	// Throttled is set if a quota at the source has recently withheld records.
	Throttled bool `json:"throttled,omitempty"`
	// End is the high watermark here. SourceStable is below SourceEnd while a transaction is open at the source; nothing
	// after it is copied. Each may be Unknown.
	End          int64     `json:"end"`
	SourceEnd    int64     `json:"source_end"`
	SourceStable int64     `json:"source_stable"`
	Contact      time.Time `json:"contact,omitzero"` // when the source reported its two offsets
}

// GroupState says whether a group may move.
type GroupState string

// The states of a group.
const (
	Copied GroupState = "copied" // it has the source's offsets
	Behind GroupState = "behind" // some offsets wait for records; a consumer that moved now would repeat records
	Moved  GroupState = "moved"  // it has members or commits here, which the mirror leaves alone
	Failed GroupState = "failed"
)

// Group is a group with offsets in mirrored topics.
type Group struct {
	Name   string     `json:"name"`
	State  GroupState `json:"state"`
	Active bool       `json:"active"` // it has members at the source, so its offsets are not final
	Reason string     `json:"reason,omitempty"`
	// LeftOut has its settings at the source that it lacks here, each named KEY=VALUE.
	LeftOut []Skipped `json:"left_out,omitempty"`
	// WaitsFor is its dead-letter topic, if that is still a mirror and so takes no letters.
	WaitsFor string `json:"waits_for,omitempty"`
	// Notes say what else would keep it from working as it does at the source.
	Notes []string `json:"notes,omitempty"`
}
