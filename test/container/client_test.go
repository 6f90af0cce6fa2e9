//go:build integration && linux

package container

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// client runs a quorate command somewhere.
type client func(args ...string) (string, error)

// with returns a client that adds flags.
func (c client) with(flags ...string) client {
	return func(args ...string) (string, error) { return c(slices.Concat(args, flags)...) }
}

// onHost returns a client on the network's host, which reaches containers through their published ports.
func (w *network) onHost(t *testing.T, bootstrap string) client {
	program := filepath.Join(theImage(t).root, "usr/bin/quorate")
	return func(args ...string) (string, error) {
		cmd := exec.Command(program, args...)
		cmd.Env = []string{"QUORATE_BOOTSTRAP=" + bootstrap}
		return w.host.output(cmd)
	}
}

// inContainer returns a client that runs the image with each command as its arguments.
func (w *network) inContainer(t *testing.T, bootstrap string) client {
	return func(args ...string) (string, error) {
		c := w.container(t, "client")
		c.args, c.env = args, []string{"QUORATE_BOOTSTRAP=" + bootstrap}
		c.start()
		defer w.detach(t, c.address)
		if code := c.wait(); code != 0 {
			return "", fmt.Errorf("quorate %s: exit code %d: %s", strings.Join(args, " "), code, c.log())
		}
		return c.log(), nil
	}
}

func (c client) must(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c(args...)
	must.NoError(t, err)
	return out
}

// roundTrip creates a topic with a partition and a replica for each node. Each client writes to every partition, and
// must read all records.
func roundTrip(t *testing.T, nodes int, clients ...client) (records []string) {
	t.Helper()
	eventually(t, "all brokers", func() error {
		_, err := clients[0]("topic", "create", "orders", "--partitions", fmt.Sprint(nodes), "--replicas", fmt.Sprint(nodes))
		if err != nil && strings.Contains(err.Error(), "already exists") { // after an attempt that timed out
			return nil
		}
		return err
	})
	for i, c := range clients {
		for partition := range nodes {
			records = append(records, fmt.Sprintf("%d-%d", i, partition))
			c.must(t, "produce", "orders", records[len(records)-1], "--partition", fmt.Sprint(partition))
		}
	}
	for _, c := range clients {
		wantRecords(t, c, records)
	}
	return records
}

func wantRecords(t *testing.T, c client, want []string) {
	t.Helper()
	got := strings.Fields(c.must(t, "consume", "orders", "-o", "start", "-e"))
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("consumed %q, want %q", got, want)
	}
}

func wantLoginRequired(t *testing.T, anonymous client) {
	t.Helper()
	if out, err := anonymous("topic", "list"); err == nil || !strings.Contains(err.Error(), "--user") {
		t.Errorf("a client without a login got %q, %v", out, err)
	}
}

func awaitHealthyCluster(t *testing.T, c client) {
	t.Helper()
	c.must(t, "cluster", "health", "--wait", "--timeout", "5m")
}

// awaitBackend waits until a backend keeps the metadata, and no switch is under way.
func awaitBackend(t *testing.T, c client, backend string) {
	t.Helper()
	eventually(t, "the backend "+backend, func() error {
		out, err := c("consensus", "status")
		other := backends[1-slices.Index(backends, backend)]
		if err == nil && (!strings.Contains(out, backend) || strings.Contains(out, other)) {
			return fmt.Errorf("the status is:\n%s", out)
		}
		return err
	})
}

// get requests a URL with an IP address from the network's host. Like a kubelet, it accepts any certificate.
func (w *network) get(url string, change ...func(*http.Request)) (string, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	for _, f := range change {
		f(req)
	}
	transport := &http.Transport{DialContext: w.host.dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, resp.Status, body)
	}
	return string(body), err
}

// wantConsole expects the console to list the topic of roundTrip, for a browser that knows the node by a name.
func wantConsole(t *testing.T, w *network, address, name string) {
	t.Helper()
	page, err := w.get("http://"+address+"/topics", func(r *http.Request) { r.Host = name + ":9644" })
	must.NoError(t, err)
	wantIn(t, "the console", page, "orders")
}
