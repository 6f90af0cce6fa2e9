package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// renewTimeout leaves a request the time to use the old keys, if their service hangs.
	renewTimeout = 3 * time.Second
	renewPause   = 30 * time.Second
)

// renewed provides temporary keys. Its source renews them early, so they stay in use while that fails. The library
// serializes the calls.
type renewed struct {
	source  credentials.Provider
	service string // for errors
	keys    credentials.Value
	failed  time.Time
}

func (r *renewed) valid() bool { return time.Now().Before(r.keys.Expiration) }

func (r *renewed) IsExpired() bool {
	return !r.valid() || r.source.IsExpired() && time.Since(r.failed) > renewPause
}

func (r *renewed) Retrieve() (credentials.Value, error) {
	return r.RetrieveWithCredContext(&credentials.CredContext{})
}

func (r *renewed) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	if r.valid() {
		ctx, cancel := context.WithTimeout(cmp.Or(cc.Context, context.Background()), renewTimeout)
		defer cancel()
		cc = &credentials.CredContext{Client: cc.Client, Endpoint: cc.Endpoint, Context: ctx}
	}
	keys, err := r.source.RetrieveWithCredContext(cc)
	switch {
	case err == nil:
		r.keys = keys
	case r.valid():
		r.failed = time.Now()
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // must not look like a short object
		return keys, fmt.Errorf("get keys from %s: it answered with neither keys nor a reason", r.service)
	default:
		return keys, fmt.Errorf("get keys from %s: %w", r.service, err)
	}
	return r.keys, nil
}
