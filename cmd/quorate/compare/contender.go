package compare

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/catalog"
	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab/load"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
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
	// Abilities is nil in results of earlier versions.
	Abilities *Abilities `json:"abilities,omitempty"`
}

// maxContenders is the number of backends that a report has colours for.
const maxContenders = 5

// inProcess is the argument suffix that runs a backend inside the broker's process.
const inProcess = ":inprocess"

// Source provides the built-in backends.
type Source struct {
	BuiltIn map[string]func() consensus.Backend
}

// contenders parses command line arguments: built-in names and plugin paths, optionally followed by
// ?option=value&option=value, and names with :inprocess. A backend that is listed twice is compared with itself.
func (s Source) contenders(ctx context.Context, arguments []string) ([]Contender, error) {
	var out []Contender
	for _, argument := range arguments {
		spec, settings, _ := strings.Cut(argument, "?")
		name, within := strings.CutSuffix(spec, inProcess)
		options, err := parseOptions(settings)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", argument, err)
		}
		c := Contender{Label: argument, Argument: argument, InProcess: within, Options: options}
		if s.BuiltIn[name] == nil {
			if within {
				return nil, fmt.Errorf("%s: only built-in backends run in process", argument)
			}
			if c.Path, err = filepath.Abs(name); err != nil {
				return nil, err
			}
			c.Label = filepath.Base(name) + strings.TrimPrefix(argument, name)
		}
		plugin, err := catalog.Describe(ctx, cmp.Or(c.Path, name), host.Spec{})
		if err != nil {
			return nil, fmt.Errorf("%s is neither a built-in backend nor a plugin: %w", name, err)
		}
		if n := plugin.Limits.Members; n != 0 && n < replicas {
			return nil, cli.Usagef("compare needs %d members, but %s supports only %d (max_members): choose a backend that replicates, such as etcd-raft", replicas, name, n)
		}
		c.Backend, c.Version, c.SHA256, c.Abilities = plugin.Name, plugin.Version, plugin.SHA256, abilitiesOf(plugin, within)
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

// taken reports whether a label already heads a column.
func taken(all []Contender, label string) bool {
	return label == load.ISR || slices.ContainsFunc(all, func(c Contender) bool { return c.Label == label })
}
