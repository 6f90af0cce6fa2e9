package compare

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/parse"
)

// format is the version of Result's file format. Fields are only ever added.
const format = 1

// Result holds a run's measurements and the setup they were taken on. `-o json` prints it, the report embeds it and
// diff reads it.
type Result struct {
	Format      int           `json:"format"`
	Command     string        `json:"command"` // repeats the run
	Quorate     string        `json:"quorate"` // version
	Full        bool          `json:"full"`
	Seed        uint64        `json:"seed"`
	Began       time.Time     `json:"began"`
	Took        time.Duration `json:"took_ns"`
	Rounds      int           `json:"rounds"` // completed rounds
	Interrupted bool          `json:"interrupted,omitempty"`
	Machine     Machine       `json:"machine"`
	Contenders  []Contender   `json:"contenders"`
	Samples     []Sample      `json:"samples"`
	Faults      []Fault       `json:"faults,omitempty"`
	Warnings    []string      `json:"warnings,omitempty"`
	// Commit is that of the executable. It is empty in a release, whose version names the commit.
	Commit string `json:"commit,omitempty"`
	// Cluster is the user's own cluster, if the run took place there. Machine is then that of the clients.
	Cluster *Cluster `json:"cluster,omitempty"`
	// FailIfWorse is the share, such as 0.05, by which the second contender may be worse than the first.
	FailIfWorse *float64 `json:"fail_if_worse,omitempty"`
	// Focused marks the default run, which measures only the headlines.
	Focused bool `json:"focused,omitempty"`
	// Workload is the load on topics. It is zero in results of earlier versions, whose load was fixed.
	Workload Workload `json:"workload,omitzero"`
	// Distance is the delay that the run put between the nodes.
	Distance netdelay.Layout `json:"distance,omitzero"`
	// Omissions are values that could not be measured.
	Omissions []Remark `json:"omissions,omitempty"`
	// Fallbacks are values that were measured while the topic had fallen back to in-sync replicas.
	Fallbacks []Remark `json:"fallbacks,omitempty"`
}

// Sample is one value of a measure.
type Sample struct {
	// Measure is a key in Measures, or one such as load_5000_p99 on the curve of several rates. With the prefix "isr/"
	// it was measured on a topic with in-sync replicas, and the contender only kept the cluster's metadata.
	Measure string `json:"measure"`
	// Contender is an index into Result.Contenders; Again marks the first contender's second turn in a round.
	Contender int     `json:"contender"`
	Again     bool    `json:"again,omitempty"`
	Round     int     `json:"round"`
	Value     float64 `json:"value"`
	// Never reports that the backend had not recovered when the observation ended, after Value seconds.
	Never bool `json:"never,omitempty"`
}

// Remark says what happened when a sample was due. Its first fields are those of Sample.
type Remark struct {
	Measure   string `json:"measure"`
	Contender int    `json:"contender"`
	Round     int    `json:"round"`
	Why       string `json:"why"`
	// Failed marks the omission of a trial that went wrong. Any other omitted trial does not apply to the contender.
	Failed bool `json:"failed,omitempty"`
}

// Fault is a violated guarantee.
type Fault struct {
	// Contender is an index into Result.Contenders. On an existing cluster, the next index stands for in-sync replicas.
	Contender int    `json:"contender"`
	Round     int    `json:"round"`
	During    string `json:"during"`
	What      string `json:"what"`
}

// isrPrefix marks the keys of what was measured on in-sync replicas.
const isrPrefix = verifiableload.ISR + "/"

// columns returns the number of columns that answer a question: one for each contender, and on topics a last one for
// in-sync replicas.
func (r *Result) columns(question string) int {
	if onTopics(question) {
		return len(r.Contenders) + 1
	}
	return len(r.Contenders)
}

// label returns the heading of a column.
func (r *Result) label(column int) string {
	if column == len(r.Contenders) {
		return verifiableload.ISR
	}
	return r.Contenders[column].Label
}

// columnOf returns the column whose records a visit measures.
func (r *Result) columnOf(v visit) int {
	if v.again {
		return len(r.Contenders)
	}
	return v.contender
}

// locate returns the key and the contender under which a column's values of a measure are stored.
func (r *Result) locate(measure string, column int) (key string, contender int) {
	if column == len(r.Contenders) {
		return isrPrefix + measure, 0
	}
	return measure, column
}

// about returns those remarks that concern a column's values of a measure.
func (r *Result) about(remarks []Remark, measure string, column int) []Remark {
	key, contender := r.locate(measure, column)
	return slices.DeleteFunc(slices.Clone(remarks), func(m Remark) bool { return m.Measure != key || m.Contender != contender })
}

// samples returns a column's samples of a measure, in the order of their rounds. A contender that violated a guarantee
// has none.
func (r *Result) samples(measure string, column int) (out []Sample) {
	measure, contender := r.locate(measure, column)
	if r.broken(contender) || r.broken(column) {
		return nil
	}
	for _, s := range r.Samples {
		if s.Measure == measure && s.Contender == contender {
			out = append(out, s)
		}
	}
	return out
}

// values returns the values of those samples. "Never" is infinity, which ranks behind every time.
func (r *Result) values(measure string, column int) (out []float64) {
	for _, s := range r.samples(measure, column) {
		if s.Never {
			s.Value = math.Inf(1)
		}
		out = append(out, s.Value)
	}
	return out
}

// nevers returns the number of trials in which a column did not recover.
func (r *Result) nevers(measure string, column int) int {
	return len(slices.DeleteFunc(r.samples(measure, column), func(s Sample) bool { return !s.Never }))
}

// broken reports whether a contender has violated a guarantee.
func (r *Result) broken(contender int) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Contender == contender })
}

// limited returns a measure that knows how long this run waited before it noted "never".
func (r *Result) limited(m Measure) Measure {
	if at := slices.IndexFunc(r.Samples, func(s Sample) bool { return s.Never && strings.TrimPrefix(s.Measure, isrPrefix) == m.Key }); at >= 0 {
		m.limit = r.Samples[at].Value
	}
	return m
}

// Read reads a result written by `quorate compare -o json`.
func Read(path string) (*Result, error) {
	content, err := parse.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var r Result
	if err := json.Unmarshal(content, &r); err != nil {
		return nil, fmt.Errorf("%s is not a result of quorate compare -o json: %w", path, err)
	}
	if r.Format < 1 || r.Format > format || len(r.Contenders) == 0 {
		return nil, fmt.Errorf("%s has format %d; this version reads results of format 1 to %d", path, r.Format, format)
	}
	return &r, nil
}
