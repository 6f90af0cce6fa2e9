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
	p, err := startProcess(ctx, spec, log, limitCalls(spec.Supervision))
	if err != nil {
		return consensus.Description{}, nil, judge(err, -1).withLastWords()
	}
	defer p.reap()
	defer p.Kill()
	d, ds, err := describe(ctx, p.conn, spec.Start.Options)
	if err == nil {
		return d, ds, nil
	}
	err = fmt.Errorf("query the consensus plugin %s: %w", spec.plugin(), err)
	if ctx.Err() != nil {
		return d, nil, err
	}
	exited := p.HasExited(exitWait)
	if exited {
		err = p.unanswered(err)
	}
	return d, nil, p.failure(err, exited).withLastWords()
}
