package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// SetSource makes a source the only one in every node's config file, as Node.Edit does.
func (c *Cluster) SetSource(name string, keys map[string]any) (err error) {
	for _, n := range c.Nodes() {
		err = errors.Join(err, n.Edit(func(file map[string]any) { file["mirror"] = map[string]any{"sources": map[string]any{name: keys}} }))
	}
	return err
}

// Mirror runs a subcommand of quorate mirror, and returns its output.
func (c *Cluster) Mirror(ctx context.Context, args ...string) (string, error) {
	stdout, stderr, err := c.Run(ctx, slices.Concat([]string{"mirror"}, args, []string{"--bootstrap", strings.Join(c.Bootstrap(), ",")})...)
	if err != nil {
		err = fmt.Errorf("quorate mirror %s: %w\n%s%s", strings.Join(args, " "), err, stdout, stderr)
	}
	return stdout, err
}

// AwaitMirror waits until the cluster's only mirror satisfies ok, and fails if it stops.
func (c *Cluster) AwaitMirror(ctx context.Context, what string, ok func(mirrors.Status) bool) error {
	var stopped error
	var seen string
	err := Await(ctx, what, func(ctx context.Context) (bool, string) {
		if !sleep.For(ctx, 200*time.Millisecond) { // each question costs a process
			return false, seen
		}
		var all []mirrors.Status
		out, err := c.Mirror(ctx, "status", "-o", "json")
		if err = cmp.Or(err, json.Unmarshal([]byte(out), &all)); err != nil || len(all) != 1 {
			if ctx.Err() == nil {
				seen = fmt.Sprint(len(all), " mirrors: ", err)
			}
			return false, seen
		}
		if all[0].State == mirrors.Stopped {
			stopped = fmt.Errorf("waiting for %s: %q", what, all[0].Obstacles(nil))
		}
		seen = fmt.Sprintf("%+v", all[0])
		return stopped != nil || ok(all[0]), seen
	})
	return cmp.Or(stopped, err)
}

// AwaitCopying waits until every partition of the mirrored topics has records that the mirror had not yet seen at its
// source when the call began.
func (c *Cluster) AwaitCopying(ctx context.Context, topics ...string) error {
	goals := map[string]int64{}
	return c.AwaitMirror(ctx, fmt.Sprint("new records in ", topics), func(m mirrors.Status) bool {
		found, passed := 0, true
		for _, t := range m.Topics {
			if !slices.Contains(topics, t.Name) {
				continue
			}
			found++
			for _, p := range t.Partitions {
				name := fmt.Sprint(t.Name, "-", p.Partition)
				goal, known := goals[name]
				if !known && p.SourceEnd != mirrors.Unknown {
					goals[name] = p.SourceEnd
				}
				passed = passed && known && p.End > goal
			}
		}
		return passed && found == len(topics)
	})
}
