package verifiableload

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

var errSilent = errors.New("no answer")

// timeline returns a cluster that gives one answer in each second, and the last one from then on. "?" is no answer.
func timeline(answers ...string) func(context.Context) (string, error) {
	began := time.Now()
	return func(ctx context.Context) (string, error) {
		if why := answers[min(len(answers)-1, int(time.Since(began).Seconds()))]; why != "?" && ctx.Err() == nil {
			return why, nil
		}
		return "", errSilent
	}
}

func TestAwait(t *testing.T) {
	for _, tt := range []struct {
		name    string
		answers []string
		took    time.Duration
		want    string
	}{
		{"joins", []string{"?", "joining", ""}, 2 * time.Second, "<nil>"},
		{"never joins", []string{"?", "no port"}, 5 * time.Second, "topic orders did not move to etcd-raft in time: no port"},
		{"never answers", []string{"?"}, 5 * time.Second, "ask how topic orders is replicated: no answer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			began := time.Now()
			err := Replication{Topic: "orders", Mechanism: "etcd-raft"}.await(ctx, timeline(tt.answers...))
			if took := time.Since(began); fmt.Sprint(err) != tt.want || took != tt.took {
				t.Errorf("%s: got %v after %v, want %s after %v", tt.name, err, took, tt.want, tt.took)
			}
		})
	}
}

func TestWatch(t *testing.T) {
	for _, tt := range []struct {
		name    string
		answers []string
		want    string
	}{
		{"stays", []string{""}, ""},
		{"a broker is silent", []string{"", "?", ""}, ""},
		{"leaves and returns", []string{"", "away", "joining", ""}, "away"},
		{"leaves after the last poll", []string{"", "", "", "", "away"}, "away"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := timeline(tt.answers...)
			time.Sleep(time.Millisecond) // polls do not coincide with the end
			got, err := watch(t.Context(), cluster, func() error { return sleep.OrError(t.Context(), 4*time.Second-time.Millisecond) })
			if got != tt.want || err != nil {
				t.Errorf("%s: got %q, %v, want %q", tt.name, got, err, tt.want)
			}
		})
	}
}
