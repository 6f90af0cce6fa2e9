package compare

import (
	"encoding/json"
	"fmt"
	"os"
	"time"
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
}

// Sample is one value of a measure.
type Sample struct {
	Measure string `json:"measure"`
	// Contender is an index into Result.Contenders; Again marks the second half of the first contender.
	Contender int     `json:"contender"`
	Again     bool    `json:"again,omitempty"`
	Round     int     `json:"round"`
	Value     float64 `json:"value"`
}

// Fault is a violated guarantee.
type Fault struct {
	Contender int    `json:"contender"`
	Round     int    `json:"round"`
	During    string `json:"during"`
	What      string `json:"what"`
}

// values returns a contender's values of a measure, in the order of their rounds. For the first contender, half picks
// either half, or both. A contender that violated a guarantee has none.
func (r *Result) values(measure string, contender int, half func(again bool) bool) (out []float64) {
	if r.broken(contender) {
		return nil
	}
	for _, s := range r.Samples {
		if s.Measure == measure && s.Contender == contender && half(s.Again) {
			out = append(out, s.Value)
		}
	}
	return out
}

func both(bool) bool         { return true }
func first(again bool) bool  { return !again }
func second(again bool) bool { return again }

// Read reads a result written by `quorate compare -o json`.
func Read(path string) (*Result, error) {
	content, err := os.ReadFile(path)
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
