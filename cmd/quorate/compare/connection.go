package compare

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

// localFlags shape the clusters that a run starts itself.
var localFlags = []string{"all", "full", "rtt", "far", "args", "env", "options", "config", "lines"}

// connectionFlags move a run to an existing cluster.
type connectionFlags struct {
	connection kafka.Connection
	holder     cobra.Command // keeps the flags from the subcommands, which only read files
}

func (c *connectionFlags) register(cmd *cobra.Command) {
	c.connection.Register(&c.holder)
	cmd.Flags().AddFlagSet(c.holder.PersistentFlags())
}

// read sets cfg.Connection if the command line names a cluster. The environment alone never does: a variable that was
// exported for other commands must not put a production cluster under full load.
func (c *connectionFlags) read(cmd *cobra.Command, cfg *Config) error {
	var typed []*pflag.Flag
	c.holder.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			typed = append(typed, f)
		}
	})
	if len(typed) == 0 {
		return nil
	}
	flags := cmd.Flags()
	if !flags.Changed("bootstrap") && !flags.Changed("profile") {
		return cli.Usagef("--%s is for an existing cluster; name that with --bootstrap or --profile", typed[0].Name)
	}
	if at := slices.IndexFunc(localFlags, flags.Changed); at >= 0 {
		return cli.Usagef("--%s is for the clusters that compare starts itself; leave it out on an existing cluster", localFlags[at])
	}
	others := slices.ContainsFunc(cfg.Only, func(name string) bool { return Questions[name] != records })
	if others || slices.Contains(cfg.Skip, shortName(records)) {
		return cli.Usagef("an existing cluster can answer only the question records, because the others need faults or the nodes' processes; leave out --only and --skip")
	}
	for _, f := range typed {
		cfg.connectionWords = append(cfg.connectionWords, wordsOf(f)...)
	}
	cfg.Connection = &c.connection
	return c.holder.PersistentPreRunE(cmd, nil) // applies the profile
}

// wordsOf returns the words that repeat a flag in a shell. No connection flag has a secret as its value.
func wordsOf(f *pflag.Flag) []string {
	value := f.Value.String()
	if list, ok := f.Value.(pflag.SliceValue); ok {
		value = strings.Join(list.GetSlice(), ",")
	}
	switch {
	case f.NoOptDefVal == "":
		return []string{"--" + f.Name, cli.ShellWord(value)}
	case value == f.NoOptDefVal:
		return []string{"--" + f.Name}
	default:
		return []string{"--" + f.Name + "=" + value}
	}
}
