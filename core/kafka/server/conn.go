package server

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/consensus/sdk/tlslinger"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/protocol"
)

// conn is one connection. serve runs its reader; a second goroutine is the writer.
type conn struct {
	listener *listener
	server   *Server
	socket   net.Conn
	input    input
	outbox   outbox
	in       *bufio.Reader // nil while the connection is parked
	kind     Kind
	remote   netip.AddrPort
	session  *Session // only the reader uses and replaces it

	peer *peer // nil on a client listener

	// Both are nil on a listener without SASL.
	login      *login
	loginTimer *time.Timer

	delegate   auth.Identity // zero unless the connection is delegated, for a person who has shown a password
	revocation revocation

	// slots bounds the requests between being read and being answered; ring carries
	// them from the reader to the writer and has the same capacity.
	slots chan struct{}
	ring  chan *exchange
	// open counts the exchanges in the ring, including the one being answered.
	open atomic.Int32
	// lastDone is when an exchange last left the ring.
	lastDone   monotonic.Instant
	closing    atomic.Bool // see closeSoon
	mute       mute
	violations violations
	// The reader sets beginning while it is in Begin, and the writer sets answering while it is in an Answer.
	beginning, answering dueTime
	// opened is set once the first bytes have been checked. Only the reader uses it.
	opened bool
	// produced is set by the first Produce request. Only the reader uses it.
	produced bool
	// broker is the sender of heartbeats on this connection, or nil. Only the reader uses it.
	broker *int32
}

// exchange is a request that was begun and its pending answer.
type exchange struct {
	header      protocol.RequestHeader
	unsupported bool
	bare        bool // a SASL message without a request around it
	large       bool // admitted, and above reserveFirst
	answer      Answer
	ready       Readiness // may be nil
	reserved    reservation
	mayWait     time.Duration // see Request.MayWait
	answerBytes int64         // estimated size of a huge response; 0 for all others
	penalty     time.Duration // the connection's delay for a malformed request
	api         string
	seen        time.Time // when its first byte arrived
	arrived     time.Time // when it was begun
	begun       time.Time // when Begin returned
}

func newConn(l *listener, socket net.Conn, remote netip.AddrPort) *conn {
	s := l.server
	return &conn{
		listener: l,
		server:   s,
		socket:   socket,
		kind:     l.cfg.Kind,
		remote:   remote,
		session: &Session{
			ID: s.lastID.Add(1), Listener: l.cfg.Name, Kind: l.cfg.Kind,
			Remote: remote, Host: remote.Addr().String(), Principal: Anonymous,
		},
		slots: make(chan struct{}, s.cfg.MaxInflight),
		ring:  make(chan *exchange, s.cfg.MaxInflight),
	}
}

// errPeerGone means that the peer has disconnected and will not read the remaining responses.
var errPeerGone = errors.New("the peer hung up")

// serve owns the connection from the handshake to the close.
func (c *conn) serve(ctx context.Context) {
	socket, adopted := c.socket, false // the TLS handshake replaces c.socket
	defer func() {
		if !adopted {
			closeSocket(socket)
		}
	}()
	if offered := c.listener.cfg.SASL; len(offered) > 0 {
		c.login, c.loginTimer = &login{cfg: &c.server.cfg.Authentication, offered: offered}, c.limitLogin()
		defer c.loginTimer.Stop()
	}
	if err := c.handshake(ctx); err != nil {
		if !gone(err) { // a load balancer's check, for example
			c.handshakeFailed(err)
		}
		return
	}
	c.input.socket, c.input.beginning = c.socket, &c.beginning
	defer c.dropReader()
	if c.opensDelegation(ctx) {
		adopted = c.handOver(ctx)
		return
	}
	c.serveRequests(ctx)
}

// serveRequests runs the reader and the writer until the connection ends.
func (c *conn) serveRequests(ctx context.Context) {
	// answers is the context of pending answers: it outlives ctx by DrainTimeout.
	answers, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	waits, release := c.server.lines.add(answers, c)
	defer release()
	ctx, stopReading := context.WithCancel(ctx)
	defer stopReading()
	waits, cancelAnswers := context.WithCancel(waits)
	defer cancelAnswers()
	c.revocation.stopReading, c.revocation.cancelAnswers = stopReading, cancelAnswers
	defer c.unwatchLogin()
	if c.delegate.User != "" {
		c.watchLogin(c.delegate)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		defer closeSocket(c.socket) // wakes the reader
		defer cancel()
		c.writeAnswers(waits) // returns after the reader has finished
		if c.login != nil && c.login.failure != nil && !c.login.bare {
			tlslinger.Linger(c.socket) // kafka-python discards a response that arrives together with the close
		}
	})

	// The reader blocks in Read; a deadline in the past unblocks it when ctx ends.
	stop := context.AfterFunc(ctx, c.input.interrupt)
	defer stop()
	err := c.read(ctx, answers)
	c.report(ctx, err) // before the writer closes the socket
	if notify := c.server.cfg.BrokerHungUp; notify != nil && c.broker != nil && errors.Is(err, errPeerGone) {
		notify(*c.broker)
	}
	close(c.ring)
	c.drain(&wg, errors.Is(err, errPeerGone), cancel)
}

// drain waits for the writer. Pending answers have DrainTimeout to complete, and as long again to
// be sent, unless the peer is gone.
func (c *conn) drain(wg *sync.WaitGroup, gone bool, cancel func()) {
	patience := c.server.cfg.DrainTimeout
	if gone {
		patience = 0
	}
	defer time.AfterFunc(patience, cancel).Stop()
	defer time.AfterFunc(2*patience, func() { closeSocket(c.socket) }).Stop()
	wg.Wait()
}

// report logs why a connection ended, unless the cause is routine.
func (c *conn) report(ctx context.Context, err error) {
	if errors.Is(err, errPeerGone) || errors.Is(err, errIdle) || ctx.Err() != nil {
		return
	}
	if errors.Is(err, errLogin) {
		c.rejected(&c.session.ClientID, err)
		return
	}
	c.complain(&c.session.ClientID, err)
}

// complain logs why a peer's connection is closed. Lines about a repeat offender are rate-limited.
func (c *conn) complain(clientID *string, err error) {
	subject := "closed on "
	switch { // a misdirected probe must not hide why another client at its address fails
	case errors.Is(err, errWrongProtocol):
		subject = "wrong protocol from "
	case errors.Is(err, errLogin):
		subject = "failed login from "
	}
	log, ok := c.server.quiet.Allow(c.server.log, subject+c.remote.Addr().String())
	if !ok {
		return
	}
	if clientID != nil && *clientID != "" {
		log = log.With("client_id", *clientID)
	}
	log.Warn("connection closed", "listener", c.listener.cfg.Name, "remote", c.remote, "error", err)
}

// handshake does the TLS handshake, if the listener has one, and identifies the peer.
func (c *conn) handshake(ctx context.Context) error {
	cfg := c.listener.cfg.TLS
	if cfg == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.server.cfg.HandshakeTimeout)
	defer cancel()
	secure := tls.Server(c.socket, cfg)
	if err := tlslinger.Handshake(ctx, secure); err != nil {
		return err
	}
	c.socket = secure
	c.peer.accept()
	state := secure.ConnectionState()
	if len(state.VerifiedChains) == 0 || c.login != nil { // SASL names the user (KIP-684)
		return nil
	}
	var rules auth.Mapping
	if c.kind == Client {
		rules = c.server.cfg.Authentication.Certificates
	}
	id, err := rules.Identify(state.PeerCertificates[0])
	if err != nil {
		return err
	}
	c.authenticated(id.Principal())
	return nil
}

// gone reports whether err is an ordinary disconnect.
func gone(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) || isReset(err)
}
