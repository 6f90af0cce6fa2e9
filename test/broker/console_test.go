package broker_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/test/must"
)

// website is a broker with a console, and a visitor who keeps cookies.
type website struct {
	t      *testing.T
	base   string
	client *http.Client
	adm    *kadm.Client // of root
}

// startWebsite starts a broker whose Kafka listener needs a password, although its admin listener does not.
func startWebsite(t *testing.T, change func(*broker.Config)) *website {
	t.Helper()
	listenerConfig := httpserver.DefaultConfig()
	listenerConfig.Bind = "127.0.0.1:0"
	listener, err := httpserver.New(listenerConfig, prometheus.NewRegistry(), testLogger(t))
	must.NoError(t, err)
	must.NoError(t, listener.Listen())
	stopped := make(chan error, 1)
	go func() { stopped <- listener.Run(t.Context()) }()
	t.Cleanup(func() { must.NoError(t, <-stopped) })

	cfg := testConfig(t, 1)
	cfg.Admin, cfg.Listeners[0].SASL = listener, []string{"SCRAM-SHA-256"}
	enforceACLs(&cfg, root.Principal)
	cfg.Server.Authentication.FailureDelay = time.Millisecond
	change(&cfg)
	log := consensustest.NewFakeCluster(1)
	log.Elect(1, 1)
	kafka, err := runUntilCleanup(t, cfg, log.Replica(1)).Delegates().Client(root)
	must.NoError(t, err)
	t.Cleanup(kafka.Close)

	jar, err := cookiejar.New(nil)
	must.NoError(t, err)
	w := &website{t: t, base: "http://" + listener.Addr().String(), adm: kadm.NewClient(kafka), client: &http.Client{
		Jar: jar, Transport: &http.Transport{DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	until(within(t, time.Minute), t, "the broker serves clients", func() bool {
		_, err := w.adm.BrokerMetadata(t.Context())
		return err == nil
	})
	w.setPassword("secret")
	return w
}

func (w *website) setPassword(password string) {
	w.t.Helper()
	altered, err := w.adm.AlterUserSCRAMs(w.t.Context(), nil, []kadm.UpsertSCRAM{{User: "root", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	must.NoError(w.t, err)
	must.NoError(w.t, altered.Error())
}

// want sends a request such as "GET /" as a browser would, and checks the status and a text. headers are names and values.
func (w *website) want(status int, text, request string, form url.Values, headers ...string) http.Header {
	w.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(w.t.Context(), method, w.base+path, strings.NewReader(form.Encode()))
	must.NoError(w.t, err)
	req.Header.Set("Accept", "text/html")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	if host := req.Header.Get("Host"); host != "" {
		req.Host = host
	}
	resp, err := w.client.Do(req)
	must.NoError(w.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must.NoError(w.t, err)
	if resp.StatusCode != status || !strings.Contains(string(body), text) {
		w.t.Errorf("%s with %q: got %d, want %d with %q:\n%s", request, headers, resp.StatusCode, status, text, body)
	}
	return resp.Header
}

func (w *website) logIn(password string) {
	w.t.Helper()
	w.want(http.StatusSeeOther, "", "POST /login", url.Values{"user": {"root"}, "password": {password}})
}

// everyRoute returns a request for each route of the console whose pattern starts with a prefix.
func everyRoute(t *testing.T, prefix string) (requests []string) {
	for _, pattern := range console.Routes() {
		if strings.HasPrefix(pattern, prefix) {
			requests = append(requests, regexp.MustCompile(`\{.*?\}`).ReplaceAllString(strings.TrimSuffix(pattern, "{$}"), "x"))
		}
	}
	if len(requests) == 0 {
		t.Fatalf("no route starts with %q", prefix)
	}
	return requests
}

func TestConsoleGuardsEveryRoute(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(*broker.Config) {})
	for _, request := range everyRoute(t, "") {
		headers := w.want(http.StatusUnauthorized, `type="password"`, request, nil)
		if policy := headers.Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s has the policy %q", request, policy)
		}
	}
	w.logIn("secret")
	for _, request := range append(everyRoute(t, ""), "POST /login", "POST /logout") {
		w.want(http.StatusForbidden, "admin/allowed_hosts", request, nil, "Host", "rebound.example")
		w.want(http.StatusForbidden, "another site", request, nil, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "image")
	}
	for _, request := range append(everyRoute(t, "POST"), "POST /login", "POST /logout") {
		for _, headers := range [][]string{
			{"Origin", "http://other.example"},
			{"Origin", "http://127.0.0.1:1"},
			{"Origin", "null"},
			{"Sec-Fetch-Site", "same-site", "Sec-Fetch-Dest", "document"},
		} {
			w.want(http.StatusForbidden, "another site", request, nil, headers...)
		}
	}
	w.want(http.StatusOK, "No topics yet", "GET /topics", nil, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document")
	w.want(http.StatusSeeOther, "", "POST /new-topic", url.Values{"name": {"proxied"}}, "Origin", "http://proxy.example", "X-Forwarded-Host", "proxy.example")
}

func TestReadOnlyConsoleRefusesEveryChange(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(c *broker.Config) { c.Console.ReadOnly = true })
	w.logIn("secret")
	for _, request := range everyRoute(t, "POST") {
		w.want(http.StatusForbidden, "This console is read-only", request, url.Values{"confirm": {"x"}})
	}
	w.want(http.StatusOK, "Brokers", "GET /", nil)
}

func TestConsoleTakesNewPasswordsOnlyInConfidence(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(*broker.Config) {})
	w.logIn("secret")
	form := url.Values{"name": {"dana"}, "new-password": {"x"}, "repeated": {"x"}}
	for _, request := range []string{"GET /access/new-user", "POST /access/new-user", "POST /access/users/root/password"} {
		w.want(http.StatusForbidden, "unencrypted", request, form, "X-Forwarded-For", "192.0.2.1", "X-Forwarded-Proto", "http")
	}
	w.want(http.StatusSeeOther, "", "POST /access/new-user", form, "X-Forwarded-For", "192.0.2.1", "X-Forwarded-Proto", "https")
}

func TestConsoleSessionsEndWithThePassword(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(*broker.Config) {})
	w.want(http.StatusUnauthorized, "password is wrong", "POST /login", url.Values{"user": {"root"}, "password": {"guess"}})
	w.want(http.StatusOK, `listener="admin"`, "GET /metrics", nil)
	w.logIn("secret")
	w.want(http.StatusOK, "No ACLs yet", "GET /access/acls", nil)
	w.setPassword("another")
	w.want(http.StatusUnauthorized, "Log in", "GET /topics", nil)
	w.want(http.StatusOK, "Topics", "GET /topics", nil, "Authorization", "Basic cm9vdDphbm90aGVy") // root:another

	w.logIn("another")
	_, err := w.adm.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "root", Mechanism: kadm.ScramSha256}}, nil)
	must.NoError(t, err)
	w.want(http.StatusUnauthorized, "Log in", "GET /topics", nil)
}

func TestConsoleWithoutLogin(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(c *broker.Config) { c.Listeners[0].SASL, c.Static[settings.Authorizer] = nil, "false" })
	w.want(http.StatusOK, "all up", "GET /", nil)
	w.want(http.StatusOK, "ACLs are turned off", "GET /access/acls", nil)
	w.want(http.StatusOK, "No quotas", "GET /access/quotas", nil)
	for _, path := range []string{"/consensus", "/replication"} {
		w.want(http.StatusOK, `"node":`, "GET "+path, nil, "Accept", "*/*")
	}
	w.want(http.StatusOK, `"node":`, "GET /replication", nil)
	w.want(http.StatusNotFound, "404 page not found", "GET /nothing", nil, "Accept", "*/*")
	w.want(http.StatusMethodNotAllowed, "", "POST /consensus", nil)
}

func TestConsolePagesCreateNoTopic(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(c *broker.Config) { c.API.OffsetsPartitions = 1 })
	w.logIn("secret")
	for _, request := range []string{"GET /groups/x", "GET /groups/x/reset", "GET /groups/x/delete", "POST /groups/x/reset", "POST /groups/x/delete"} {
		w.want(http.StatusNotFound, "There is no group", request, url.Values{"confirm": {"yes"}})
	}
	for _, request := range []string{"GET /groups", "GET /groups/x/settings", "GET /transactions"} {
		w.want(http.StatusOK, "", request, nil)
	}
	topics, err := w.adm.ListTopicsWithInternal(t.Context())
	if err != nil || len(topics) > 0 {
		t.Errorf("got the topics %v, %v", topics.Names(), err)
	}
}

func TestConsoleSaysWhatAnInternalTopicHolds(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(*broker.Config) {})
	w.logIn("secret")
	for topic, holds := range map[string]string{"__consumer_offsets": "the progress of all consumer groups", "__transaction_state": "the state of all transactions"} {
		_, err := w.adm.CreateTopic(t.Context(), 1, 1, nil, topic)
		must.NoError(t, err)
		w.want(http.StatusUnprocessableEntity, holds, "GET /topics/"+topic+"/delete", nil)
		if _, err := w.adm.DeleteTopic(t.Context(), topic); !errors.Is(err, kerr.InvalidTopicException) {
			t.Errorf("a client's deletion of %s: got %v", topic, err)
		}
	}
}

// The clock of a single broker is the cluster's, so here the machine's clock is a month behind the cluster's time.
func TestConsoleGoesByTheClustersTime(t *testing.T) {
	t.Parallel()
	clusterTime := func() time.Time { return time.Now().Add(30 * 24 * time.Hour) }
	w := startWebsite(t, func(c *broker.Config) { c.WallClock = clusterTime })
	w.logIn("secret")
	for _, step := range []struct{ topic, request string }{
		{"orders", "POST /topics/orders/produce"},
		{"copies", "POST /topics/orders/records/0/0/resend"},
	} {
		_, err := w.adm.CreateTopic(t.Context(), 1, 1, nil, step.topic)
		must.NoError(t, err)
		until(within(t, time.Minute), t, "the partition has a leader", func() bool {
			ends, err := w.adm.ListEndOffsets(t.Context(), step.topic)
			return err == nil && ends.Error() == nil
		})
		w.want(http.StatusSeeOther, "", step.request, url.Values{"value": {"a new order"}, "to": {step.topic}})
		recent, err := w.adm.ListOffsetsAfterMilli(t.Context(), clusterTime().Add(-time.Hour).UnixMilli(), step.topic)
		must.NoError(t, err, recent.Error())
		if got := recent[step.topic][0]; got.Offset != 0 {
			t.Errorf("%s: the first recent record is %+v, want offset 0", step.request, got)
		}
	}
}

func TestConsoleCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	w := startWebsite(t, func(c *broker.Config) { c.Console.Off = true })
	for _, request := range append(everyRoute(t, ""), "GET /login", "GET /static/frame/page.js") {
		if request == "GET /consensus" {
			w.want(http.StatusOK, `"node":`, request, nil)
		} else {
			w.want(http.StatusNotFound, "404 page not found", request, nil)
		}
	}
}
