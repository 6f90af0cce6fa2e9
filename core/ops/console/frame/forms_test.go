package frame

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// count makes a change that takes a second. The fields of its form choose the result.
func (s *site) count(_ context.Context, r *Request) error {
	c := Confirmation{About: []Fact{{Name: "state", Value: s.state.Load(), Otherwise: "the state has moved"}}}
	if !r.Confirmed(c) {
		return r.Confirm(c)
	}
	time.Sleep(time.Second)
	notice := fmt.Sprintf("Change %d.%s", s.changes.Add(1), r.Value("padding"))
	switch r.Value("result") {
	case "timeout":
		return context.DeadlineExceeded
	case "moves":
		s.state.Add(1)
	case "logout":
		r.console.sessions.end(r.HTTP)
		return r.DoneWithoutLogin("page", "Goodbye.", notice)
	}
	return r.Done("page", notice)
}

// openForm returns the fields of a new form of /count. more are further names and values.
func (s *site) openForm(cookie *http.Cookie, more ...string) url.Values {
	form := url.Values{}
	for _, m := range regexp.MustCompile(`name="(.*?)" value="(.*?)"`).FindAllStringSubmatch(s.do(cookie, "/count", nil).Body.String(), -1) {
		form.Set(m[1], m[2])
	}
	for i := 0; i < len(more); i += 2 {
		form.Set(more[i], more[i+1])
	}
	return form
}

// submit sends a form, and checks the page that it leads to.
func (s *site) submit(cookie *http.Cookie, form url.Values, text string) {
	s.t.Helper()
	w := s.do(cookie, "/count", form)
	if w.Code == http.StatusSeeOther {
		w = s.do(cookie, strings.TrimPrefix(w.Header().Get("Location"), "."), nil)
	}
	if !strings.Contains(w.Body.String(), text) {
		s.t.Errorf("got %d, want %q:\n%.2000s", w.Code, text, w.Body)
	}
}

func (s *site) wantChanges(want int64) {
	s.t.Helper()
	if got := s.changes.Load(); got != want {
		s.t.Errorf("got %d changes, want %d", got, want)
	}
}

func TestAFormTakesEffectOnce(t *testing.T) {
	for result, text := range map[string]string{"": "Change 1.", "moves": "Change 1.", "timeout": "may still take effect", "logout": "Goodbye."} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			cookie := s.logIn("alice")
			form := s.openForm(cookie, "result", result)
			var sending sync.WaitGroup
			for range maxWorkingPerUser + 1 {
				sending.Go(func() { s.submit(cookie, form, text) })
			}
			sending.Wait()
			s.submit(cookie, form, text)
			s.wantChanges(1)
			if n := strings.Count(s.log.String(), `msg="change`); n != 1 {
				t.Errorf("the log has %d changes: %s", n, &s.log)
			}
		})
	}
}

func TestAnotherFormIsAnotherChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		cookie := s.logIn("alice")
		form := s.openForm(cookie)
		s.submit(cookie, form, "Change 1.")
		s.submit(cookie, s.openForm(cookie), "Change 2.")
		form.Set("padding", "edited")
		s.submit(cookie, form, "Change 3.")
	})
}

func TestOnlyTheSenderSeesAResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		cookie := s.logIn("alice")
		form := s.openForm(cookie)
		s.submit(cookie, form, "Change 1.")
		s.want(http.StatusConflict, "under another login", s.logIn("bob"), "/count", form)
		s.want(http.StatusUnauthorized, "Log in", nil, "/count", form)
		s.submit(s.logIn("alice"), form, "Change 1. The form was sent again")
		s.wantChanges(1)
	})
}

func TestOfTwoFormsAboutOneStateOnlyOneApplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		var sending sync.WaitGroup
		for _, user := range []string{"alice", "bob"} {
			cookie := s.logIn(user)
			form := s.openForm(cookie, "result", "moves")
			sending.Go(func() { s.do(cookie, "/count", form) })
		}
		sending.Wait()
		s.wantChanges(1)
	})
}

func TestAnAnswerNeedsTheFacts(t *testing.T) {
	s := newSite(t)
	cookie := s.logIn("alice")
	form := s.openForm(cookie)
	s.state.Add(1)
	s.want(http.StatusConflict, "because the state has moved", cookie, "/count", form)
	s.want(http.StatusOK, "seen-state", cookie, "/count", url.Values{"confirm": {"yes"}})
	s.wantChanges(0)
}

func TestAForgottenFormIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		cookie := s.logIn("alice")
		first := s.openForm(cookie)
		s.submit(cookie, first, "Change 1.")
		for range 5 {
			s.submit(cookie, s.openForm(cookie, "padding", strings.Repeat("x", maxResultBytes/4)), "Change")
		}
		if s.forms.bytes > maxResultBytes || len(s.forms.results) > 3 || len(s.forms.running) > 0 {
			t.Errorf("%d results take %d bytes, and %d forms are running", len(s.forms.results), s.forms.bytes, len(s.forms.running))
		}
		unissued := maps.Clone(first)
		unissued.Set(formField, s.forms.run+".99999.x")
		restarted := newSite(t)
		for _, form := range []url.Values{first, unissued, restarted.openForm(restarted.logIn("alice"))} {
			s.want(http.StatusConflict, "cannot tell whether the form was sent before", cookie, "/count", form)
		}
		s.submit(cookie, s.openForm(cookie), "Change 7.")
	})
}

func TestAFormNeedsItsFacts(t *testing.T) {
	r := &Request{console: newSite(t).Console}
	if _, err := r.seal([]byte(`<form class="card" method="post" action="x"></form>`)); err == nil {
		t.Error("a form was rendered without About")
	}
}
