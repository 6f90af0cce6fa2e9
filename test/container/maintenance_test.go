//go:build integration && linux

package container

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/must"
)

// end stops a pod without its wait for health. The pod may be idle, or have exited.
func (p *pods) end(index int) {
	c := p.all[index]
	if c == nil {
		return
	}
	_, _ = output(c.runc("kill", c.id, c.image.config.StopSignal)) // wait fails if it has not worked
	c.wait()
	p.network.detach(p.t, c.address)
	p.all[index] = nil
}

// loseVolumes stops some pods, which get new volumes at their next start.
func (p *pods) loseVolumes(indexes ...int) {
	for _, i := range indexes {
		delete(p.volumes, p.all[i].names[0])
		p.end(i)
	}
}

// replaceAll deletes every pod at once, and waits until their successors are ready, or idle.
func (p *pods) replaceAll() {
	for i := range p.all {
		p.end(i)
	}
	for i := range p.all {
		p.all[i] = p.start(i)
	}
	for _, c := range p.all {
		if c.entrypoint == nil {
			p.awaitReady(c)
			continue
		}
		eventually(p.t, "an idle pod", func() error {
			c.mustRun()
			_, err := c.quorate("version")
			return err
		})
	}
}

// startWaiting starts some pods, each of which must give a reason for not starting its node.
func (p *pods) startWaiting(reason string, indexes ...int) {
	for _, i := range indexes {
		p.all[i] = p.start(i)
	}
	for _, i := range indexes {
		eventually(p.t, reason, func() error {
			if log := p.all[i].log(); !strings.Contains(log, reason) {
				return errors.New(log)
			}
			return nil
		})
	}
}

//test:dist
func TestChartAfterLostVolumes(t *testing.T) {
	p := newPods(t)
	t.Parallel()
	p.upgrade("{}")
	records := roundTrip(t, 3, p.all[0].quorate)
	backup := client(p.all[0].quorate).must(t, "consensus", "snapshot", "save", "-")
	config := func(c *container) string { return fmt.Sprintf("/etc/quorate/nodes/%s.yaml", c.names[0]) }

	p.loseVolumes(1, 2)
	p.end(0)
	p.startWaiting("an absent founder may have the cluster", 1, 2)
	p.upgrade("maintenance: true")
	p.replaceAll()
	client(p.all[0].quorate).must(t, "consensus", "recover", "--config", config(p.all[0]), "--yes", "--i-understand-that-data-may-be-lost")
	p.upgrade("rejoin: [2, 3]")
	p.replaceAll()
	awaitHealthyCluster(t, p.all[0].quorate)
	wantRecords(t, p.all[2].quorate, records)

	if replaced := p.upgrade("founded: true"); replaced > 0 {
		t.Errorf("founded has replaced %d pods", replaced)
	}
	p.loseVolumes(0, 1, 2)
	p.startWaiting("has been founded before", 0, 1, 2)
	p.upgrade("maintenance: true")
	p.replaceAll()
	var restores errgroup.Group
	for _, c := range p.all {
		restores.Go(func() error {
			cmd := c.runc("exec", c.id, "quorate", "consensus", "snapshot", "restore", "--config", config(c), "--file", "-")
			cmd.Stdin = strings.NewReader(backup)
			_, err := output(cmd)
			return err
		})
	}
	must.NoError(t, restores.Wait())
	p.upgrade("founded: true")
	p.replaceAll()
	wantIn(t, "the restored topics", client(p.all[0].quorate).must(t, "topic", "list"), "orders")
}

// Follows docs/operations/lost-backend.md, after every pod has lost its backend's logs.
//
//test:dist
func TestChartLeavesABackend(t *testing.T) {
	p := newPods(t)
	t.Parallel()
	values := map[string]string{"backend": "hashicorp-raft"}
	upgrade := func() {
		var file strings.Builder
		for name, value := range values {
			fmt.Fprintf(&file, "%s: %s\n", name, value)
		}
		p.upgrade(file.String())
	}
	upgrade()
	records := roundTrip(t, 3, p.all[0].quorate)
	for i, c := range p.all {
		p.end(i)
		logs, err := filepath.Glob(filepath.Join(p.volumes[c.names[0]], "consensus"))
		if len(logs) != 1 {
			t.Fatalf("the volume of pod %d has the logs %q (%v)", i, logs, err)
		}
		must.NoError(t, os.RemoveAll(logs[0]))
	}
	p.startWaiting("docs/operations/lost-backend.md", 0, 1, 2)

	blocks := scripts(t, "docs/operations/lost-backend.md")
	inEveryPod := regexp.MustCompile(`^for n in 0 1 2; do kubectl exec quorate-\$n -- (.*) & done; wait$`)
	for line := range strings.Lines(blocks[len(blocks)-1]) {
		line = strings.TrimSpace(line)
		set, isUpgrade := strings.CutPrefix(line, "helm upgrade quorate configs/helm/quorate --reuse-values --set ")
		switch loop := inEveryPod.FindStringSubmatch(line); {
		case isUpgrade:
			for pair := range strings.SplitSeq(set, ",") {
				name, value, _ := strings.Cut(pair, "=")
				values[name] = value
			}
			upgrade()
		case strings.HasPrefix(line, "kubectl delete pod"):
			p.replaceAll()
		case loop != nil:
			var commands errgroup.Group
			for _, c := range p.all {
				commands.Go(func() error {
					_, err := c.exec(strings.Fields(strings.ReplaceAll(loop[1], "quorate-$n", c.names[0]))...)
					return err
				})
			}
			must.NoError(t, commands.Wait())
		case strings.HasPrefix(line, "kubectl wait"), strings.HasPrefix(line, "kubectl rollout status"): // replaceAll has waited
		default:
			t.Fatalf("this test cannot follow %q", line)
		}
	}
	awaitHealthyCluster(t, p.all[0].quorate)
	awaitBackend(t, p.all[0].quorate, "etcd-raft")
	wantRecords(t, p.all[2].quorate, records)
}

//test:dist
func TestChartKnowsThatItIsFounded(t *testing.T) {
	need(t, "the chart", "helm")
	t.Parallel()
	for flags, want := range map[string]bool{
		"": false, "--set founded=true": true, "--is-upgrade": true, "--is-upgrade --set founded=false": false,
		"--set maintenance=true,maintenanceImage=busybox": true,
	} {
		files := ofKind(rendered(t, "skipChecks: [hook]", strings.Fields(flags)...), "ConfigMap")[0].Data
		if got := files["founded"] != ""; got != want {
			t.Errorf("%q: founded is %t, want %t", flags, got, want)
		}
	}
}
