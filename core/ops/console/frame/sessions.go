package frame

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/ops/httpserver"
)

const (
	sessionIdle        = time.Hour
	sessionLife        = 12 * time.Hour
	maxSessions        = 1024
	maxSessionsPerUser = 16
)

// sessions are the logins to this node's console. They are kept in memory only.
type sessions struct {
	cookie string // its name

	mu   sync.Mutex
	open map[sessionKey]*session
}

// sessionKey is the hash of a cookie's value, so that a lookup's timing reveals nothing about the value.
type sessionKey [sha256.Size]byte

type session struct {
	login       httpserver.Login
	began, used time.Time
}

func (s *session) expired(now time.Time) bool {
	return now.Sub(s.used) >= sessionIdle || now.Sub(s.began) >= sessionLife
}

func newSessions(cfg Config) *sessions {
	// Browsers share cookies between the ports of a host.
	node := sha256.Sum256(fmt.Append(nil, cfg.Cluster, " ", cfg.Node, " ", cfg.Address))
	return &sessions{cookie: fmt.Sprintf("quorate_%x", node[:6]), open: map[sessionKey]*session{}}
}

// begin opens a session and sets its cookie. At a limit, it ends the session that has been idle longest: one of the
// same user's, if that user is at the limit.
func (s *sessions) begin(w http.ResponseWriter, r *http.Request, login httpserver.Login) {
	secret, now := rand.Text(), time.Now()
	s.setCookie(w, r, secret, int(sessionLife.Seconds()))
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.open, func(_ sessionKey, x *session) bool { return x.expired(now) })
	s.makeRoom(maxSessionsPerUser, func(x *session) bool { return x.login.User == login.User })
	s.makeRoom(maxSessions, func(*session) bool { return true })
	s.open[sha256.Sum256([]byte(secret))] = &session{login: login, began: now, used: now}
}

func (s *sessions) makeRoom(limit int, counts func(*session) bool) {
	var oldest sessionKey
	n := 0
	for key, x := range s.open {
		if !counts(x) {
			continue
		}
		n++
		if n == 1 || x.used.Before(s.open[oldest].used) {
			oldest = key
		}
	}
	if n >= limit {
		delete(s.open, oldest)
	}
}

// find returns the login of a request's session, and counts the session as used.
func (s *sessions) find(r *http.Request) (httpserver.Login, bool) {
	keys, now := s.keys(r), time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		if x := s.open[key]; x != nil && !x.expired(now) {
			x.used = now
			return x.login, true
		}
	}
	return httpserver.Login{}, false
}

// end closes a request's session, if it has one.
func (s *sessions) end(r *http.Request) {
	keys := s.keys(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range keys {
		delete(s.open, key)
	}
}

// keys may return several: a browser that has used the console with and without a prefix has a cookie for each.
func (s *sessions) keys(r *http.Request) (keys []sessionKey) {
	for _, c := range r.CookiesNamed(s.cookie) {
		keys = append(keys, sha256.Sum256([]byte(c.Value)))
	}
	return keys
}

// setCookie names no path. The browser then uses the directory of the request, which for login and logout is the
// console's root under any prefix.
func (s *sessions) setCookie(w http.ResponseWriter, r *http.Request, value string, maxAge int) {
	http.SetCookie(w, &http.Cookie{
		Name: s.cookie, Value: value, MaxAge: maxAge, HttpOnly: true,
		SameSite: http.SameSiteLaxMode, // so that a shared link opens without another login
		Secure:   r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://"),
	})
}
