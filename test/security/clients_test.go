//go:build integration

package security

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

// attempt is a login as alice. If it succeeds, the client writes the value to each partition of
// orders at least once, and repeats that for the given number of seconds.
type attempt struct {
	address, mechanism, dir, value string
	seconds                        int
}

// driver runs login attempts and returns a line for each: the milliseconds it took, then "ok" or the
// client's error.
type driver func(t *testing.T, c *cluster, attempts []attempt) []string

var clients = []struct {
	name                string
	install             func(t *testing.T) driver
	saslError, tlsError string // patterns for the error that the application gets
}{
	{"franz-go", func(*testing.T) driver { return driveFranz }, "SASL_AUTHENTICATION_FAILED", "tls: "},
	{"java", func(t *testing.T) driver { return script(java(t, "testdata/Login.java")...) }, "SaslAuthenticationException", "SslAuthenticationException"},
	{"librdkafka", python("confluent-kafka==2.16.2", "librdkafka_login.py"), "_AUTHENTICATION", "alert"},
	// kafka-python's producer logs a SASL error, retries and raises a timeout, also with Apache Kafka.
	// 2.2.15 replaces every error code with a retriable connection error (conn.py:797-801 and 817).
	// 3.0.13 catches the error while bootstrapping (net/manager.py:142), but its connection API raises it.
	{"kafka-python-2", python("kafka-python==2.2.15", "python_login.py"), "raised KafkaTimeoutError.* logged .*SaslAuthenticationFailed", "raised SSLError.*ALERT"},
	{"kafka-python-3", python("kafka-python==3.0.13", "python_login.py"), "raised KafkaTimeoutError.* logged .*SaslAuthenticationFailed", "raised KafkaTimeoutError.* logged .*ALERT"},
	{"kafka-python-3-net", python("kafka-python==3.0.13", "python_login.py", "--connect-first"), "raised SaslAuthenticationFailedError", "raised .*ALERT.*, logged"},
	{"kafkajs", installKafkaJS, "KafkaJSSASLAuthenticationError", "alert"},
}

//test:gate /etcd-raft/(franz-go|java)
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestClients(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := startCluster(t, backend, 0)
			for _, client := range clients {
				t.Run(client.name, func(t *testing.T) { checkMechanisms(t, c, client.install(t), client.saslError, client.tlsError) })
			}
			logs := c.Logs(1 << 20)
			for _, secret := range []string{"right/admin/password", "right/alice/password", "wrong/alice/password", "right/alice/token", "wrong/alice/token"} {
				if strings.Contains(logs, strings.TrimSpace(read(t, c.file(secret)))) {
					t.Errorf("the log contains %s", secret)
				}
			}
		})
	}
}

//test:long
func TestReauthentication(t *testing.T) {
	const sessionSeconds = 8
	c := startCluster(t, backends[0], sessionSeconds*time.Second)
	for _, client := range clients {
		if client.name == "kafka-python-3-net" {
			continue // it uses the same producer as kafka-python-3
		}
		t.Run(client.name, func(t *testing.T) {
			drive, before := client.install(t), c.extraLogins(t)
			got := drive(t, c, []attempt{{c.Node(1).Client, "SCRAM-SHA-256", c.file("right/alice"), "long", 2 * sessionSeconds}})
			reconnects := client.name == "kafka-python-2" // it lacks KIP-368
			if n := c.extraLogins(t) - before; !strings.HasSuffix(got[0], " ok") || (n <= 0) != reconnects {
				t.Errorf("got %q and %v re-authentications; want ok, re-authenticated = %v", got, n, !reconnects)
			}
		})
	}
}

// checkMechanisms tries every mechanism with the right and the wrong credentials.
func checkMechanisms(t *testing.T, c *cluster, drive driver, saslError, tlsError string) {
	var attempts []attempt
	var want []string
	add := func(address, mechanism, failure string) {
		for _, side := range []string{"right", "wrong"} {
			attempts = append(attempts, attempt{address, mechanism, c.file(side + "/alice"), t.Name() + "/" + mechanism + "/" + side, 0})
		}
		want = append(want, ` ok$`, failure)
	}
	for _, mechanism := range mechanisms {
		add(c.Node(1).Client, mechanism, saslError)
	}
	add(c.mutual[0], byCertificate, tlsError)
	got := drive(t, c, attempts)
	stored := c.admin(t, "consume", "orders", "-o", "start", "-e")
	for i, a := range attempts {
		right, records := i%2 == 0, strings.Count(stored, a.value)
		if !regexp.MustCompile(want[i]).MatchString(got[i]) || right && records < 3 || !right && records > 0 {
			t.Errorf("%s: got %q and %d records, want %q", a.value, got[i], records, want[i])
		} else if !right {
			t.Logf("%s: rejected after %s ms", a.mechanism, strings.Fields(got[i])[0])
		}
	}
}

// extraLogins returns the cluster's successful SASL logins minus its SASL connections.
func (c *cluster) extraLogins(t *testing.T) (n float64) {
	counters := regexp.MustCompile(`(?m)^quorate_(authentications|connections_accepted)_total\{kind="client",listener="sasl"(?:,result="ok")?\} (.*)$`)
	for _, node := range c.Nodes() {
		req, err := http.NewRequestWithContext(step(t), http.MethodGet, "http://"+node.Admin+"/metrics", nil)
		must.NoError(t, err)
		req.SetBasicAuth("admin", strings.TrimSpace(read(t, c.file("right/admin/password"))))
		resp, err := http.DefaultClient.Do(req)
		must.NoError(t, err)
		page, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		must.NoError(t, err)
		for _, m := range counters.FindAllStringSubmatch(string(page), -1) {
			value, err := strconv.ParseFloat(m[2], 64)
			must.NoError(t, err)
			if m[1] != "authentications" {
				value = -value
			}
			n += value
		}
	}
	return n
}

func driveFranz(t *testing.T, c *cluster, attempts []attempt) (lines []string) {
	for _, a := range attempts {
		began, ctx, client := time.Now(), step(t), c.connect(t, a.address, a.mechanism, a.dir)
		err := client.Ping(ctx)
		for more := true; more && err == nil; more = time.Since(began).Seconds() < float64(a.seconds) {
			err = produce(ctx, client, a.value)
			time.Sleep(50 * time.Millisecond)
		}
		result := "ok"
		if err != nil {
			result = err.Error()
		}
		lines = append(lines, fmt.Sprintf("%d %s", time.Since(began).Milliseconds(), result))
	}
	return lines
}

// script drives a program in testdata, which reads one attempt per line.
func script(command ...string) driver {
	return func(t *testing.T, c *cluster, attempts []attempt) []string {
		var input strings.Builder
		for _, a := range attempts {
			fmt.Fprintf(&input, "%s\t%s\t%s\t%s\t%d\n", a.address, a.mechanism, a.dir, a.value, a.seconds)
		}
		out := run(t, input.String(), command...)
		lines := regexp.MustCompile(`(?m)^\d+ .*`).FindAllString(out, -1)
		if len(lines) != len(attempts) {
			t.Fatalf("got %d results for %d attempts:\n%s", len(lines), len(attempts), out)
		}
		return lines
	}
}

var installPython, installNode sync.Once

func python(requirement, file string, args ...string) func(*testing.T) driver {
	return func(t *testing.T) driver {
		need(t, "python3")
		installPython.Do(func() { run(t, "", "python3", "-m", "venv", libraries) })
		dir := filepath.Join(libraries, requirement)
		if _, err := os.Stat(dir); err != nil {
			run(t, "", libraries+"/bin/pip", "install", "-q", "--no-compile", "--target", dir, requirement)
		}
		t.Setenv("PYTHONPATH", dir)
		return script(append([]string{libraries + "/bin/python", filepath.Join("testdata", file)}, args...)...)
	}
}

func installKafkaJS(t *testing.T) driver {
	need(t, "npm")
	installNode.Do(func() { run(t, "", "npm", "install", "--silent", "--prefix", libraries, "kafkajs@2.2.4") })
	t.Setenv("NODE_PATH", libraries+"/node_modules")
	return script("node", "testdata/login.js")
}
