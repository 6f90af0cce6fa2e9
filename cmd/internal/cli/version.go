package cli

import (
	"fmt"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// version is set by a release build; otherwise the module version is shown.
var version = ""

// commit is set by make build, whose version says too little. A release prints only its version, which scripts compare.
var commit = ""

// NewVersion returns the version command of a build that supports the feature levels up to featureLevel.
func NewVersion(featureLevel int16) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  Arguments(0, 0),
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintf(cmd.OutOrStdout(), "quorate %s\n", Version())
			if commit != "" {
				fmt.Fprintf(cmd.OutOrStdout(), "commit: %s\nfeature level: %d\n", commit, featureLevel)
			}
		},
	}
}

// Commit returns the commit of this build, or "" if that is not known. A release has none, because its version names it.
func Commit() string {
	if commit != "" {
		return commit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	var revision, changes string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			changes = "-dirty"
		}
	}
	return revision + changes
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
