package consensus

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node/outputfile"
)

func newExport() *cobra.Command {
	var n nodeFlags
	var file string
	cmd := &cobra.Command{
		Use:   "export --config FILE --file EXPORT",
		Short: "Write a stopped cluster's metadata to a file",
		Long: `Write a stopped cluster's metadata to a file, as "quorate consensus snapshot save" does for
a running one. "quorate consensus snapshot restore" puts it back.

Stop every node first. Then run this on a majority of the voters at the same time: it starts
their backends without the brokers, waits until they agree on what is committed, and
writes that to the file. Every node writes the same file.

The backend is the one that the node ran last, whatever consensus/backend says. A switch of
backends must have ended. Observers have nothing to export.`,
		Args: cobra.NoArgs,
	}
	n.register(cmd)
	cmd.Flags().StringVarP(&file, "file", "f", "", "the `file` to write, or - for standard output")
	cli.Must(cmd.MarkFlagRequired("file"))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := n.load(cmd)
		if err != nil {
			return err
		}
		export, messages, err := cli.OutputFile(cmd, file, outputfile.Secret)
		if err != nil {
			return err
		}
		return withExitCode(n.runner.Export(cmd.Context(), cfg, export, func(inventory string) {
			fmt.Fprintf(messages, "exported to %s: %s\n", file, inventory)
		}))
	}
	return cmd
}
