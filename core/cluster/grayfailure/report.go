package grayfailure

import "time"

// A Report is what a broker knows at first hand. Brokers of different releases exchange it as JSON.
type Report struct {
	Broker int32 `json:"broker"`
	// Index is the metadata index that all its components have applied.
	Index uint64 `json:"index"`
	// Out lists the brokers that are fenced or sidelined at that index.
	Out []int32 `json:"out,omitempty"`
	// Jobs lists the jobs that have had a long step lately.
	Jobs  []Job  `json:"jobs,omitempty"`
	Links []Link `json:"links,omitempty"`
	// Space says whether its disk takes records.
	Space Space `json:"space,omitempty"`
	// Starved reports that the process has lately waited for a CPU, which explains late exchanges.
	Starved bool `json:"starved,omitempty"`
	// HandingOver reports that the broker is ill, and that followers in sync are still copying what it has acknowledged.
	HandingOver bool `json:"handing_over,omitempty"`
	// AcksEarly reports that it has lately acknowledged records ahead of its followers, and has not begun to hand over.
	AcksEarly bool `json:"acks_early,omitempty"`
}

// aheadOfFollowers reports whether a change of leader could cut acknowledged records. Without a report, nothing is known.
func (r *Report) aheadOfFollowers() bool { return r != nil && (r.HandingOver || r.AcksEarly) }

// The names of the jobs that every broker has.
const (
	JobCommitLog    = "commit log"
	JobProbe        = "disk probe"
	JobLeader       = "partition leader"
	JobFetcher      = "replica fetcher"
	JobMetadata     = "metadata"
	JobConsensus    = "consensus sync"
	JobController   = "controller"
	JobGroups       = "group coordinator"
	JobTransactions = "transaction coordinator"
)

// Job is the progress of one of a broker's jobs.
type Job struct {
	Name string `json:"name"`
	// Behind is the length of the current run of slow steps, or 0 if the job is keeping up.
	Behind time.Duration `json:"behind,omitempty"`
	// Longest is the longest recent step, finished or not.
	Longest time.Duration `json:"longest,omitempty"`
	// Stalled reports that Behind has reached the broker's stall timeout.
	Stalled bool `json:"stalled,omitempty"`
	// Stuck reports that the present step alone has reached it. Only the broker itself uses that.
	Stuck bool `json:"-"`
}

// Link is the state of the exchanges that a broker starts with one peer.
type Link struct {
	Peer  int32     `json:"peer"`
	State LinkState `json:"state"`
	// Late counts the late ones among the last exchanges.
	Late int `json:"late,omitempty"`
	// For is how long the link has been waiting for an exchange to complete.
	For time.Duration `json:"for,omitempty"`

	// The remaining fields are set only in a Status.
	Address string `json:"-"`
	Error   string `json:"-"` // of the last attempt
	HangsUp bool   `json:"-"` // the last attempt ended because the peer closed the connection
	Heard   bool   `json:"-"` // a report of the peer has arrived lately, whichever side dialled
}

// LinkState says whether exchanges complete, or why not.
type LinkState string

// The states of a link.
const (
	Up          LinkState = "up"
	Waiting     LinkState = "waiting"     // an exchange is overdue, or none has completed yet
	Lossy       LinkState = "lossy"       // exchanges complete, but many are late
	Unanswered  LinkState = "unanswered"  // there was a connection, but no answer, as with a wrong MTU
	Unreachable LinkState = "unreachable" // no connection can be made
	Refused     LinkState = "refused"     // nothing listens, or a firewall rejects connections
)

// Down reports whether no exchange has completed for a session.
func (s LinkState) Down() bool { return s == Unanswered || s == Unreachable || s == Refused }

// Bad reports whether the link is down or lossy.
func (s LinkState) Bad() bool { return s.Down() || s == Lossy }

// Status is a broker's own view, for operators. It must not be changed.
type Status struct {
	Report
	// Lost is why the broker has lost the cluster, and Sidelined why the controller has sidelined it. Both may be empty.
	Lost, Sidelined string
	// Findings are the ill brokers according to the reports that this broker has.
	Findings []Finding
}
