package httpserver

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/kafka/server"
)

const home, lan, everywhere = "127.0.0.1", "192.0.2.1", "0.0.0.0"

// unbound returns a server without a socket, whose ACLs allow everything.
func unbound(t *testing.T, cfg Config) *Server {
	g := &guarded{t: t, Server: &Server{cfg: cfg, guard: guard{cfg: cfg, log: slog.New(slog.DiscardHandler)}}}
	g.setUsers()
	g.caughtUp.Store(true)
	g.guard.users.Load().Allowed = func(string, string, bool) bool { return true }
	return g.Server
}

func proxiedTo(host string) *http.Request {
	r := arrivingAt(host, nil)
	r.Header.Set("X-Forwarded-For", "198.51.100.7")
	return r
}

func TestProxiesAreRecognized(t *testing.T) {
	want := func(local bool, bind string, change func(*http.Request)) {
		t.Helper()
		r := arrivingAt(home, nil)
		change(r)
		cfg, trusting := Config{Bind: bind + ":9092"}, Config{ForwardedIsLocal: true}
		if got := cfg.originOf(r); got.local != local || got.forwarded == local || !trusting.originOf(r).local {
			t.Errorf("%s from %s with %v, bound to %s: got %+v", r.Host, r.RemoteAddr, r.Header, bind, got)
		}
	}
	for _, name := range []string{
		"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP", "Via", "CF-Connecting-IP", "True-Client-IP",
		"X-Remote-Addr", "X-Remote-IP", "X-Originating-IP", "X-Azure-ClientIP",
	} {
		want(false, home, func(r *http.Request) { r.Header.Set(name, home) })
		want(false, home, func(r *http.Request) { r.Header.Set(name, "") })
	}
	want(false, home, func(r *http.Request) { r.ProtoMinor = 0 })
	want(false, home, func(r *http.Request) { r.RemoteAddr = lan + ":1" })
	for host, local := range map[string]bool{"localhost:1": true, "[::1]:1": true, "a.localhost": true, "0.0.0.0:9092": true, lan + ":9092": false, "node1:9092": false} {
		want(local, home, func(r *http.Request) { r.Host = host })
	}
	want(true, everywhere, func(r *http.Request) { r.Host = "node1:9092" })
	want(false, everywhere, func(r *http.Request) { r.Host = "node1:8080" })
}

func TestWhoIsAdmittedWithoutCredentials(t *testing.T) {
	for _, tt := range []struct {
		name            string
		cfg             Config
		kafka           string
		r               *http.Request
		console         error
		snapshot, names bool
	}{
		{"local", Config{Bind: home}, home, arrivingAt(home, nil), nil, true, true},
		{"a proxy", Config{Bind: home}, home, proxiedTo(home), ErrForwarded, false, false},
		{"a trusted proxy", Config{Bind: home, ForwardedIsLocal: true}, home, proxiedTo(home), nil, true, true},
		{"which is not on this machine", Config{Bind: everywhere, ForwardedIsLocal: true}, home, proxiedTo(lan), ErrNoLogin, true, false},
		{"a proxy, only Kafka is open", Config{Bind: home}, everywhere, proxiedTo(home), ErrForwarded, false, true},
		{"a proxy, only admin is open", Config{Bind: everywhere}, home, proxiedTo(home), ErrForwarded, true, false},
		{"a proxy, both are open", Config{Bind: everywhere}, everywhere, proxiedTo(home), nil, true, true},
		{"the same with ACLs", Config{Bind: everywhere, Authorize: true, Anonymous: true}, everywhere, proxiedTo(home), ErrForwarded, false, true},
		{"another machine", Config{Bind: everywhere}, everywhere, arrivingAt(lan, nil), nil, true, true},
		{"local only: another machine", Config{Bind: everywhere, Visitors: LocalVisitors}, everywhere, arrivingAt(lan, nil), ErrNoLogin, true, true},
		{"local only: a proxy", Config{Bind: everywhere, Visitors: LocalVisitors}, everywhere, proxiedTo(home), ErrForwarded, true, true},
		{"local only: local", Config{Bind: everywhere, Visitors: LocalVisitors}, everywhere, arrivingAt(home, nil), nil, true, true},
		{"no visitors", Config{Bind: home, Visitors: NoVisitors}, home, arrivingAt(home, nil), ErrNoLogin, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, kafka := unbound(t, tt.cfg), []KafkaListener{{Addr: tcp(tt.kafka)}}
			if _, err := s.Gate(kafka, only512).Admit(tt.r, Login{}); !errors.Is(err, tt.console) {
				t.Errorf("the console: got %v, want %v", err, tt.console)
			}
			for path, want := range map[string]bool{"/consensus/snapshot": tt.snapshot, "/consensus": true, "/replication": true} {
				if tt.r.URL.Path = path; s.guard.admit(httptest.NewRecorder(), tt.r, &conn{}) != want {
					t.Errorf("%s: want admitted: %v", path, want)
				}
			}
			s.SetNamedMetrics(nil, kafka)
			if who, ok := s.admitScraper(httptest.NewRecorder(), tt.r, &conn{}); !ok || (who.Principal == server.Anonymous) != tt.names {
				t.Errorf("the scraper is %+v, %v; want names: %v", who, ok, tt.names)
			}
		})
	}
}

func TestPasswordsThroughAProxy(t *testing.T) {
	for _, kafka := range []KafkaListener{{Addr: tcp(home)}, {Addr: tcp(home), SASL: []string{auth.Plain}}} {
		gate := unbound(t, Config{Bind: home, Authenticate: true}).Gate([]KafkaListener{kafka}, only512)
		for header, want := range map[[2]string]bool{
			{"Via", "1.1 proxy"}: true, {"X-Forwarded-Proto", "https, http"}: true, {"Forwarded", "proto=https"}: true,
			{"X-Forwarded-Proto", "http"}: false, {"Forwarded", `for=x;Proto="http";by=y`}: false,
		} {
			r := proxiedTo(home)
			r.Header.Set(header[0], header[1])
			if _, err := gate.LogIn(httptest.NewRecorder(), r, "alice", "pw"); (err == nil) != want || gate.Ways(r).Unencrypted == want {
				t.Errorf("%v with %q: got %v and %+v", kafka.SASL, header, err, gate.Ways(r))
			}
		}
	}
	r := proxiedTo(home)
	r.SetBasicAuth("alice", "pw")
	for _, checked := range []bool{true, false} {
		if unbound(t, Config{Bind: home, Authorize: checked}).guard.admit(httptest.NewRecorder(), r, &conn{}) != checked {
			t.Errorf("a password must count exactly if the listener checks it: %v", checked)
		}
	}
}

func TestAnonymousVisitorsAreToldApart(t *testing.T) {
	gate := unbound(t, Config{Bind: everywhere, ForwardedIsLocal: true}).Gate([]KafkaListener{{Addr: tcp(everywhere)}}, only512)
	seen := map[string]bool{}
	for _, r := range []*http.Request{arrivingAt(home, nil), proxiedTo(home), arrivingAt(lan, nil), proxiedTo(lan)} {
		p, err := gate.Admit(r, Login{})
		if err != nil {
			t.Fatal(err)
		}
		seen[p.Visitor] = true
	}
	if len(seen) != 3 {
		t.Errorf("got the visitors %v, want three: the header counts only from a trusted proxy", seen)
	}
}
