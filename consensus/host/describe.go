package host

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/quorate/quorate/consensus"
)

// Describe runs the backend's process just long enough to fetch its description and
// validate spec.Start.Options. The backend is not started and writes nothing. The error is
// an *ExitError or ctx's.
func Describe(ctx context.Context, spec Spec, log *slog.Logger) (consensus.Description, []consensus.Diagnostic, error) {
	spec, err := spec.complete()
	if err != nil {
		return consensus.Description{}, nil, specError(err)
	}
	p, err := startProcess(ctx, spec, log)
	if err != nil {
		return consensus.Description{}, nil, judge(err, -1).withLastWords()
	}
	defer p.reap()
	defer p.kill()
	d, ds, err := describe(ctx, p.conn, spec.Start.Options)
	if err != nil {
		err = fmt.Errorf("query the consensus plugin %s: %w", spec.Label, err)
		if ctx.Err() == nil && p.hasExited(exitWait) {
			return d, nil, p.failure(p.unanswered(err), true).withLastWords()
		}
		return d, nil, err
	}
	return d, ds, nil
}
