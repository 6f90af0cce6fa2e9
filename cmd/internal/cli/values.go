package cli

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/core/parse"
)

// DurationVar defines a flag for a duration.
func DurationVar(flags *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	flags.Var((*Duration)(p), name, usage)
}

// Duration is the value of a flag that DurationVar defines.
type Duration time.Duration

// Set implements pflag.Value.
func (d *Duration) Set(text string) error {
	parsed, err := parse.Duration(text)
	if err != nil {
		return err
	}
	*d = Duration(parsed)
	return nil
}

func (d *Duration) String() string { return time.Duration(*d).String() }

// Type implements pflag.Value.
func (*Duration) Type() string { return "duration" }

// Rate is the value of a flag for a limit in bytes per second.
type Rate struct {
	Bytes   int64
	Given   bool
	warning string
}

// Set implements pflag.Value. Scripts pass limits such as 20M, whose readings differ too little to do harm, so it takes
// the lower one with a warning.
func (r *Rate) Set(text string) error {
	n, err := parse.Rate(text)
	warning := ""
	if a, ok := errors.AsType[*parse.AmbiguousError](err); ok {
		lower, lowerErr := parse.Rate(a.One.Spelling)
		if higher, _ := parse.Rate(a.Other.Spelling); lowerErr == nil && lower <= higher {
			n, err, warning = lower, nil, fmt.Sprintf("%v; %s is used", a, a.One.Spelling)
		}
	}
	if err == nil {
		*r = Rate{Bytes: n, Given: true, warning: warning}
	}
	return err
}

func (r *Rate) String() string {
	if !r.Given {
		return ""
	}
	return strconv.FormatInt(r.Bytes, 10)
}

// Type implements pflag.Value.
func (*Rate) Type() string { return "bytes" }
