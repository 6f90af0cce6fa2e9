//go:build integration

package console

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/core/ops/console"
)

// walked holds the requests of all browsers that succeeded.
var walked walk

type walk struct {
	mu       sync.Mutex
	requests []*http.Request
	partial  bool
}

// note takes an address that is relative to the console's root.
func (w *walk) note(method, address string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if u, err := url.ParseRequestURI("/" + address); err == nil {
		w.requests = append(w.requests, &http.Request{Method: method, URL: u})
	}
}

// excuse notes that a test was skipped.
func (w *walk) excuse() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partial = true
}

// checkComplete names the routes of the console that no test has used successfully.
func (w *walk) checkComplete() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	left, mux := console.Routes(), http.NewServeMux()
	for _, pattern := range left {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	for _, r := range w.requests {
		_, used := mux.Handler(r)
		left = slices.DeleteFunc(left, func(pattern string) bool { return pattern == used })
	}
	if len(left) > 0 && !w.partial {
		return fmt.Errorf("FAIL: no test walks these routes of the console:\n  %s", strings.Join(left, "\n  "))
	}
	return nil
}
