//go:build integration

package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

// The ports that quorate init assigns to the first node.
const clientPort, adminPort, clusterPort, pluginPort = 9092, 9644, 7001, 7101

// manualCluster is the cluster described in docs/security.md.
type manualCluster struct {
	dir, host string
	output    string // of the page's commands, each after bash's trace of it
}

func (d manualCluster) address(port int) string { return fmt.Sprintf("%s:%d", d.host, port) }

// followManual runs the page's shell blocks. A random loopback address replaces 127.0.0.1, so
// that the standard ports are free.
func followManual(t *testing.T, backend string) manualCluster {
	d := manualCluster{dir: t.TempDir(), host: fmt.Sprintf("127.%d.%d.1", 1+rand.N(250), rand.N(250))}
	for _, port := range []int{clientPort, adminPort, clusterPort, pluginPort} {
		for node := range 3 {
			l, err := net.Listen("tcp", d.address(port+node))
			must.NoError(t, err)
			l.Close()
		}
	}
	var steps strings.Builder
	for _, line := range examples.InPage("docs/security.md", read(t, "../../docs/security.md")) {
		if line.Section != securing {
			steps.WriteString(strings.ReplaceAll(line.Text, "127.0.0.1", d.host) + "\n")
		}
	}
	must.NoError(t, os.Symlink(binary, filepath.Join(d.dir, "quorate")))
	shell := exec.CommandContext(t.Context(), "bash", "-exc", "umask 022; trap 'kill $(jobs -p); wait' EXIT\n"+steps.String()+"echo finished; exec >&- 2>&-; read")
	shell.Env = append(os.Environ(), "PATH="+d.dir+":"+os.Getenv("PATH"), "QUORATE_CONSENSUS__BACKEND="+backend, "QUORATE_KAFKA__BROKER_SESSION_TIMEOUT_MS=9000")
	_, err := shell.StdinPipe() // closed when this process exits, which stops the shell and the cluster
	must.NoError(t, err)
	output, err := shell.StdoutPipe()
	must.NoError(t, err)
	shell.Dir, shell.Stderr = d.dir, shell.Stdout
	shell.Cancel = func() error { return shell.Process.Signal(syscall.SIGTERM) }
	must.NoError(t, shell.Start())
	t.Cleanup(func() { shell.Wait() })
	out, err := io.ReadAll(output)
	if err != nil || !strings.Contains(string(out), "\nhello\n") || !strings.Contains(string(out), "\nfinished\n") {
		t.Fatalf("%v\n%s\n%s", err, out, read(t, d.dir+"/node-1.log"))
	}
	d.output = string(out)
	return d
}

// checkEffects looks at the commands whose results the checks of the ports do not use.
func (d manualCluster) checkEffects(t *testing.T) {
	for _, user := range []string{"shop", "prometheus"} {
		info, err := os.Stat(filepath.Join(d.dir, user+".password"))
		must.NoError(t, err)
		if info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the mode %v, want it private", info.Name(), info.Mode())
		}
	}
	if got := len(regexp.MustCompile(`(?m)^ +1 +1 .* running `).FindAllString(d.output, -1)); got != 2 {
		t.Errorf("consensus status showed node 1 %d times, want once as a user and once as a node:\n%s", got, d.output)
	}
	profile := d.dir + "/secure/admin/profile.yaml"
	if got := run(t, "", binary, "group", "list", "--profile", profile); !strings.Contains(got, "\nshop ") {
		t.Errorf("the group shop does not exist:\n%s", got)
	}
	renewed, err := tls.LoadX509KeyPair(d.dir+"/renewed/node.pem", d.dir+"/renewed/node.key")
	must.NoError(t, err)
	authority := trusting(t, d.dir+"/production/node-1/ca.pem").RootCAs
	if _, err := renewed.Leaf.Verify(x509.VerifyOptions{DNSName: "kafka1", Roots: authority}); err != nil {
		t.Errorf("the renewed certificate: %v", err)
	}
}

func TestManual(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			d := followManual(t, backend)
			d.checkEffects(t)
			d.checkScraper(t)
			d.checkNameWithColon(t)
			for node := range 3 {
				d.checkClientPort(t, d.address(clientPort+node))
				d.checkAdminPort(t, d.address(adminPort+node))
				d.checkNodePort(t, d.address(clusterPort+node))
				d.checkNodePort(t, d.address(pluginPort+node))
			}
			for _, port := range []int{adminPort, clusterPort, pluginPort} {
				d.checkAlert(t, d.address(port))
			}
		})
	}
}

func (d manualCluster) anonymous(t *testing.T) *tls.Config {
	cfg := trusting(t, d.dir+"/secure/admin/ca.pem")
	cfg.ServerName = d.host
	return cfg
}

// askMetadata sends a request, with TLS unless cfg is nil, and returns the error that ended
// the connection.
func askMetadata(t *testing.T, address string, cfg *tls.Config) error {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	must.NoError(t, err)
	defer conn.Close()
	must.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	if cfg != nil {
		conn = tls.Client(conn, cfg)
	}
	_, sendErr := conn.Write(protocol.AppendRequest(nil, protocol.RequestHeader{}, &kmsg.MetadataRequest{}))
	_, err = protocol.ReadResponseFrame(conn, 1<<20)
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%s: got %v, want the unauthenticated connection closed", address, err)
	}
	return errors.Join(sendErr, err)
}

func (d manualCluster) checkClientPort(t *testing.T, address string) {
	askMetadata(t, address, nil)
	if err := askMetadata(t, address, d.anonymous(t)); !errors.Is(err, io.EOF) {
		t.Errorf("%s: got %v, want the connection closed after the TLS handshake", address, err)
	}
}

// checkNodePort also tries a client certificate from the same cluster.
func (d manualCluster) checkNodePort(t *testing.T, address string) {
	askMetadata(t, address, nil)
	for _, cfg := range []*tls.Config{d.anonymous(t), presenting(t, d.anonymous(t), d.dir+"/billing-tls/client")} {
		if err := askMetadata(t, address, cfg); !strings.Contains(err.Error(), "remote error: tls") {
			t.Errorf("%s: got %v, want the TLS handshake refused", address, err)
		}
	}
}

// eagerConn appends data to the client's last handshake message, like a request that is sent
// before the server has checked the certificate.
type eagerConn struct {
	net.Conn
	writes int
}

func (c *eagerConn) Write(p []byte) (int, error) {
	c.writes++
	if c.writes != 2 {
		return c.Conn.Write(p)
	}
	n, err := c.Conn.Write(slices.Concat(p, make([]byte, 16<<10)))
	return min(n, len(p)), err
}

// checkAlert presents another cluster's certificate. The connection must end with an alert and
// without a reset, which clients would report instead.
func (d manualCluster) checkAlert(t *testing.T, address string) {
	socket, err := net.Dial("tcp", address)
	must.NoError(t, err)
	defer socket.Close()
	must.NoError(t, socket.SetDeadline(time.Now().Add(time.Minute)))
	conn := tls.Client(&eagerConn{Conn: socket}, presenting(t, d.anonymous(t), d.dir+"/production/node-1/node"))
	_, alert := io.ReadAll(conn)
	_, end := io.ReadAll(socket)
	if !strings.Contains(fmt.Sprint(alert), "remote error: tls: unknown certificate authority") || end != nil {
		t.Errorf("%s: got %v and then %v, want an alert and an orderly close", address, alert, end)
	}
}

// checkNameWithColon logs in to the admin listener with a name that HTTP cannot tell from the start of a password.
func (d manualCluster) checkNameWithColon(t *testing.T) {
	profile, file := "--profile="+d.dir+"/secure/admin/profile.yaml", d.dir+"/team.password"
	password, err := exec.CommandContext(step(t), binary, "user", "create", "team:shop", "--generate", profile).Output()
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(file, password, 0o600))
	run(t, "", binary, "acl", "add", "--user", "team:shop", "--operation", "describe", "--cluster", profile)
	must.NoError(t, lab.Await(step(t), "the nodes to admit team:shop", func(ctx context.Context) (bool, string) {
		out, err := exec.CommandContext(ctx, binary, "consensus", "status", "--user", "team:shop", "--password-file", file, profile).CombinedOutput()
		return err == nil, string(out)
	}))
}

// checkScraper checks that the page's user for Prometheus sees offsets and lag.
func (d manualCluster) checkScraper(t *testing.T) {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: d.anonymous(t)}}
	defer client.CloseIdleConnections()
	must.NoError(t, lab.Await(step(t), "a complete scrape", func(ctx context.Context) (bool, string) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+d.address(adminPort)+"/metrics/cluster", nil)
		must.NoError(t, err)
		req.SetBasicAuth("prometheus", strings.TrimSpace(read(t, d.dir+"/prometheus.password")))
		resp, err := client.Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		page := string(body)
		return err == nil && strings.Contains(page, "\nquorate_cluster_scrape_complete 1\n") &&
			strings.Contains(page, `kafka_consumergroup_lag_sum{consumergroup="shop",topic="orders"}`), page
	}))
}

func (d manualCluster) checkAdminPort(t *testing.T, address string) {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: d.anonymous(t)}}
	defer client.CloseIdleConnections()
	for _, tt := range []struct {
		user, request string
		want          int
	}{
		{"", "GET /livez", 200},
		{"", "GET /metrics", 401},
		{"", "GET /consensus", 401},
		{"", "GET /consensus/snapshot", 401},
		{"", "GET /debug/pprof/heap", 401},
		{"", "POST /consensus/members", 401},
		{"shop", "GET /metrics", 403},
		{"prometheus", "GET /metrics", 200},
		{"prometheus", "GET /consensus/snapshot", 403},
		{"prometheus", "POST /consensus/transfer-leader", 403},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		req, err := http.NewRequestWithContext(step(t), method, "https://"+address+path, nil)
		must.NoError(t, err)
		if tt.user != "" {
			req.SetBasicAuth(tt.user, strings.TrimSpace(read(t, d.dir+"/"+tt.user+".password")))
		}
		resp, err := client.Do(req)
		must.NoError(t, err)
		resp.Body.Close()
		if resp.StatusCode != tt.want {
			t.Errorf("%s as %q: got %s, want %d", tt.request, tt.user, resp.Status, tt.want)
		}
	}
}

// The client files that quorate init writes work unmodified.
//
//test:long
func TestClientFiles(t *testing.T) {
	d := followManual(t, backends[0])
	files := d.dir + "/secure/admin/"
	t.Run("librdkafka", func(t *testing.T) {
		need(t, "kcat")
		if got := run(t, "", "kcat", "-F", files+"librdkafka.properties", "-C", "-e", "-t", "orders"); got != "hello\n" {
			t.Errorf("kcat printed %q, want hello", got)
		}
	})
	t.Run("franz-go", func(t *testing.T) {
		t.Setenv("KAFKA_PASSWORD", strings.TrimSpace(read(t, files+"password")))
		run(t, "", "go", "run", files+"franz.go")
	})
	t.Run("kafka-configs", func(t *testing.T) {
		configs := func(args ...string) string {
			return run(t, "", append(java(t, "org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", d.address(clientPort),
				"--command-config", files+"java.properties", "--entity-type", "users"), args...)...)
		}
		configs("--entity-name", "bob", "--alter", "--add-config", "SCRAM-SHA-256=[iterations=8192,password=from-java]")
		if got := configs("--describe"); !regexp.MustCompile(`'bob'.*SCRAM-SHA-256=iterations=8192`).MatchString(got) {
			t.Errorf("got %q, want bob's SCRAM-SHA-256 credential", got)
		}
		for _, mechanism := range []string{"SCRAM-SHA-256", "PLAIN"} {
			run(t, "from-java", binary, "topic", "list", "--profile", files+"profile.yaml",
				"--user", "bob", "--password-file", "/dev/stdin", "--sasl-mechanism", mechanism)
		}
	})
}
