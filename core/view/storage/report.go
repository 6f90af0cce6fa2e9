package storage

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Describe returns a broker's Report.
const Describe Call[struct{}, Report] = "describe"

// reportPatience is how long Ask waits for the brokers, whose disks may hang.
const reportPatience = 3 * time.Second

// Report is what one broker contributes to the cluster's health.
type Report struct {
	Broker int32 `json:"broker"`
	// Error says why the report is incomplete.
	Error string `json:"error,omitempty"`

	Aside   AsideSummary  `json:"aside"`
	Damage  DamageSummary `json:"damage"`
	Tiering Tiering       `json:"tiering,omitzero"`
	Space   Space         `json:"space,omitzero"`
	// Stopped lists the stopped logs that the broker knows of, which need not be its own.
	Stopped []StoppedLog `json:"stopped_logs,omitempty"`
	// DeadLetters lists those that the broker cannot write.
	DeadLetters []BlockedLetters `json:"blocked_dead_letters,omitempty"`
	// Forgotten lists the transactions that the broker has aborted in the last hour, oldest first.
	Forgotten []ForgottenTransaction `json:"forgotten_transactions,omitempty"`
	// Future lists at most MaxRanges of the partitions that the broker leads, of topics that the client may describe.
	Future []FutureTimestamp `json:"future_timestamps,omitempty"`
}

// Ask returns the brokers' reports in the given order. It leaves out the brokers that do not offer the call, and
// all if the client may not describe the cluster.
func Ask(ctx context.Context, brokers []int32, dial func(id int) kmsg.Requestor) (reports []Report) {
	ctx, cancel := context.WithTimeout(ctx, reportPatience)
	defer cancel()
	all, errs := make([]Report, len(brokers)), make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, id := range brokers {
		wg.Go(func() { all[i], errs[i] = Describe.Do(ctx, dial(int(id)), struct{}{}) })
	}
	wg.Wait()
	for i, err := range errs {
		switch {
		case err == nil:
			reports = append(reports, all[i])
		case !errors.Is(err, ErrUnsupported) && !errors.Is(err, kerr.ClusterAuthorizationFailed):
			reports = append(reports, Report{Broker: brokers[i], Error: err.Error()})
		}
	}
	return reports
}
