package httpserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
)

// Proof is the kind of credential that a person has shown.
type Proof int

// The kinds of credential.
const (
	NoProof Proof = iota
	Password
	Token
	Certificate
)

// Login is a credential that has been checked. It holds no secret, and may be kept in a session.
type Login struct {
	auth.Identity
	Proof       Proof
	Fingerprint auth.Fingerprint // taken when the password was checked; zero for other proofs
}

// Person is the sender of a request to the console.
type Person struct {
	Login
	// Principal and Host are what ACLs see. Principal is User:ANONYMOUS, even after a login, if no Kafka listener
	// would accept the credential.
	Principal, Host string
	// Visitor tells apart the people who share User:ANONYMOUS, so that each has limits of their own. It grants nothing.
	Visitor string
}

// Visitors says who may use the console without credentials, if a Kafka listener needs none.
type Visitors int

// The choices of Visitors.
const (
	ReachingVisitors Visitors = iota // those who could reach that listener
	LocalVisitors                    // those on this machine
	NoVisitors
)

// Ways are the credentials that the sender of a request can enter.
type Ways struct {
	Password, Token bool
	// Unencrypted is set if a credential would be accepted, but must not cross the network without TLS.
	Unencrypted bool
}

// The errors of a Gate. Their text may be shown to the sender.
var (
	ErrStarting      = errors.New("this node has not read its users from the metadata log yet")
	ErrNoLogin       = errors.New("log in first")
	ErrWrongPassword = errors.New("the user or the password is wrong")
	ErrWrongToken    = errors.New("the token or the certificate is not valid")
	ErrTooManyLogins = errors.New("too many logins from this address (max.connection.creation.rate.per.ip); try again")
)

// Gate decides who the sender of a request to the console is. It grants a principal only to a sender that could have
// it on a Kafka listener of this node, whatever the admin listener's own settings allow. It is safe for concurrent use.
type Gate struct {
	guard       *guard
	hosts       hosts
	listeners   []KafkaListener
	credentials auth.Credentials
}

// Gate returns the gate for a console.
func (s *Server) Gate(listeners []KafkaListener, credentials auth.Credentials) *Gate {
	g := &Gate{guard: &s.guard, listeners: listeners, credentials: credentials}
	if s.cfg.TLS == nil { // with TLS, the browser checks the name against the certificate
		g.hosts = ownNames(s.cfg)
	}
	return g
}

// CheckHost refuses a host name that a web page may have pointed at this listener.
func (g *Gate) CheckHost(r *http.Request) error { return g.hosts.check(r) }

// Ways returns how the sender of a request can log in.
func (g *Gate) Ways(r *http.Request) Ways {
	from := g.guard.cfg.originOf(r)
	kafka := g.entrances(r, from)
	w := Ways{
		Password: kafka.offer(auth.Plain, auth.ScramSHA256, auth.ScramSHA512) || g.guard.cfg.Authenticate && kafka.admitAnonymous(),
		Token:    kafka.offer(auth.OAuthBearer),
	}
	if !g.Confidential(r) {
		return Ways{Unencrypted: w.Password || w.Token}
	}
	return w
}

// Confidential reports whether a request came over TLS, through loopback, or through a proxy that does not report
// plain HTTP.
func (g *Gate) Confidential(r *http.Request) bool {
	from := g.guard.cfg.originOf(r)
	return r.TLS != nil || from.local || from.forwarded && !forwardedInPlaintext(r)
}

// entrances returns the Kafka listeners that the sender could use. If only the admin listener has a login, that login
// guards the way through a proxy, and bypasses no other.
func (g *Gate) entrances(r *http.Request, from origin) entrances {
	secured := func(l KafkaListener) bool { return len(l.SASL) > 0 || l.TLS != nil }
	if from.forwarded && g.guard.cfg.Authenticate && !slices.ContainsFunc(g.listeners, secured) {
		from = origin{at: from.at, local: true}
	}
	return entrancesFor(r, from, g.listeners)
}

// LogIn checks a password or, if user is empty, a token. Failures are delayed, counted and limited as on the Kafka
// listeners.
func (g *Gate) LogIn(w http.ResponseWriter, r *http.Request, user, secret string) (Login, error) {
	return g.logIn(w, r, []auth.Attempt{{User: user, Password: secret}})
}

// logIn takes the readings of one credential, of which there is at least one.
func (g *Gate) logIn(w http.ResponseWriter, r *http.Request, readings []auth.Attempt) (Login, error) {
	users, c, user := g.users(), connOf(r), readings[0].User
	if users == nil {
		return Login{}, ErrStarting
	}
	if !c.trusted.Load() && !users.Logins.AllowLogin(remoteHost(r), user+":"+readings[0].Password) {
		return Login{}, ErrTooManyLogins
	}
	login, err := firstValid(readings, func(a auth.Attempt) (Login, error) { return g.check(r, users, a.User, a.Password) })
	if err == nil {
		if _, err = g.Admit(r, login); err != nil {
			err = fmt.Errorf("no Kafka listener accepts this credential of user %q", login.User)
		}
	}
	if err != nil {
		g.guard.penalize(w, r, err, users)
		if user == "" {
			return Login{}, ErrWrongToken
		}
		return Login{}, ErrWrongPassword
	}
	c.trusted.Store(true)
	return login, nil
}

func (g *Gate) check(r *http.Request, users *Users, user, secret string) (login Login, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), loginWait)
	defer cancel()
	switch ways := g.Ways(r); {
	case user == "" && ways.Token:
		login.Proof = Token
		login.Identity, err = users.Authenticator.CheckToken(ctx, secret)
	case user != "" && ways.Password:
		login.Proof, login.Fingerprint = Password, g.credentials.Fingerprint(user) // before the check, so that a concurrent change ends the login
		login.Identity, err = users.Authenticator.CheckPassword(ctx, user, secret)
	default:
		err = errors.New("the console does not take this kind of credential")
	}
	return login, err
}

// Identify returns the login in a request itself: its Authorization header, or else its client certificate. Without
// either, the login is empty.
func (g *Gate) Identify(w http.ResponseWriter, r *http.Request) (Login, error) {
	users, ways := g.users(), g.Ways(r)
	if users == nil {
		return Login{}, ErrStarting
	}
	// Where the console takes no such credential, the header is meant for a proxy.
	if joined, ok := basicAuth(r); ok && ways.Password {
		return g.logIn(w, r, users.Authenticator.Readings(joined))
	}
	if token, ok := bearerToken(r); ok && ways.Token {
		return g.LogIn(w, r, "", token)
	}
	if !hasCertificate(r) {
		return Login{}, nil
	}
	id, err := users.Certificates.Identify(r.TLS.PeerCertificates[0])
	if err != nil {
		g.guard.penalize(w, r, err, users)
		return Login{}, ErrWrongToken
	}
	return Login{Identity: id, Proof: Certificate}, nil
}

// Admit returns the person that a login makes of the sender, or ErrNoLogin or ErrForwarded. A login ends when its token
// expires, or when its user is deleted or gets a new password, so call Admit for every request.
func (g *Gate) Admit(r *http.Request, login Login) (Person, error) {
	if g.users() == nil {
		return Person{}, ErrStarting
	}
	expired := !login.Expires.IsZero() && !time.Now().Before(login.Expires)
	if expired || login.Proof == Password && login.Fingerprint != g.credentials.Fingerprint(login.User) {
		return Person{}, ErrNoLogin
	}
	from := g.guard.cfg.originOf(r)
	p := Person{Login: login, Principal: login.Principal(), Host: remoteHost(r).String()}
	switch {
	case g.accepted(g.entrances(r, from), login):
	case g.admitsAsAnonymous(r, from, login):
		p.Principal, p.Visitor = server.Anonymous, login.User+"@"+p.Host
		if from.local { // only a proxy that the operator trusts gets here with the header
			p.Visitor += " " + forwardedFor(r)
		}
	case from.forwarded && login.Proof == NoProof && g.admitsAsAnonymous(r, origin{at: from.at, local: true}, login):
		g.guard.logForwarded(r)
		return Person{}, ErrForwarded
	default:
		return Person{}, ErrNoLogin
	}
	return p, nil
}

// admitsAsAnonymous reports whether the sender may act as User:ANONYMOUS. Config.ConsoleExposure in package configs warns
// of the cases in which it admits strangers from other machines.
func (g *Gate) admitsAsAnonymous(r *http.Request, from origin, login Login) bool {
	cfg := &g.guard.cfg
	welcome := cfg.Visitors == ReachingVisitors && !g.guard.gainsByProxy(from) || cfg.Visitors == LocalVisitors && from.local
	return (login.Proof != NoProof || welcome && !cfg.Authenticate) && g.entrances(r, from).admitAnonymous()
}

// accepted reports whether a Kafka listener would accept the credential behind a login.
func (g *Gate) accepted(kafka entrances, login Login) bool {
	has := func(m metadata.ScramMechanism) bool {
		_, ok := g.credentials(login.User, m)
		return ok
	}
	switch login.Proof {
	case Password:
		return kafka.offer(auth.Plain) ||
			kafka.offer(auth.ScramSHA256) && has(metadata.ScramSHA256) || kafka.offer(auth.ScramSHA512) && has(metadata.ScramSHA512)
	case Token:
		return kafka.offer(auth.OAuthBearer)
	case Certificate:
		return kafka.identifyByCertificate()
	default:
		return false
	}
}

// Hold keeps the connection of an admitted person open until release is called, however many strangers connect. If
// the listener is serving too many requests, Hold sends a refusal and returns false.
func (g *Gate) Hold(w http.ResponseWriter, r *http.Request) (release func(), ok bool) {
	c := connOf(r)
	return c.end, c.begin(w)
}

// users returns nil until the node has caught up: its snapshot may predate a change of a password or an ACL.
func (g *Gate) users() *Users {
	if users := g.guard.users.Load(); users != nil && users.CaughtUp() {
		return users
	}
	return nil
}
