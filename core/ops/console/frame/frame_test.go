package frame

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/impersonation"
)

// anyPassword is a gate that believes every login form.
type anyPassword struct{}

func (anyPassword) CheckHost(*http.Request) error      { return nil }
func (anyPassword) Confidential(*http.Request) bool    { return true }
func (anyPassword) Ways(*http.Request) httpserver.Ways { return httpserver.Ways{Password: true} }

func (anyPassword) LogIn(_ http.ResponseWriter, _ *http.Request, user, _ string) (httpserver.Login, error) {
	return httpserver.Login{User: user, Proof: httpserver.Password, Fingerprint: auth.Fingerprint{User: user}}, nil
}

func (anyPassword) Identify(http.ResponseWriter, *http.Request) (httpserver.Login, error) {
	return httpserver.Login{}, httpserver.ErrNoLogin
}

func (anyPassword) Admit(_ *http.Request, l httpserver.Login) (httpserver.Person, error) {
	return httpserver.Person{Login: l, Principal: l.Principal()}, nil
}

func (anyPassword) Hold(http.ResponseWriter, *http.Request) (func(), bool) { return func() {}, true }

// site is a console with a few routes, whose clients never connect.
type site struct {
	*Console
	t   *testing.T
	log strings.Builder

	state, changes atomic.Int64 // of the route /count
}

func newSite(t *testing.T) *site {
	s := &site{t: t}
	wait := func(ctx context.Context, _ *Request) error {
		<-ctx.Done()
		return ctx.Err()
	}
	s.Console = New(Config{
		Gate: anyPassword{}, PathPrefix: " tools/kafka/ ",
		Client: func(impersonation.Identity, ...kgo.Opt) (*kgo.Client, error) {
			return kgo.NewClient(kgo.DisableClientMetrics())
		},
		Allowed: func(who acl.Client, _ acl.Operation, _ acl.Resource) bool { return who.Principal == "User:admin" },
	}, []Section{{Name: "test", Routes: []Route{
		{Path: "/page", Handle: func(_ context.Context, r *Request) error { return r.Render(Page{Template: "error"}) }},
		{Path: "/names/{name}", Handle: func(_ context.Context, r *Request) error { return r.JSON([]byte(r.Name("name"))) }},
		{Path: "/cluster", DescribesCluster: true, Handle: func(_ context.Context, r *Request) error { return r.JSON(1) }},
		{Path: "/slow", Handle: wait},
		{Path: "/events", Kind: Stream, Handle: func(ctx context.Context, r *Request) error {
			return errors.Join(r.Events().Send("row", "a\n\nevent: forged"), wait(ctx, r))
		}},
		{Path: "/file", Kind: Stream, Handle: func(_ context.Context, r *Request) error {
			_, err := io.WriteString(r.Download("a.txt", "text/plain"), "half")
			return errors.Join(err, io.ErrUnexpectedEOF)
		}},
		{Path: "/things/drop", Kind: Change, Handle: func(_ context.Context, r *Request) error {
			if c := (Confirmation{Type: "thing"}); !r.Confirmed(c) {
				return r.Confirm(c)
			}
			return r.Done("page", "Dropped <it>.")
		}},
		{Path: "/count", Handle: s.count},
		{Path: "/count", Kind: Change, Handle: s.count},
	}}}, slog.New(slog.NewTextHandler(&s.log, nil)))
	return s
}

// do sends a request with a cookie. It is a POST request if it has a form.
func (s *site) do(cookie *http.Cookie, address string, form url.Values) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, address, nil), httptest.NewRecorder()
	if form != nil {
		r = httptest.NewRequest(http.MethodPost, address, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	r.Header.Set("Accept", "text/html")
	if cookie != nil {
		r.AddCookie(cookie)
	}
	s.ServeHTTP(w, r)
	return w
}

func (s *site) want(status int, text string, cookie *http.Cookie, address string, form url.Values) *httptest.ResponseRecorder {
	s.t.Helper()
	w := s.do(cookie, address, form)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		s.t.Errorf("%s: got %d, want %d with %q:\n%s", address, w.Code, status, text, w.Body)
	}
	return w
}

func (s *site) logIn(user string) *http.Cookie {
	return s.do(nil, "/login", url.Values{"user": {user}}).Result().Cookies()[0]
}

func TestSessionsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		idle, busy := s.logIn("a"), s.logIn("a")
		if !busy.HttpOnly || busy.SameSite != http.SameSiteLaxMode || busy.Path != "" {
			t.Errorf("the cookie is %s", busy)
		}
		for range sessionLife / sessionIdle {
			time.Sleep(sessionIdle - time.Second)
			s.want(http.StatusOK, "", busy, "/page", nil)
		}
		s.want(http.StatusUnauthorized, "Log in", idle, "/page", nil)
		time.Sleep(time.Minute)
		s.want(http.StatusUnauthorized, "Log in", busy, "/page", nil)
	})
}

func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		other, first := s.logIn("other"), s.logIn("eager")
		for range maxSessionsPerUser {
			time.Sleep(time.Second)
			s.logIn("eager")
		}
		s.want(http.StatusUnauthorized, "", first, "/page", nil)
		s.want(http.StatusOK, "", other, "/page", nil)
		for i := range maxSessions {
			s.logIn(fmt.Sprint(i))
		}
		if n := len(s.sessions.open); n != maxSessions {
			t.Errorf("%d sessions are open", n)
		}
	})
}

func TestStreamsAreLimitedAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		var running sync.WaitGroup
		var leaver *http.Cookie
		for user := range userShare {
			leaver = s.logIn(fmt.Sprint(user))
			cookie, last := leaver, "Stopped after 15 minutes"
			if user == userShare-1 {
				last = "Your session has ended"
			}
			for range maxStreams / userShare {
				running.Go(func() {
					s.want(http.StatusOK, "event: failure\ndata: \""+last, cookie, "/events", nil)
				})
			}
			synctest.Wait()
			s.want(http.StatusTooManyRequests, "stop one", cookie, "/events", nil)
		}
		s.want(http.StatusTooManyRequests, "stop one", s.logIn("late"), "/events", nil)
		s.want(http.StatusSeeOther, "", leaver, "/logout", url.Values{})
		s.want(http.StatusUnauthorized, "", leaver, "/page", nil)
		running.Wait()
		s.want(http.StatusOK, "event: row\n"+`data: "a\n\nevent: forged"`, s.logIn("late"), "/events", nil)
	})
}

func TestRequestsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		cookie := s.logIn("eager")
		var running sync.WaitGroup
		for range maxRequests / userShare {
			running.Go(func() { s.do(cookie, "/slow", nil) })
		}
		synctest.Wait()
		began, other := time.Now(), s.logIn("other")
		s.want(http.StatusOK, "", other, "/page", nil)
		if time.Since(began) > 0 {
			t.Error("one user's requests have delayed another's")
		}
		for range maxWorkingPerUser {
			running.Go(func() { s.do(other, "/slow", nil) })
		}
		synctest.Wait()
		if s.limits.working.TryAcquire(1) {
			t.Error("more requests could be worked on")
		}
		s.want(http.StatusTooManyRequests, "busy", cookie, "/page", nil)
		running.Wait()
		s.want(http.StatusServiceUnavailable, "Timed out", cookie, "/slow", nil)
		s.want(http.StatusRequestEntityTooLarge, "4 MiB", cookie, "/things/drop", url.Values{"x": {strings.Repeat("x", maxFormBytes)}})
		s.want(http.StatusRequestEntityTooLarge, "64 KiB", nil, "/login", url.Values{"x": {strings.Repeat("x", maxLoginBytes)}})
	})
}

func TestSlowFormsDelayNoPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		cookie := s.logIn("a")
		var running sync.WaitGroup
		defer running.Wait()
		body, sender := io.Pipe()
		defer sender.Close()
		for range maxWorking {
			r := httptest.NewRequest(http.MethodPost, "/things/drop", body)
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.AddCookie(cookie)
			running.Go(func() { s.ServeHTTP(httptest.NewRecorder(), r) })
		}
		synctest.Wait()
		began := time.Now()
		for range maxWorking { // more than one user's share, as on a cluster without logins
			running.Go(func() {
				s.want(http.StatusOK, "", cookie, "/page", nil)
				if time.Since(began) > 0 {
					t.Error("the page has waited for the forms")
				}
			})
		}
		synctest.Wait()
		time.Sleep(time.Second)
	})
}

func TestClientsCarryTheFingerprintOfTheLogin(t *testing.T) {
	s := newSite(t)
	var got auth.Fingerprint
	s.cfg.Client = func(who impersonation.Identity, _ ...kgo.Opt) (*kgo.Client, error) {
		got = who.Fingerprint
		return kgo.NewClient(kgo.DisableClientMetrics())
	}
	s.want(http.StatusOK, "", s.logIn("alice"), "/page", nil)
	if got.User != "alice" {
		t.Errorf("got %+v", got)
	}
}

func TestRoutesThatDescribeTheCluster(t *testing.T) {
	s := newSite(t)
	s.want(http.StatusForbidden, "User:viewer does not have", s.logIn("viewer"), "/cluster", nil)
	s.want(http.StatusOK, "1", s.logIn("admin"), "/cluster", nil)
}

func TestAFailedDownloadBreaksTheConnection(t *testing.T) {
	defer func() {
		if got := recover(); got != any(http.ErrAbortHandler) {
			t.Errorf("got %v", got)
		}
	}()
	s := newSite(t)
	s.do(s.logIn("a"), "/file", nil)
}

func TestChangesAreConfirmedAndLogged(t *testing.T) {
	s := newSite(t)
	cookie := s.logIn("alice")
	s.want(http.StatusOK, `name="kept" value="a&#34;b"`, cookie, "/things/drop", url.Values{"kept": {`a"b`}})
	s.want(http.StatusOK, "to confirm", cookie, "/things/drop?confirm=thing", url.Values{})
	s.want(http.StatusUnprocessableEntity, "does not match", cookie, "/things/drop", url.Values{"confirm": {"yes"}})
	if strings.Contains(s.log.String(), "change") {
		t.Errorf("a question was logged as a change: %s", &s.log)
	}
	next := s.want(http.StatusSeeOther, "", cookie, "/things/drop", url.Values{"confirm": {" thing "}}).Header().Get("Location")
	if log := s.log.String(); !strings.Contains(log, "principal=User:alice") || !strings.Contains(log, `change="Dropped <it>."`) {
		t.Errorf("the log is %s", log)
	}
	for i, visitor := range []*http.Cookie{s.logIn("bob"), cookie, cookie} {
		page := s.do(visitor, strings.TrimPrefix(next, ".."), nil).Body.String()
		if shown := strings.Contains(page, "Dropped &lt;it&gt;."); shown != (i == 1) {
			t.Errorf("visit %d of %s shows the notice: %v", i, next, shown)
		}
	}
}

func TestRedirectsStayInTheConsole(t *testing.T) {
	s := newSite(t)
	for next, want := range map[string]string{
		"topics/a?q=x": "./topics/a?q=x", "": "./", "./?sort=id": "./?sort=id", "https://other.example/": "./", "//other.example": "./",
		`\\other.example`: "./", "/elsewhere": "./", "../elsewhere": "./", "a/%2e%2e/%2e%2e/b": "./", "javascript:alert(1)": "./",
	} {
		if got := s.do(nil, "/login", url.Values{"user": {"a"}, "next": {next}}).Header().Get("Location"); got != want {
			t.Errorf("after the login, %q leads to %q, want %q", next, got, want)
		}
	}
	for address, want := range map[string]string{
		"/page/?a=b": "../page?a=b", "/tools/kafka/page/": "../page", "/tools/kafka?a=b": "./kafka/?a=b", "//other.example/": "../../other.example",
	} {
		if got := s.do(nil, "http://localhost"+address, nil).Header().Get("Location"); got != want {
			t.Errorf("%s leads to %q, want %q", address, got, want)
		}
	}
}

func TestStaticFiles(t *testing.T) {
	s := newSite(t)
	s.want(http.StatusOK, "keepLive", nil, "/tools/kafka/static/frame/page.js", nil)
	for _, address := range []string{"/static/frame/..%2ftemplates%2fpages.html", "/static/frame/uplot", "/static/test/a.js", "/static/none/a.js"} {
		s.want(http.StatusNotFound, "", nil, address, nil)
	}
}
