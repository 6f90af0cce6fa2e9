package httpserver

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
)

// startup is the state of a node that has no broker yet.
type startup struct{ what atomic.Pointer[string] }

// check is the only readiness check during startup. It fails until startup is over.
func (s *startup) check(context.Context) error { return errors.New(*s.what.Load()) }

// refuse answers requests that need the metadata log, which is not open yet.
func (s *startup) refuse(w http.ResponseWriter, _ *http.Request) {
	_ = answerJSON(w, http.StatusServiceUnavailable, ConsensusError{Message: "this node is starting: " + *s.what.Load(), Code: "unavailable"}) // encoding text cannot fail
}
