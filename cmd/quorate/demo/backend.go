package demo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/parse"
)

// Plugin describes a backend that is not built in.
type Plugin struct {
	Name       string
	Path       string // absolute
	SHA256     string
	MaxMembers uint32 // 0: no limit
	// UnfitForTopics says what it lacks for carrying topics. It is empty if it lacks nothing.
	UnfitForTopics string
	// OnStore reports that an external store keeps its logs. The demo's faults do not reach that store.
	OnStore bool
}

// backend is a consensus backend that the demo's nodes can run.
type backend struct {
	name   string               // in the config files
	plugin Plugin               // as the user named it; zero for a built-in backend
	path   string               // what the nodes start: a copy of the plugin, if possible; empty for a built-in backend
	launch plugincatalog.Launch // zero for a built-in backend
}

func (b backend) section() lab.Section {
	return lab.Section{Path: b.path, Lines: b.launch.Lines, Args: b.launch.Args, Env: b.launch.Env, Options: b.launch.Options, OwnTopicsPort: true}
}

// builtInOptions returns what --config sets for the built-in backends. They share one section, in which first wins.
func builtInOptions(ctx context.Context, cfg Config, first backend) (map[string]any, error) {
	options := map[string]any{}
	for _, name := range Backends {
		launch, err := cfg.Flags.OneOfSeveral(ctx, name)
		if err != nil {
			return nil, err
		}
		for option, value := range launch.Options {
			if options[option] == nil || name == first.name {
				options[option] = value
			}
		}
	}
	return options, nil
}

// notInNames matches what the name of a section must not contain.
var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// pluginBackend names a plugin's section after the plugin, as far as the config file allows.
func pluginBackend(p Plugin) backend {
	name := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(p.Name), "-"), "-")
	name = name[:min(len(name), 40)] // with room for a prefix and a suffix
	if name == "" || name == "solo" || name == "external" || slices.Contains(Backends, name) {
		name = "plugin-" + name
	}
	return backend{name: strings.TrimSuffix(name, "-"), plugin: p, path: p.Path}
}

// sameAs reports whether both are the same built-in backend, or the same build of a plugin with the same settings.
func (b backend) sameAs(other backend) bool {
	b.launch.Backend, other.launch.Backend = "", "" // one file has many paths
	return b.plugin == other.plugin && reflect.DeepEqual(b.launch, other.launch) && (b.path != "" || b.name == other.name)
}

// namedUnlike renames b if the current backend has its name, as another build of the same plugin does.
func (b backend) namedUnlike(current backend) backend {
	if b.name == current.name {
		b.name += "-2"
	}
	return b
}

// findCarrier resolves what is to replicate the demo's topic: a backend, or one with the name lab.ISR.
func findCarrier(ctx context.Context, cfg Config, typed string) (backend, error) {
	if name := strings.TrimSpace(typed); name == "" || strings.EqualFold(name, lab.ISR) {
		return backend{name: lab.ISR}, nil
	}
	b, err := findBackend(ctx, cfg, typed)
	if b.plugin.UnfitForTopics != "" {
		return backend{}, fmt.Errorf("%s cannot carry topics: %s", b.name, cli.Printable(b.plugin.UnfitForTopics))
	}
	if b.path != "" {
		b.name += "-topics" // a section that no switch replaces
	}
	return b, err
}

// findBackend resolves a name or a path as it was typed. No shell has seen it, so quotes and ~ are handled here.
func findBackend(ctx context.Context, cfg Config, typed string) (backend, error) {
	if name := strings.ToLower(parse.Clean(typed)); slices.Contains(Backends, name) {
		return backend{name: name}, nil
	}
	path, err := parse.Path(typed)
	if err != nil {
		return backend{}, err
	}
	launch, err := cfg.Flags.OneOfSeveral(ctx, path)
	if err != nil {
		return backend{}, err
	}
	p, err := cfg.Describe(ctx, launch)
	if err != nil {
		return backend{}, err
	}
	if p.MaxMembers != 0 && p.MaxMembers < nodes {
		return backend{}, fmt.Errorf("the demo needs a backend for %d nodes, but %s supports only %d", nodes, p.Name, p.MaxMembers)
	}
	b := pluginBackend(p)
	b.launch = launch
	return b, nil
}

// copiedTo returns b with a copy of its plugin below dir, so that its author can rebuild the original while the nodes
// depend on its checksum. A plugin that starts only from its own directory stays there.
func (b backend) copiedTo(ctx context.Context, cfg Config, dir string) (backend, error) {
	if b.path == "" {
		return b, nil
	}
	copied := filepath.Join(dir, fmt.Sprintf("plugin-%.12s", b.plugin.SHA256), filepath.Base(b.path))
	if _, err := os.Stat(copied); err != nil {
		if err := copyExecutable(b.path, copied); err != nil {
			return backend{}, fmt.Errorf("copy the plugin for the nodes: %w", err)
		}
	}
	launch := b.launch
	launch.Backend = copied
	if _, err := cfg.Describe(ctx, launch); err == nil {
		b.path = copied
	}
	return b, nil
}

func copyExecutable(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(to+".tmp", content, 0o700); err != nil {
		return err
	}
	return os.Rename(to+".tmp", to)
}
