package health

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/core/humanize"
)

// forgottenTransactions names each broker's latest abort. It only warns, because consumers are no longer held up.
func forgottenTransactions(f Facts) (problems []string) {
	for _, r := range f.Storage {
		if len(r.Forgotten) == 0 {
			continue
		}
		last := r.Forgotten[len(r.Forgotten)-1]
		what := "a transaction in a topic that you may not describe"
		if last.Topic != "" {
			what = fmt.Sprintf("the transaction of producer %d in %s-%d from offset %d", last.ProducerID, last.Topic, last.Partition, last.FirstOffset)
		}
		others := ""
		if n := len(r.Forgotten) - 1; n > 0 {
			others = fmt.Sprintf(" (its log names %s)", humanize.Plural(n, "earlier one"))
		}
		problems = append(problems, fmt.Sprintf("broker %d aborted %s at %s, because its coordinator had forgotten it%s; see docs/operations/transactions.md",
			r.Broker, what, last.Aborted.Format(time.RFC3339), others))
	}
	return problems
}
