package cli

import (
	"cmp"
	"fmt"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// version is set by a release build; otherwise the module version is shown.
var version = ""

// commit is set by the Makefile; otherwise the revision that the go command has recorded is shown, if any.
var commit = ""

// NewVersion returns the version command of a build that supports the feature levels up to featureLevel.
func NewVersion(featureLevel int16) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version, the commit and the highest feature level",
		Args:  Arguments(0, 0),
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintf(cmd.OutOrStdout(), "quorate %s\ncommit: %s\nfeature level: %d\n", Version(), buildCommit(), featureLevel)
		},
	}
}

func buildCommit() string {
	var revision, suffix string
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				revision = s.Value
			case s.Key == "vcs.modified" && s.Value == "true":
				suffix = "-dirty"
			}
		}
	}
	return cmp.Or(commit, revision+suffix, "unknown")
}

// Version returns the version of this build.
func Version() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
