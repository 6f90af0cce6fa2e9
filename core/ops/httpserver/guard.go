package httpserver

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/sleep"
)

// Users are the cluster's users and their permissions.
type Users struct {
	Authenticator *auth.Authenticator
	Certificates  auth.Mapping
	// CaughtUp reports whether the node has read the metadata log since its start.
	CaughtUp func() bool
	// Allowed reports whether a principal at an IP address may describe the cluster or, if
	// alter is set, alter it.
	Allowed func(principal, host string, alter bool) bool
	// EnforcesACLs reports whether the cluster's authorizer is on.
	EnforcesACLs func() bool
	// FailureDelay is how long the response to wrong credentials is held back.
	FailureDelay time.Duration
	Logins       Logins
}

// Logins subjects the admin listener to the limits and metrics of the Kafka listeners.
type Logins interface {
	// AllowLogin counts a new connection's login, and reports whether the address is within its rate.
	AllowLogin(ip netip.Addr, credential string) bool
	// CountFailedLogin records wrong credentials.
	CountFailedLogin(listener string)
}

// SetUsers supplies the users for Config.Authenticate and Config.Authorize. Until then the routes
// that they restrict are unavailable.
func (s *Server) SetUsers(users Users) { s.guard.users.Store(&users) }

const loginWait = 10 * time.Second

// guard checks requests before they are routed, so a new route is closed by default.
type guard struct {
	cfg        Config
	log        *slog.Logger
	users      atomic.Pointer[Users]
	complaints complaints // of wrong credentials
	proxies    complaints // of forwarded requests
}

// admit reports whether a request may proceed. If not, it has sent the response.
func (g *guard) admit(w http.ResponseWriter, r *http.Request, c *conn) bool {
	checksUsers := g.cfg.Authenticate || g.authorizes()
	_, byPassword := basicAuth(r)
	_, byToken := bearerToken(r)
	anonymous := !g.cfg.Authenticate && !hasCertificate(r) && (!checksUsers || !byPassword && !byToken)
	if anonymous && needsAlter(r) && r.URL.Path != "/replication" && g.gainsByProxy(g.cfg.originOf(r)) {
		g.logForwarded(r)
		deny(w, http.StatusForbidden, "forbidden", ErrForwarded.Error())
		return false
	}
	if !checksUsers {
		return true
	}
	_, ok := g.admitAs(w, r, c)
	return ok
}

// authorizes reports whether Config.Authorize applies now. The cluster may enforce ACLs although the node's own file does not.
func (g *guard) authorizes() bool {
	if g.cfg.Authorize || !g.cfg.FollowsAuthorizer {
		return g.cfg.Authorize
	}
	users := g.users.Load()
	return users != nil && users.EnforcesACLs()
}

// needsAlter reports whether a route is for administrators. Snapshots contain credentials, and profiles slow the node down.
func needsAlter(r *http.Request) bool {
	return r.URL.Path != metricsPath && r.URL.Path != clusterMetricsPath && r.URL.Path != "/consensus"
}

func (g *guard) logForwarded(r *http.Request) {
	if g.proxies.allow() {
		g.log.Warn("request through a proxy refused", "remote", r.RemoteAddr, "error", ErrForwarded)
	}
}

// admitAs is like admit for a listener that checks users, and also returns who has sent the request.
func (g *guard) admitAs(w http.ResponseWriter, r *http.Request, c *conn) (principal string, ok bool) {
	users := g.users.Load()
	if users == nil {
		deny(w, http.StatusServiceUnavailable, "unavailable", "the node is starting and does not know its users yet; see /readyz")
		return "", false
	}
	host := remoteHost(r)
	credential, byPassword := basicAuth(r)
	if byPassword && !c.trusted.Load() && !users.Logins.AllowLogin(host, credential) {
		deny(w, http.StatusTooManyRequests, "unavailable", "this address exceeds max.connection.creation.rate.per.ip; try again")
		return "", false
	}
	caughtUp := users.CaughtUp()
	id, err := users.identify(r)
	anonymous := errors.Is(err, errNoCredentials) && !g.cfg.Authenticate
	switch {
	case anonymous && g.cfg.Anonymous:
		id = auth.Identity{User: "ANONYMOUS"}
	case anonymous:
		deny(w, http.StatusForbidden, "forbidden", "the cluster requires a login, and the request has no user"+howToLogIn)
		return "", false
	case err != nil:
		g.reject(w, r, err, users)
		return "", false
	}
	alter := needsAlter(r)
	stale := alter && byPassword && !caughtUp // the node's snapshot may predate a password change
	if !stale && users.Allowed(id.Principal(), host.String(), alter) {
		if !anonymous {
			c.trusted.Store(true)
		}
		if byPassword {
			closeOnDeletion(r, c, users.Authenticator, id)
		}
		return id.Principal(), true
	}
	if !caughtUp {
		denyForNow(w)
		return "", false
	}
	operation := "describe"
	if alter {
		operation = "alter"
	}
	message := id.Principal() + " is not allowed to " + operation + " the cluster"
	if anonymous {
		message += howToLogIn
	}
	deny(w, http.StatusForbidden, "forbidden", message)
	return "", false
}

// closeOnDeletion closes a request's connection if its user is deleted before the request ends. That also ends a download or
// a profile.
func closeOnDeletion(r *http.Request, c *conn, users *auth.Authenticator, id auth.Identity) {
	stop := users.Watch(id, func() {
		_ = c.Conn.Close() // the error is not actionable
	})
	context.AfterFunc(r.Context(), stop)
}

func remoteHost(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // the listener is TCP, so this cannot fail
	return remote.Addr().Unmap()
}

const howToLogIn = "; send a password, or a client certificate, for which the node needs admin/tls with client_auth: request or require"

func (g *guard) reject(w http.ResponseWriter, r *http.Request, err error, users *Users) {
	if !errors.Is(err, errNoCredentials) {
		g.penalize(w, r, err, users)
	}
	if !users.CaughtUp() { // the password may well be right
		denyForNow(w)
		return
	}
	w.Header().Set("WWW-Authenticate", `Basic realm="quorate", charset="UTF-8"`)
	deny(w, http.StatusUnauthorized, "unauthenticated", "missing or invalid credentials")
}

// penalize counts and logs wrong credentials, and makes the next guess slow.
func (g *guard) penalize(w http.ResponseWriter, r *http.Request, err error, users *Users) {
	users.Logins.CountFailedLogin("admin")
	w.Header().Set("Connection", "close") // force a new connection for every guess
	if g.complaints.allow() {
		g.log.Warn("authentication failed", "remote", r.RemoteAddr, "error", err)
	}
	sleep.For(r.Context(), users.FailureDelay)
}

func denyForNow(w http.ResponseWriter) {
	deny(w, http.StatusServiceUnavailable, "unavailable", "the node has not read its users from the metadata log yet; try again, or use a super user's certificate")
}

func deny(w http.ResponseWriter, status int, code, message string) {
	_ = answerJSON(w, status, ConsensusError{Message: message, Code: code}) // encoding text cannot fail
}

var errNoCredentials = errors.New("no credentials")

// identify uses the Authorization header or, if there is none, the client certificate.
func (u *Users) identify(r *http.Request) (auth.Identity, error) {
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	if joined, ok := basicAuth(r); ok {
		return firstValid(u.Authenticator.Readings(joined), func(a auth.Attempt) (auth.Identity, error) {
			return u.Authenticator.CheckPassword(ctx, a.User, a.Password)
		})
	}
	if token, ok := bearerToken(r); ok {
		return u.Authenticator.CheckToken(ctx, token)
	}
	if hasCertificate(r) {
		return u.Certificates.Identify(r.TLS.PeerCertificates[0])
	}
	return auth.Identity{}, errNoCredentials
}

// firstValid returns the result of the first reading that passes check, or else the last error.
func firstValid[T any](readings []auth.Attempt, check func(auth.Attempt) (T, error)) (result T, err error) {
	err = errNoCredentials
	for _, a := range readings {
		if result, err = check(a); err == nil {
			break
		}
	}
	return result, err
}

// basicAuth returns "user:password". Only the list of users can tell which colon ends the name.
func basicAuth(r *http.Request) (joined string, ok bool) {
	user, password, ok := r.BasicAuth()
	return user + ":" + password, ok
}

func hasCertificate(r *http.Request) bool { return r.TLS != nil && len(r.TLS.VerifiedChains) > 0 }

func bearerToken(r *http.Request) (string, bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}
