package plugincatalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/consensus/host"
	"github.com/quorate/quorate/core/node/configs"
)

// Launch is how a command starts a backend: all that the backend's section in a config file can say about that.
type Launch struct {
	Backend string // a built-in name, or the path of an executable
	SHA256  string // empty: not checked
	Lines   bool   // it speaks lines of JSON
	Args    []string
	Env     map[string]string
	// Options may hold secrets. ShownOptions masks them.
	Options map[string]any
	// StartTimeout is consensus/supervision/start_timeout; 0: the default.
	StartTimeout time.Duration

	key, pathKey string   // of the section that it comes from, if any
	lent         []string // the options that come from the section of another executable
}

// Configured returns the launch of a backend that a configuration defines, without its options.
func Configured(cfg configs.Config, name string) Launch {
	if configs.IsBuiltIn(name) {
		return Launch{Backend: name}
	}
	b, _ := cfg.Definition(name)
	x := b.External
	if !configs.IsPluginPath(x.Path) { // the file may be named like a built-in backend
		x.Path = "./" + x.Path
	}
	return Launch{
		Backend: x.Path, SHA256: x.SHA256, Lines: x.Lines, Args: x.Args, Env: x.Env, StartTimeout: cfg.Consensus.Supervision.StartTimeout,
		key: configs.ExternalKey(name), pathKey: cfg.PathKey(name),
	}
}

// Keys returns the settings that hold the launch and its path. They are empty unless it comes from a config file.
func (l Launch) Keys() (section, path string) { return l.key, l.pathKey }

// IsBuiltIn reports whether the backend is part of this binary.
func (l Launch) IsBuiltIn() bool { return server.Backends[l.Backend] != nil }

// ShownOptions returns the options without the secrets of p. It also hides those of another executable that p does not
// declare, because they may be that one's secrets.
func (l Launch) ShownOptions(p Plugin) map[string]any {
	shown := p.Secrets.Mask(l.Options)
	for name := range shown {
		declares := func(s Setting) bool {
			return s.Name == name || s.Name == strings.TrimSuffix(name, host.SecretFileSuffix)
		}
		if slices.Contains(l.lent, name) && !slices.ContainsFunc(p.Settings, declares) {
			shown[name] = host.Hidden
		}
	}
	return shown
}

// Supervision returns how the backend's process is supervised.
func (l Launch) Supervision() host.Supervision {
	s := host.DefaultSupervision()
	s.StartTimeout = cmp.Or(l.StartTimeout, s.StartTimeout)
	return s
}

// Spec returns the launch for package host. The caller adds the directories.
func (l Launch) Spec() (spec host.Spec, err error) {
	spec = host.Spec{Name: l.Backend, Env: l.Env, Supervision: l.Supervision()}
	if len(l.Options) > 0 {
		if spec.Start.Options, err = json.Marshal(l.Options); err != nil {
			return spec, fmt.Errorf("the options of %s: %w", l.Backend, err)
		}
	}
	if !l.IsBuiltIn() {
		spec.Name, spec.SHA256, spec.Args, spec.Key, spec.PathKey = host.External, l.SHA256, l.Args, l.key, l.pathKey
		spec.Lines = l.Lines
		spec.Path, err = Path(l.Backend)
	}
	return spec, err
}
