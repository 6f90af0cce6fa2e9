package httpserver

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// readiness answers /readyz. All checks run concurrently; a check that does not return in time fails.
type readiness struct {
	checks  []Check
	timeout time.Duration
}

// ServeHTTP writes "[+] name ok" or "[-] name: why" for each check, in order.
func (r readiness) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	ctx, cancel := context.WithTimeout(req.Context(), r.timeout)
	defer cancel()
	r.checks = slices.DeleteFunc(slices.Clone(r.checks), func(c Check) bool { return c.OnRequest && !req.URL.Query().Has(c.Name) })
	status, text := http.StatusOK, new(strings.Builder)
	for i, err := range r.run(ctx) {
		if err == nil {
			fmt.Fprintf(text, "[+] %s ok\n", r.checks[i].Name)
			continue
		}
		status = http.StatusServiceUnavailable
		fmt.Fprintf(text, "[-] %s: %s\n", r.checks[i].Name, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	if status == http.StatusOK {
		text.WriteString("ready\n")
	} else {
		text.WriteString("not ready\n")
	}
	say(w, status, text.String())
}

// run returns the result of each check.
func (r readiness) run(ctx context.Context) []error {
	results := make([]error, len(r.checks))
	var wg sync.WaitGroup
	for i, c := range r.checks {
		wg.Go(func() { results[i] = c.Func(ctx) })
	}
	wg.Wait()
	return results
}
