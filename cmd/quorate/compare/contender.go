package compare

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/cmd/quorate/checksum"
	"github.com/quorate/quorate/consensus"
)

// Contender is a backend being compared.
type Contender struct {
	Label     string `json:"label"` // unique in a run
	Argument  string `json:"argument"`
	Backend   string `json:"backend"` // the name that it reports
	Version   string `json:"version"`
	SHA256    string `json:"sha256"` // checksum of the executable
	InProcess bool   `json:"in_process,omitempty"`
	// Path is the executable of a plugin that is not built in.
	Path string `json:"path,omitempty"`
	// Options are the backend's own settings; omitted ones have their defaults.
	Options map[string]any `json:"options,omitempty"`
}

// inProcess is the argument suffix that runs a backend inside the broker's process.
const inProcess = ":inprocess"

// Source provides the built-in backends and describes external plugins.
type Source struct {
	BuiltIn  map[string]func() consensus.Backend
	Describe func(path string) (name, version string, err error)
}

// contenders parses command line arguments: built-in names and plugin paths, optionally followed by
// ?option=value&option=value, and names with :inprocess. A backend that is listed twice is compared with itself.
func (s Source) contenders(arguments []string) ([]Contender, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	var out []Contender
	for _, argument := range arguments {
		spec, settings, _ := strings.Cut(argument, "?")
		name, within := strings.CutSuffix(spec, inProcess)
		options, err := parseOptions(settings)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", argument, err)
		}
		c := Contender{Label: argument, Argument: argument, InProcess: within, Options: options}
		program := self
		if backend := s.BuiltIn[name]; backend != nil {
			d := backend().Describe()
			c.Backend, c.Version = d.Backend, d.Version
		} else {
			if within {
				return nil, fmt.Errorf("%s: only built-in backends run in process", argument)
			}
			if c.Path, err = filepath.Abs(name); err != nil {
				return nil, err
			}
			program = c.Path
			if c.Backend, c.Version, err = s.Describe(c.Path); err != nil {
				return nil, fmt.Errorf("%s is neither a built-in backend nor a plugin: %w", name, err)
			}
			c.Label = filepath.Base(name) + strings.TrimPrefix(argument, name)
		}
		if c.SHA256, err = checksum.File(program); err != nil {
			return nil, err
		}
		for n := 2; taken(out, c.Label); n++ {
			c.Label = fmt.Sprintf("%s (%d)", strings.TrimSuffix(c.Label, fmt.Sprintf(" (%d)", n-1)), n)
		}
		out = append(out, c)
	}
	return out, nil
}

// parseOptions reads option=value pairs. A value is a number or a boolean if it looks like one.
func parseOptions(text string) (map[string]any, error) {
	if text == "" {
		return nil, nil
	}
	options := map[string]any{}
	for pair := range strings.SplitSeq(text, "&") {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%q is not option=value", pair)
		}
		var parsed any
		if err := json.Unmarshal([]byte(value), &parsed); err != nil {
			parsed = value
		}
		options[name] = parsed
	}
	return options, nil
}

func taken(all []Contender, label string) bool {
	for _, c := range all {
		if c.Label == label {
			return true
		}
	}
	return false
}
