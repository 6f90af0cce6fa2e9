package plugincatalog

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/server"
	"github.com/quorate/quorate/core/node/backend"
	"github.com/quorate/quorate/core/node/configs"
)

// Flags are the flags with which every command starts a plugin. Call Register, and then Single or Read. The zero Flags
// add nothing to a launch.
type Flags struct {
	// Given is what the flags say, without the config file.
	Given Launch
	// File is the value of --config.
	File string

	args, env []string
	options   string
	cfg       configs.Config
}

// Register adds the flags to a command.
func (f *Flags) Register(cmd *cobra.Command) {
	f.RegisterSettings(cmd)
	cmd.Flags().BoolVar(&f.Given.Lines, "lines", false, "the plugin is an algorithm or a store's driver that speaks lines of JSON")
}

// RegisterSettings is Register for a command that takes only one kind of plugin, and so has no --lines.
func (f *Flags) RegisterSettings(cmd *cobra.Command) {
	set := cmd.Flags()
	set.StringArrayVar(&f.args, "args", nil, "the plugin's `arguments`, between commas or as a list, [\"a\", \"b,c\"]; may be repeated")
	set.StringArrayVar(&f.env, "env", nil, "`name=value` for the plugin's environment; may be repeated")
	set.StringVar(&f.options, "options", "", "the plugin's own settings, as `JSON`")
	set.StringVarP(&f.File, "config", "c", "", "take the plugin, its arguments, variables and options from a node's config `file`")
}

// RegisterChecksum adds --sha256, for a command that starts a single executable.
func (f *Flags) RegisterChecksum(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Given.SHA256, "sha256", "", "the SHA-256 `checksum` that the executable must have")
}

// Arguments checks a command's arguments. The first names a backend, unless --config does.
func (f *Flags) Arguments(most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if f.File != "" {
			return cli.Arguments(0, most)(cmd, args)
		}
		return cli.Arguments(1, most)(cmd, args)
	}
}

// Read parses the flags, and loads the config file.
func (f *Flags) Read(cmd *cobra.Command) (err error) {
	if f.Given.Args, err = parseArguments(cmd, f.args); err != nil {
		return cli.Usagef("--args: %w", err)
	}
	if f.Given.Env, err = parseEnvironment(f.env); err != nil {
		return cli.Usagef("--env: %w", err)
	}
	if f.Given.Options, err = parseOptions(f.options); err != nil {
		return cli.Usagef("--options is not a JSON object: %w", err)
	}
	if f.File != "" {
		f.cfg, err = server.LoadConfig(configs.Source{Path: f.File, Env: cli.SettingsEnvironment()}, cmd.ErrOrStderr())
	}
	return err
}

// Chosen returns the backend that the config file chooses, or "" without a file.
func (f *Flags) Chosen() string { return f.cfg.Consensus.Backend }

// StartTimeout returns how long the config file lets a plugin take to start, or 0 without a file.
func (f *Flags) StartTimeout() time.Duration { return f.cfg.Consensus.Supervision.StartTimeout }

// ForPlugins reports whether --args, --env or --options is given.
func (f *Flags) ForPlugins() bool { return len(f.args)+len(f.env)+len(f.options) > 0 }

// Single reads the flags of a command that starts one backend. args are the backend and further arguments for it.
func (f *Flags) Single(cmd *cobra.Command, args []string) (Launch, error) {
	if err := f.Read(cmd); err != nil {
		return Launch{}, err
	}
	backend := f.Chosen()
	if len(args) > 0 && (f.File == "" || cmd.ArgsLenAtDash() != 0) {
		backend, args = args[0], args[1:]
	}
	f.Given.Backend, f.Given.Args = backend, append(f.Given.Args, args...)
	l, err := f.fromFile(cmd.Context(), backend)
	if err != nil {
		return l, err
	}
	if f.File != "" && !l.IsBuiltIn() && l.key == "" {
		cli.Warnf(cmd, "%s has no settings for %s, and chooses no plugin", f.File, backend)
	}
	return f.override(l), nil
}

// OneOfSeveral returns a launch for a command that runs plugins beside built-in backends. Only the config file applies to
// the latter. A path that ends with ":lines" means --lines for that plugin alone.
func (f *Flags) OneOfSeveral(ctx context.Context, backend string) (Launch, error) {
	backend, lines := strings.CutSuffix(backend, ":lines")
	l, err := f.fromFile(ctx, backend)
	if err != nil || l.IsBuiltIn() {
		return l, err
	}
	l.Lines = l.Lines || lines
	return f.override(l), nil
}

// fromFile returns what the config file has for a name or a path. A path that it lacks is taken for another build of the
// plugin that it chooses.
func (f *Flags) fromFile(ctx context.Context, name string) (l Launch, err error) {
	section := name
	_, known := f.cfg.Definition(name)
	if !known {
		section, known = f.cfg.SectionWith(name)
	}
	if f.File == "" || !known && configs.IsBuiltIn(f.Chosen()) {
		return Launch{Backend: name, StartTimeout: f.StartTimeout()}, nil
	}
	section = cmp.Or(section, f.Chosen())
	l = Configured(f.cfg, section)
	l.Options, err = backend.OptionsOf(ctx, f.cfg, section)
	if !known {
		l.Backend, l.SHA256, l.lent = name, "", slices.Sorted(maps.Keys(l.Options))
	}
	return l, err
}

// override lets the flags win over the config file.
func (f *Flags) override(l Launch) Launch {
	l.Lines = l.Lines || f.Given.Lines
	l.SHA256 = cmp.Or(f.Given.SHA256, l.SHA256)
	if len(f.args)+len(f.Given.Args) > 0 {
		l.Args = f.Given.Args
	}
	env := map[string]string{}
	maps.Copy(env, l.Env)
	maps.Copy(env, f.Given.Env)
	l.Env, l.Options = env, backend.OverrideOptions(l.Options, f.Given.Options)
	return l
}
