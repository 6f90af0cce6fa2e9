package adminhttp

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

// oneHangs is a network in which the node called hung never answers.
type oneHangs struct{}

func (oneHangs) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Hostname() == "hung" {
		<-req.Context().Done()
		return nil, context.Cause(req.Context())
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func TestAHungNodeDoesNotHoldUpTheStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr strings.Builder
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetErr(&stderr)
		n := &Nodes{cmd: cmd, addresses: []string{"hung:1", "well:1"}, timeout: time.Hour, transport: oneHangs{}}
		began := time.Now()
		statuses, _, err := n.Statuses(cmd, true)
		if err != nil || len(statuses) != 1 || time.Since(began) != stragglerWait || !strings.Contains(stderr.String(), "hung:1: timed out") {
			t.Errorf("got %d answers and %v after %v: %s", len(statuses), err, time.Since(began), &stderr)
		}
	})
}
