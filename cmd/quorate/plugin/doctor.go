package plugin

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/cmd/internal/plugincatalog"
	"github.com/quorate/quorate/cmd/internal/plugindoctor"
	"github.com/quorate/quorate/consensus/host"
)

func newDoctor() *cobra.Command {
	var out output.Flag
	var flags plugincatalog.Flags
	var p plugindoctor.Plugin
	cmd := &cobra.Command{
		Use:   "doctor PATH",
		Short: "Find out step by step why a plugin does not start; exit code 1 if anything is wrong",
		Example: `  quorate plugin doctor ./my-raft
  quorate plugin doctor ./my-raft --sha256 "$(cat my-raft.sha256)" --args --verbose`,
		Args: flags.Arguments(1),
	}
	out.Register(cmd)
	flags.Register(cmd)
	flags.RegisterChecksum(cmd)
	cli.DurationVar(cmd.Flags(), &p.Timeout, "timeout", host.DefaultSupervision().StartTimeout, "how long it may take to print its handshake `line`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		launch, err := flags.Single(cmd, args)
		if err == nil {
			launch, err = asExecutable(launch, flags.File != "")
		}
		if err != nil {
			return err
		}
		p.Path, p.SHA256, p.Args, p.Env = launch.Backend, launch.SHA256, launch.Args, launch.Env
		p.Lines = launch.Lines
		p.Key, p.PathKey = launch.Keys()
		launch.SHA256 = "" // a wrong one is a finding of its own
		if !cmd.Flags().Changed("timeout") {
			p.Timeout = launch.Supervision().StartTimeout
		}
		launch.StartTimeout = max(launch.Supervision().StartTimeout, p.Timeout)
		var refusal error
		findings, err := plugindoctor.Examine(cmd.Context(), p, func(ctx context.Context) (string, error) {
			d, err := plugincatalog.Describe(ctx, launch)
			refusal = d.Refusal
			return fmt.Sprintf("%s %s, contract %s", d.Name, d.Version, d.Contract), err
		})
		if err != nil {
			return err
		}
		if refusal != nil && (flags.File != "" || len(launch.Options) > 0) {
			findings = append(findings, plugindoctor.Finding{Check: "options", Says: refusal.Error(), Fix: `correct them; "quorate plugin info" lists the settings`})
		}
		err = out.Show(cmd.OutOrStdout(), findings, func(w io.Writer) error {
			printFindings(w, findings)
			return nil
		})
		if err == nil && !plugindoctor.Healthy(findings) {
			return cli.Exit(cli.ExitFailure, nil)
		}
		return err
	}
	return cmd
}

// asExecutable returns a launch with the full path of its file. A built-in backend runs from this binary, as under a node.
// A file of that name takes precedence, unless a config file is given.
func asExecutable(l plugincatalog.Launch, configured bool) (_ plugincatalog.Launch, err error) {
	if path, missing := plugincatalog.Path(l.Backend); missing == nil && (!configured || !l.IsBuiltIn()) {
		l.Backend = path
	} else if l.IsBuiltIn() {
		l.Args, l.Lines = []string{"plugin", "serve", l.Backend}, false
		l.Backend, err = os.Executable()
	}
	return l, err
}

// printFindings prints the findings, with the remedy below each failure.
func printFindings(w io.Writer, findings []plugindoctor.Finding) {
	for _, f := range findings {
		mark := "ok  "
		if !f.OK {
			mark = "BAD "
		}
		fmt.Fprintf(w, "%s %-13s %s\n", mark, f.Check, f.Says)
		if f.Fix != "" {
			fmt.Fprintf(w, "     %-13s   → %s\n", "", f.Fix)
		}
	}
}
