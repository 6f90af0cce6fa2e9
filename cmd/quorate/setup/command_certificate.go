package setup

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
)

// NewCertificate returns `quorate certificate`.
func NewCertificate() *cobra.Command {
	var authority string
	issue := func(files func(*Authority, []string) (Files, error)) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error {
			ca, err := ReadAuthority(authority)
			if err != nil {
				return cli.Usagef("--authority must be the directory \"authority\" that quorate init wrote: %w", err)
			}
			issued, err := files(ca, args[1:])
			if err != nil {
				return cli.Usagef("%w", err)
			}
			if err := issued.Write(args[0]); err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "wrote %s to %s\n", strings.Join(issued.Names(), ", "), args[0])
			return err
		}
	}
	cmd := cli.Parent(&cobra.Command{Use: "certificate", Short: "Issue certificates from the authority that quorate init created"}, &cobra.Command{
		Use:     "node DIR HOST...",
		Short:   "Write a node's certificate, for all of its names, to a new directory",
		Example: "  quorate certificate node renewed kafka1 --authority secure/authority",
		Args:    cli.Arguments(2, -1),
		RunE:    issue(func(ca *Authority, args []string) (Files, error) { return ca.Node(splitHosts(args)...) }),
	}, &cobra.Command{
		Use:     "client DIR NAME",
		Short:   "Write a certificate for the principal User:CN=NAME to a new directory",
		Example: "  quorate certificate client billing-tls billing --authority secure/authority",
		Args:    cli.Arguments(2, 2),
		RunE:    issue(func(ca *Authority, args []string) (Files, error) { return ca.Client(args[0]) }),
	})
	cmd.PersistentFlags().StringVar(&authority, "authority", "authority", "`directory` with the signing keys")
	return cmd
}
