package quota

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
)

func newSet(conn *kafka.Connection) *cobra.Command {
	return changeCommand(conn, "set the quotas of %s\n", quotaSettings, &cobra.Command{
		Use:   "set QUOTA=RATE...",
		Short: "Set quotas of a user, a client id or both",
		Long: `Set producer_byte_rate, consumer_byte_rate, request_percentage or controller_mutation_rate.
Byte rates may have a unit, such as 500KB or 10MiB. Other quotas of the entity are kept.`,
		Example: `  quorate quota set --user alice producer_byte_rate=1MB consumer_byte_rate=2MB
  quorate quota set --default-client-id request_percentage=50`,
		Args: cli.Arguments(1, -1),
	})
}

// quotaSettings also accepts commas between settings, as kafka-configs.sh writes them.
func quotaSettings(args []string) (ops []quotaOp, err error) {
	for setting := range strings.SplitSeq(strings.Join(args, ","), ",") {
		name, value, ok := strings.Cut(setting, "=")
		if !ok {
			return nil, fmt.Errorf("%q is not QUOTA=RATE (example: producer_byte_rate=1MB)", setting)
		}
		kind, err := quotaKind(name)
		if err != nil {
			return nil, err
		}
		rate, err := kind.ParseRate(value)
		if err != nil {
			return nil, err
		}
		ops = append(ops, quotaOp{Key: kind.String(), Value: rate})
	}
	return ops, nil
}
