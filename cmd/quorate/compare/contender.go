package compare

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/backend"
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
	// Options are the backend's own settings; omitted ones have their defaults. Secrets are masked, here and in the labels.
	Options map[string]any `json:"options,omitempty"`
	// Abilities is nil in results of earlier versions.
	Abilities *Abilities `json:"abilities,omitempty"`

	// launch has the real arguments, variables and options, which no report may show.
	launch  plugincatalog.Launch
	secrets host.Secrets
}

// maxContenders is the number of backends that a report has colours for.
const maxContenders = 6

// inProcess is the argument suffix that runs a backend inside the broker's process.
const inProcess = ":inprocess"

// Source provides the built-in backends, and says how plugins are started.
type Source struct {
	BuiltIn map[string]func() consensus.Backend
	Flags   plugincatalog.Flags
}

// contenders parses command line arguments: built-in names and plugin paths, optionally followed by
// ?option=value&option=value, and names with :inprocess. A backend that is listed twice is compared with itself.
func (s Source) contenders(ctx context.Context, arguments []string) ([]Contender, error) {
	var out []Contender
	for _, argument := range arguments {
		c, err := s.contender(ctx, argument)
		if err != nil {
			return nil, err
		}
		c.Label = uniqueLabel(out, c.Label)
		out = append(out, c)
	}
	if s.Flags.ForPlugins() && !slices.ContainsFunc(out, func(c Contender) bool { return c.Path != "" }) {
		return nil, cli.Usagef("--args, --env and --options are for plugins; append ?option=value to a built-in backend")
	}
	return out, nil
}

// contender describes the backend of one argument.
func (s Source) contender(ctx context.Context, argument string) (Contender, error) {
	spec, settings, _ := strings.Cut(argument, "?")
	name, within := strings.CutSuffix(spec, inProcess)
	options, err := parseOptions(settings)
	if err != nil {
		return Contender{}, fmt.Errorf("%s: %w", spec, err)
	}
	launch, err := s.Flags.OneOfSeveral(ctx, name)
	if err != nil {
		return Contender{}, err
	}
	if within && !launch.IsBuiltIn() {
		return Contender{}, fmt.Errorf("%s: only built-in backends run in process", spec)
	}
	launch.Options = backend.OverrideOptions(launch.Options, options)
	plugin, err := plugincatalog.Describe(ctx, launch)
	if err != nil {
		return Contender{}, fmt.Errorf("%s is neither a built-in backend nor a plugin: %w", name, err)
	}
	if n := plugin.Limits.Members; n != 0 && n < replicas {
		return Contender{}, cli.Usagef("compare needs %d members, but %s supports only %d (max_members): choose a backend that replicates, such as etcd-raft", replicas, name, n)
	}
	shown := shownSettings(settings, options, plugin.Secrets)
	c := Contender{
		Label: filepath.Base(spec) + shown, Argument: spec + shown, InProcess: within, Options: launch.ShownOptions(plugin),
		launch: launch, secrets: plugin.Secrets,
		Backend: plugin.Name, Version: plugin.Version, SHA256: plugin.SHA256, Abilities: abilitiesOf(plugin, within),
	}
	if !launch.IsBuiltIn() {
		c.Path = plugin.Executable
	}
	return c, plugin.Refusal
}

// shownArguments returns the words of the command line that name and configure the contenders, without secrets.
func (s Source) shownArguments(contenders []Contender) (words []string, _ error) {
	var secrets []host.Secrets
	for _, c := range contenders {
		words = append(words, c.Argument)
		if c.Path != "" {
			secrets = append(secrets, c.secrets)
		}
	}
	flags, err := s.Flags.Words(secrets...)
	return append(words, flags...), err
}

// shownSettings returns an argument from its question mark on, without secrets. options are the parsed settings.
func shownSettings(settings string, options map[string]any, secrets host.Secrets) string {
	if settings == "" {
		return ""
	}
	pairs, shown := strings.Split(settings, "&"), secrets.Mask(options)
	for i, pair := range pairs {
		if name, _, _ := strings.Cut(pair, "="); !reflect.DeepEqual(shown[name], options[name]) {
			pairs[i] = name + "=" + host.Hidden
		}
	}
	return "?" + strings.Join(pairs, "&")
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
			return nil, errors.New("each setting after the ? must be option=value; use --options for a value with &")
		}
		options[name] = plugincatalog.OptionValue(value)
	}
	return options, nil
}

// uniqueLabel adds a number to a label that already heads a column.
func uniqueLabel(all []Contender, label string) string {
	unique := label
	for n := 2; taken(all, unique); n++ {
		unique = fmt.Sprintf("%s (%d)", label, n)
	}
	return unique
}

// taken reports whether a label already heads a column.
func taken(all []Contender, label string) bool {
	return label == verifiableload.ISR || slices.ContainsFunc(all, func(c Contender) bool { return c.Label == label })
}
