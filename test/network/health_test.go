//go:build integration && linux

package network

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
)

// awaitNotReady waits for a refusal. A probe that merely times out does not count.
func (s *scene) awaitNotReady(ctx context.Context, id int) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.cluster.Node(id).Admin+"/readyz", http.NoBody)
	if err != nil {
		return err
	}
	return lab.Await(ctx, fmt.Sprintf("node %d to fail /readyz", id), func(context.Context) (bool, string) {
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusServiceUnavailable, resp.Status
	})
}

// report is the output of cluster health, as a script reads it.
type report struct {
	Healthy bool
	Causes  []struct {
		Kind, Address string
		Node          int
		From          []int
	}
}

// healthPause keeps the command from taking the nodes' CPU time.
const healthPause = 500 * time.Millisecond

func (s *scene) awaitHealth(ctx context.Context, what string, ok func(report) bool) error {
	var seen string
	return lab.Await(ctx, "cluster health to show "+what, func(ctx context.Context) (bool, string) {
		out, errs, err := s.cluster.Run(ctx, "cluster", "health", "-o", "json", "--bootstrap", strings.Join(s.brokers, ","))
		var r report
		if json.Unmarshal([]byte(out), &r) == nil && ok(r) {
			return true, ""
		}
		if sleep.For(ctx, healthPause) { // the last report says more than the timeout
			seen = fmt.Sprint(strings.Join(strings.Fields(out), " "), errs, err)
		}
		return false, seen
	})
}

// awaitCause waits until the first cause is the fault.
func (s *scene) awaitCause(ctx context.Context, kind Kind, roles Roles) error {
	return s.awaitHealth(ctx, fmt.Sprintf("%s at node %d", kind, roles.Victim), func(r report) bool {
		if len(r.Causes) == 0 {
			return false
		}
		switch c := r.Causes[0]; kind {
		case Link:
			ends := append([]int{c.Node}, c.From...)
			return c.Kind == "link" && len(ends) == 2 && slices.Contains(ends, roles.Victim) && slices.Contains(ends, roles.Peer)
		case Port:
			return c.Kind == "port" && c.Node == roles.Victim && c.Address == s.cluster.Node(roles.Victim).Broker
		case CutOff, Deaf, Mute:
			return c.Kind == "isolated" && c.Node == roles.Victim
		case BrokerSyncs, Syncs:
			return c.Kind == "disk" && c.Node == roles.Victim
		default:
			return c.Node == roles.Victim
		}
	})
}
