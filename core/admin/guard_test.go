package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/auth"
	"github.com/quorate/quorate/core/metadata"
)

func TestGuard(t *testing.T) {
	t.Parallel()
	cfg := DefaultConfig()
	cfg.Authenticate = true
	s, err := New(cfg, prometheus.NewRegistry(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s.Attach(nil)
	check := func(user, password, path string, want int) {
		t.Helper()
		r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.RemoteAddr = "127.0.0.1:1234"
		if user != "" {
			r.SetBasicAuth(user, password)
		}
		if s.http.Handler.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s as %q: got %d %q, want %d", path, user, w.Code, w.Body, want)
		}
	}
	check("", "", "/livez", http.StatusOK)
	check("admin", "pw", "/metrics", http.StatusServiceUnavailable)

	req, err := auth.PasswordRequest("", "pw")
	if err != nil {
		t.Fatal(err)
	}
	caughtUp := false
	s.SetUsers(Users{
		CaughtUp: func() bool { return caughtUp },
		Authenticator: auth.New(func(_ string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
			u := req.Upsertions[m-1]
			return metadata.NewScramCredential(m, u.Salt, u.SaltedPassword, u.Iterations), true
		}, nil),
		Allowed: func(principal, host string, alter bool) bool {
			return host == "127.0.0.1" && (principal == "User:admin" || principal == "User:monitor" && !alter)
		},
	})
	check("admin", "newer", "/metrics", http.StatusServiceUnavailable)
	check("admin", "pw", "/debug/pprof/", http.StatusServiceUnavailable)
	check("monitor", "pw", "/metrics", http.StatusOK)
	caughtUp = true
	check("", "", "/readyz", http.StatusOK)
	check("", "", "/metrics", http.StatusUnauthorized)
	check("", "", "/livez/../metrics", http.StatusUnauthorized)
	check("admin", "wrong", "/metrics", http.StatusUnauthorized)
	check("alice", "pw", "/metrics", http.StatusForbidden)
	check("monitor", "pw", "/metrics", http.StatusOK)
	check("monitor", "pw", "/consensus/snapshot", http.StatusForbidden)
	check("monitor", "pw", "/debug/pprof/", http.StatusForbidden)
	check("admin", "pw", "/debug/pprof/", http.StatusOK)
}
